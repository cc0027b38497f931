//! Compares what Lurus says of rule files with what the server's own `promtool` says.

use std::fs;
use std::process::Command;

use lurus_spec::component::monitoring::CustomRules;
use lurus_spec::literal::Image;
use lurus_spec::model::RuleFile;
use lurus_spec::promql;
use lurus_spec::versions::Version;

const IMAGES: &str = include_str!("../../spec/images.toml");

/// Expressions that servers take or refuse, beside a call of each function.
const EXPRESSIONS: &[&str] = &[
    "{\"http.server.duration\", job=\"web\"} > 1",
    "up{\"service.name\"=\"web\"} == 0",
    "{'a.b'}",
    "{\"a\", \"b\"}",
    "up{\"down\"}",
    "{\"a\"=~\"b\"}",
    "sum by (\"k8s.pod\", `a`) (up)",
    "sum by (\"\") (up)",
    "sum by (a:b) (up)",
    "up{a:b=\"c\"}",
    "a * on (\"b.c\") group_left (\"d.e\") f",
    "time() - up > 5m",
    "up > -5m",
    "up > 5m1h",
    "up > 1h30m",
    "up > 1_000",
    "up > 1_000.5",
    "up > 1__0",
    "up > _1",
    "up > 1_",
    "up > 0x_1F",
    "up > 0x1F",
    "up > 010",
    "up > 08",
    "up > 1e400",
    "up > .5",
    "up > 5.",
    "up > 5x",
    "rate(up[300])",
    "rate(up[0.5])",
    "rate(up[1e3])",
    "rate(up[0])",
    "rate(up[0s])",
    "rate(up[-5m])",
    "rate(up[ 5m ])",
    "rate(up[1_000])",
    "max_over_time(up[1h:300])",
    "max_over_time(up[1h:])",
    "max_over_time(up[1h:0])",
    "max_over_time(up[1h:5m:5m])",
    "up offset 300",
    "up offset 0",
    "up offset 0s",
    "up offset -5m",
    "up offset +5m",
    "up offset -5",
    "up offset five",
    "up @ 5m",
    "up @ -5",
    "up @ 1.5e9",
    "up @ start()",
    "start + end + step + range",
    "start()",
    "limitk(3, up)",
    "fill + fill",
    "up + fill(0) up",
    "rate(up[5m] anchored)",
    "up </ 5",
    "up{a=\"\u{fffd}\"}",
    "up{a=\"日本\"}",
    "up{a=\"\\.\"}",
    "sum(up) by (job) > bool 1",
    "up[5m]",
    "-up ^ 2",
    "up == 1 # why",
];

/// Texts of annotations.
const TEMPLATES: &[&str] = &[
    "{{ $labels.instance }} is {{ $value | printf \"%.2f }}\" }}",
    "{{- with query \"up{job='a'}\" -}}{{ . | first | value }}{{- end }}",
    "{{ range $i, $one := query `up` }}{{ $i }}{{ $one.Labels.job }}{{ break }}{{ else }}none{{ end }}",
    "{{ if and (gt $value 1.0) (ne $labels.a \"b\") }}x{{ else if .Value }}y{{ end }}",
    "{{/* a word */}} }} { {",
    "{{- /* a word */ -}} x",
    "{{/* a word */ }}",
    "{{ /* a word */ }}",
    "{{ $x := 1 }}{{ $x = 2 }}{{ $ }}",
    "{{ $x = 2 }}",
    "{{ $labels[\"instance\"] }}",
    "{{ index $labels \"my-label\" }}",
    "{{ $labels.my-label }}",
    "{{ $value | printf “%.1f” }}",
    "{{ $value + 1 }}",
    "{{ $value -1 }}",
    "{{ $value * 100 }}",
    "{{ $value > 100 }}",
    "{{ $value == 100 }}",
    "{{ if $value = 1 }}a{{ end }}",
    "{{ $labels.a | reReplaceAll ':.*' '' }}",
    "{{ $labels.a | reReplaceAll \":.*\" \"\" }}",
    "{{ $labels.a | reReplaceAll \"\\.\" \"\" }}",
    "{{ $labels.a | reReplaceAll \"\\\\.\" \"\" }}",
    "{{ print 'a' }}",
    "{{ print 'ab' }}",
    "{{\u{a0}$value }}",
    "{{ $value\u{200b} }}",
    "{{ $value\u{3000}}}",
    "{{ $value ｜ humanize }}",
    "{{ if }}{{ end }}",
    "{{ if $value }}a",
    "{{ if $value }}a{{ else }}b{{ else }}c{{ end }}",
    "{{ if $value }}a{{ else with $value }}c{{ end }}",
    "{{ with $value }}a{{ else with 1 }}c{{ end }}",
    "{{ with $value }}a{{ else if 1 }}c{{ end }}",
    "{{ end }}",
    "{{ else }}",
    "{{ break }}",
    "{{ range query \"up\" }}{{ else }}{{ break }}{{ end }}",
    "{{ range query \"up\" }}{{ if .Value }}{{ continue }}{{ end }}{{ end }}",
    "{{ range }}{{ end }}",
    "{{ }}",
    "{{}}",
    "{{ $value | 1 }}",
    "{{ $value | }}",
    "{{ | humanize }}",
    "{{ $value | | humanize }}",
    "{{ $value humanize }}",
    "{{ humanize($value) }}",
    "{{ humanize ($value }}",
    "{{ humanize $value) }}",
    "{{ ($value) }}",
    "{{ () }}",
    "{{ (query \"up\").Value }}",
    "{{ \"a\".b }}",
    "{{ .Labels.job }}",
    "{{ . }}",
    "{{ .5 }}",
    "{{ 5m }}",
    "{{ 08 }}",
    "{{ 0x1F }}",
    "{{ 1_000 }}",
    "{{ 1e3 }}",
    "{{ -5 }}",
    "{{ nil }}",
    "{{ true }}",
    "{{ $label.instance }}",
    "{{ $Labels.instance }}",
    "{{ instance }}",
    "{{ $value | humanise }}",
    "{{ $value {{ $labels.job }}",
    "{{ $value }",
    "{{ $value\n}}",
    "{{ with $a := 1 }}{{ end }}{{ $a }}",
    "{{ define \"a\" }}x{{ end }}{{ template \"a\" }}",
    "{{ define \"a\" }}{{ $labels.job }}{{ end }}",
    "{{ define a }}x{{ end }}",
    "{{ if 1 }}{{ define \"a\" }}x{{ end }}{{ end }}",
    "{{ template \"a\" . }}",
    "{{ template }}",
    "{{ block \"a\" . }}x{{ end }}",
    "{{ block \"a\" }}x{{ end }}",
    "{{ \"a\" \"b\" }}",
    "{{ \"a\"\"b\" }}",
    "{{ printf \"%d\" , 1 }}",
    "{{ \"a }}",
    "{{ `a\nb` }}",
    "{{ toUpper \"a\" | title | safeHtml | urlquery | js | html }}",
    "{{ args 1 2 }}{{ tmpl \"a\" }}",
    "{{ externalURL }}{{ pathPrefix }}{{ $externalURL }}{{ $externalLabels.a }}",
    "{{-3}}",
    "{{ $value-}}",
    "{{ $value -}}",
];

/// Keys of a group or a rule, below those of an alert.
const KEYS: &[&str] = &[
    "labels: {a-b: c, \"d e\": f, ö: g}",
    "labels: {__name__: a}",
    "labels: {\"\": a}",
    "annotations: {a-b: c, __name__: d}",
    "annotations: {\"\": a}",
    "for: 5",
    "for: 0",
    "for: 1h30m",
    "keep_firing_for: 5m",
    "fro: 5m",
    "labels: [a]",
];

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// A rule file for each case, with what is tried in it.
fn files() -> Vec<(String, String)> {
    let alert = |expression: &str, rest: &str| {
        let expression = quoted(expression);
        format!("groups:\n- name: a\n  rules:\n  - alert: A\n    expr: {expression}\n    {rest}\n")
    };
    let own = EXPRESSIONS.iter().copied().map(str::to_owned);
    let mut files: Vec<(String, String)> = promql::sample_calls()
        .chain(own)
        .map(|expression| (alert(&expression, ""), expression))
        .collect();
    files.extend(TEMPLATES.iter().map(|text| {
        let annotation = format!("annotations: {{a: {}}}", quoted(text));
        (alert("up", &annotation), (*text).to_owned())
    }));
    files.extend(
        KEYS.iter()
            .map(|keys| (alert("up", keys), (*keys).to_owned())),
    );
    for group in [
        "query_offset: 1m",
        "labels: {team: shop, a.b: c}",
        "labels: {__name__: c}",
        "limits: 5",
        "rules: [{record: a.b, expr: up}]",
        "rules: [{record: \"a{b}\", expr: up}]",
        "rules: [{record: a b, expr: up, labels: {c: \"{{ if\"}}]",
    ] {
        let text = format!("groups:\n- name: a\n  {group}\n");
        files.push((text, group.to_owned()));
    }
    files
}

/// Whether Lurus takes a rule file for this release.
fn is_accepted(text: &str, release: &Version) -> bool {
    let rules = CustomRules::read(&RuleFile::new("spec/rules/a.yml", text.to_owned()));
    let is_valid = |expression: &str| {
        let query = promql::parse(expression);
        query.is_ok_and(|query| {
            query
                .features
                .iter()
                .all(|feature| release.has_feature(feature))
        })
    };
    rules.errors.is_empty()
        && rules
            .rules()
            .all(|(_, rule)| is_valid(&rule.expression.text))
}

#[test]
#[ignore = "needs Docker and the image of Prometheus; .ci/run has them"]
fn rules_are_judged_as_the_server_does() {
    let image = IMAGES
        .lines()
        .find_map(|line| line.strip_prefix("prometheus = "));
    let image: Image = image.expect("a pin").trim_matches('"').parse().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let files = files();
    for (index, (text, _)) in files.iter().enumerate() {
        fs::write(dir.path().join(format!("{index}.yml")), text).unwrap();
    }
    // One file in one call: what is refused for its form ends the program.
    let script = "promtool --version 2>&1 | head -n 1; cd /rules; i=0; while [ -e $i.yml ]; do \
        if promtool check rules $i.yml >/dev/null 2>&1; then echo 1; else echo 0; fi; i=$((i + 1)); done";
    let mut docker = Command::new("docker");
    docker.args([
        "run",
        "--rm",
        "--network=none",
        "--entrypoint=sh",
        "--volume",
    ]);
    docker.arg(format!("{}:/rules:ro", dir.path().display()));
    let output = docker
        .args([&image.to_string(), "-c", script])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    let stdout = String::from_utf8(output.stdout).unwrap();
    let (release, judged) = stdout.split_once('\n').unwrap();
    let release = release.split(' ').find_map(Version::parse).expect(release);
    assert_eq!(judged.lines().count(), files.len());
    let differ = files
        .iter()
        .zip(judged.lines())
        .filter(|((text, _), verdict)| is_accepted(text, &release) != (*verdict == "1"));
    let differ: Vec<String> = differ
        .map(|((_, tried), verdict)| format!("{verdict}: {tried}"))
        .collect();
    assert_eq!(
        differ, [""; 0],
        "Prometheus {release} judges these differently; 1 means that it takes them"
    );
}
