//! Free text with special characters reaches every target unchanged, as another program reads it, wherever a component may write
//! it. A setter whose type allows less refuses the text with an error.

use std::str::FromStr;

use lurus_spec::authoring::*;
use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::model::CertificateName;
use lurus_spec::prelude::*;
use lurus_spec::product::BUILT_IN;
use lurus_spec::product::alertmanager::Address;
use lurus_spec::product::nats::{StreamName, Subject};
use lurus_spec::product::nginx::{RoutePath, RoutePattern};
use serde_json::Value;

use crate::compiled::{compiled, found, read};
use crate::rules::edge::api;
use crate::rules::site::{NODES, empty};

/// Texts that are special in YAML, a shell, a template or compose.
const HOSTILE: &[&str] = &[
    "yes",
    "No",
    "on",
    "null",
    "~",
    "22:22",
    "1e3",
    "0x1F",
    "010",
    "1_000",
    "2026-11-22",
    "<<",
    "=",
    "- a",
    "a: b",
    "a #b",
    "#a",
    "'",
    "\"",
    "\\",
    "`id`",
    "$HOME",
    "${HOME}",
    "$$",
    "$(id)",
    "%s",
    "{{ x }}",
    "{{{x}}}",
    "{% x %}",
    "{a: b}",
    "[a]",
    "*a",
    "&a",
    "!a",
    "|",
    ">",
    "@a",
    "%a",
    "?",
    ":",
    "-",
    " lead",
    "trail ",
    "",
    "é",
    "日本語",
    "🦀",
    "a\u{a0}b",
    "a\u{2028}b",
    "\u{feff}a",
    "</script>",
    "; rm -rf /",
    "&& true",
    "../../etc/passwd",
];

/// Line ends and control characters: no setter accepts them, and no variable or argument can contain them.
const CONTROL: &[&str] = &[
    "\n",
    "a\nb",
    "a\r\nb",
    "a\n",
    "\na",
    "\t",
    "\0",
    "a\0b",
    "\u{1b}[31m",
    "\u{7f}",
    "\u{85}",
    "END\nid",
];

/// A component that writes the same text wherever free text is allowed.
#[derive(Component, Clone, Debug)]
#[component(kind = "parrot")]
struct Parrot {
    meta: Meta,
    /// The text.
    #[option(required, cost = "recreate", plain)]
    says: Setting<String>,
}

impl Component for Parrot {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let group = Group::new(
            self.meta.name.value.clone(),
            place(&self.meta, site, Size::mib(64), &[]),
        );
        Declaration {
            image: Some("app"),
            groups: vec![group],
            ..Declaration::default()
        }
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let name = self.meta.name.value.clone();
        let text = || Text::from(self.says.value.as_str());
        let node = || map([("says", Node::str(self.says.value.as_str()))]);
        let file = |name: &'static str, body| ConfigFile::new(name, body, Cost::Restart);
        vec![Workload {
            command: vec!["say".into(), text()],
            env: BTreeMap::from([(checked("SAYS"), text())]),
            config: vec![ConfigDir {
                mount: checked("/etc/parrot"),
                files: vec![
                    file(
                        "says.txt",
                        Body::Lines(format!("{}\n", self.says.value).as_str().into()),
                    ),
                    file("says.yml", Body::yaml(node())),
                    file("says.json", Body::json(node())),
                ],
            }],
            ..lowering.workload(
                &self.meta,
                &name,
                "says what it is told",
                Resources::of(&self.meta, Size::mib(64)),
            )
        }]
    }
}

/// A cluster of parrots, one for each text: `parrot-1-1` has the first.
fn echo_cluster(texts: &[&str]) -> Cluster {
    let mut cluster = empty_cluster();
    for (number, texts) in (1..).zip(texts) {
        let parrot = Parrot::new(format!("parrot-{number}"), (*texts).to_owned());
        cluster.add(parrot.on([NODES[0]]).stack("parrots"));
    }
    cluster.omit(TargetFeature::Stacks, "hosts");
    cluster
}

#[test]
fn what_ends_a_line_is_refused_where_lines_are_read() {
    let report = found(&echo_cluster(CONTROL));
    let code = Some(Code::new("L1009"));
    for (number, value) in (1..).zip(CONTROL) {
        let parrot = format!(" of `parrot-{number}` ");
        let mut findings = report.iter().filter(|finding| finding.code == code);
        assert!(
            findings.any(|finding| finding.title.contains(&parrot)),
            "{value:?}"
        );
    }
}

#[test]
fn hostile_text_arrives_as_it_was_said() {
    let compiled = compiled(&echo_cluster(HOSTILE));
    for (folder, compose) in [
        ("test/local", "docker-compose.parrots.yml"),
        ("test/hosts/node-1", "docker-compose.yml"),
    ] {
        let read = |name: &str| read(&compiled, &format!("{folder}/{name}"));
        let services = yaml(read(compose))["services"].take();
        for (number, value) in (1..).zip(HOSTILE) {
            let member = format!("parrot-{number}-1");
            let file = |name: &str| read(&format!("config/{member}/parrot/{name}"));
            let service = &services[&member];
            let (_header, line) = file("says.txt").split_once('\n').expect("a header line");
            let json: Value = serde_json::from_str(file("says.json")).expect("it is JSON");
            for (what, found) in [
                (
                    "a variable",
                    interpolate_as_compose(&service["environment"]["SAYS"]),
                ),
                (
                    "an argument",
                    interpolate_as_compose(&service["command"][1]),
                ),
                ("a YAML file", text(&yaml(file("says.yml"))["says"])),
                ("a JSON file", text(&json["says"])),
                ("a line", line.trim_end_matches('\n').to_owned()),
            ] {
                assert_eq!(found, *value, "{what} in {folder}");
            }
        }
    }
}

fn text(value: &Value) -> String {
    let text = value.as_str();
    text.unwrap_or_else(|| panic!("{value} is no text"))
        .to_owned()
}

/// For each text setter of each built-in component, a component with this text.
fn components_with_text(value: &str) -> Vec<(&'static str, &'static str, Box<dyn Component>)> {
    fn add<C: Component + Described>(
        all: &mut Vec<(&'static str, &'static str, Box<dyn Component>)>,
        value: &str,
        new: impl Fn(&str) -> C,
    ) {
        all.push((C::KIND, "new", Box::new(new(value))));
        for (option, set) in C::TEXTS {
            all.push((C::KIND, option, Box::new(set(new("whole"), value))));
        }
    }
    macro_rules! of {
        ($($component:ident)*) => {{
            let mut all = Vec::new();
            $(add(&mut all, value, |name| $component::new(name));)*
            add(&mut all, value, |name| Service::new(name, APP));
            add(&mut all, value, |name| Vip::new(name, ip!("10.0.0.100")));
            all
        }};
    }
    of! {
        Alertmanager Backups Caddy Citus ClickHouse Consul Etcd Grafana HaProxy ManagedPostgres Nats Nginx NodeExporter Patroni
        PgBouncer Prometheus Redis RedisCluster Streaming
    }
}

#[test]
fn a_setter_takes_a_text_as_it_is_or_refuses_it() {
    fn parses_as<T: FromStr>(value: &str) -> bool {
        value.parse::<T>().is_ok()
    }
    for value in HOSTILE.iter().chain(CONTROL).copied() {
        let check = |what: &str, is_accepted: bool, component: &dyn Component| {
            assert!(
                !(is_accepted && CONTROL.contains(&value)),
                "{what} takes {value:?}"
            );
            let refused = component.refused().len();
            assert_eq!(
                refused,
                usize::from(!is_accepted),
                "{what} was given {value:?}"
            );
        };
        let mut kinds = BTreeSet::new();
        for (kind, option, component) in components_with_text(value) {
            let mut settings = component.settings().into_iter();
            let is_accepted = match option {
                "new" => component.meta().name.value.as_str() == value,
                _ => settings.any(|set| set.option == option && set.value == value),
            };
            check(&format!("{option} of {kind}"), is_accepted, &*component);
            kinds.insert(kind);
        }
        let all = BUILT_IN.iter().map(|built_in| built_in.manual.kind);
        assert_eq!(kinds, all.collect());

        // Texts of the values of options.
        let host = || VirtualHost::new("a.cn");
        let route = Route::new("/", api()).timeout(value);
        for (what, is_accepted, host) in [
            (
                "name",
                parses_as::<DomainName>(value),
                VirtualHost::new(value),
            ),
            (
                "path",
                parses_as::<RoutePath>(value),
                host().route(value, api()),
            ),
            (
                "pattern",
                parses_as::<RoutePattern>(value),
                host().with(Route::matching(value, api())),
            ),
            ("timeout", parses_as::<Duration>(value), host().with(route)),
            (
                "redirect",
                parses_as::<DomainName>(value),
                host().redirects_to(value),
            ),
        ] {
            let nginx = Nginx::new("nginx").serves(host);
            check(&format!("{what} of a virtual host"), is_accepted, &nginx);
        }
        let redirecting = Caddy::new("caddy").redirect(value, "a.cn");
        check(
            "a redirect of Caddy",
            parses_as::<DomainName>(value),
            &redirecting,
        );
        let covering = Certificate::new("c").covers(value);
        for (what, is_accepted, certificate) in [
            ("name", parses_as::<Name>(value), Certificate::new(value)),
            ("covers", parses_as::<CertificateName>(value), covering),
        ] {
            let nginx = Nginx::new("nginx").certificate(certificate);
            check(&format!("{what} of a certificate"), is_accepted, &nginx);
        }
        let stream = || Stream::new("S");
        for (what, is_accepted, stream) in [
            ("new", parses_as::<StreamName>(value), Stream::new(value)),
            (
                "subject",
                parses_as::<Subject>(value),
                stream().subject(value),
            ),
            ("max_bytes", false, stream().max_bytes(value)),
            ("max_age", false, stream().max_age(value)),
            ("duplicate_window", false, stream().duplicate_window(value)),
        ] {
            let nats = Nats::new("nats").stream(stream);
            check(&format!("{what} of a stream"), is_accepted, &nats);
        }
        let mail =
            |to: &str, from: &str, server: &str| Receiver::email("team", to, from, server, 587);
        let (one, other, server) = ("a@example.com", "b@example.com", "mail.example.com");
        let webhook = Receiver::webhook(value, "https://example.com");
        let url = Receiver::webhook("team", value).token();
        let login = mail(one, other, server).login(value);
        let is_word = !value.is_empty() && value.chars().all(|c| c.is_ascii_graphic() && c != ':');
        for (what, is_accepted, receiver) in [
            ("name", parses_as::<Name>(value), webhook),
            ("url", parses_as::<Url>(value), url),
            ("to", parses_as::<Address>(value), mail(value, one, server)),
            (
                "sender",
                parses_as::<Address>(value),
                mail(one, value, server),
            ),
            (
                "server",
                parses_as::<DomainName>(value),
                mail(one, other, value),
            ),
            ("login", is_word, login),
        ] {
            let alertmanager = Alertmanager::new("alertmanager").receiver(receiver);
            check(&format!("{what} of a receiver"), is_accepted, &alertmanager);
        }
    }
}

#[test]
fn every_refused_text_is_a_finding() {
    // A cluster for each kind, because one with all components takes long to check.
    let mut clusters: BTreeMap<&str, Cluster> = BTreeMap::new();
    for (kind, option, component) in components_with_text("\0") {
        // All refused names are replaced with the same one.
        if option != "new" {
            let cluster = clusters.entry(kind).or_insert_with(empty_cluster);
            cluster.components.push(component);
        }
    }
    for (kind, cluster) in clusters {
        assert_eq!(count_refusals(&cluster), cluster.components.len(), "{kind}");
    }
}

const APP: ImageRef = ImageRef::new("app");

/// A service with every special text in its variables, arguments and health check.
fn service() -> Cluster {
    let words = || HOSTILE.iter().copied();
    let service = Service::new("app", APP)
        .on([NODES[0]])
        .command(["say"].into_iter().chain(words()))
        .probe_with(ProbeTool::command(["ask"].into_iter().chain(words())));
    cluster_with((1..).zip(words()).fold(service, |service, (number, said)| {
        service
            .env(format!("SAYS_{number}"), said)
            .env(format!("FIRST_{number}"), Own::first_else(said, "other"))
    }))
}

/// The instances of a service get exactly the variables and commands that its author writes.
#[test]
fn hostile_text_arrives_at_a_service() {
    let compiled = compiled(&service());
    let compose = yaml(read(&compiled, "test/hosts/node-1/docker-compose.yml"));
    let service = &compose["services"]["app-1"];
    for (number, value) in (1..).zip(HOSTILE) {
        for given in [
            &service["environment"][format!("SAYS_{number}")],
            &service["environment"][format!("FIRST_{number}")],
            &service["command"][number],
            &service["healthcheck"]["test"][number + 1],
        ] {
            assert_eq!(interpolate_as_compose(given), *value);
        }
    }
    for value in ["\u{f0001}", "a\u{f0002}b"] {
        let given = cluster_with(Service::new("app", APP).on([NODES[0]]).env("SAYS", value));
        assert_eq!(
            count_refusals(&given),
            1,
            "{value:?} is a hole to the compiler"
        );
    }
}

#[test]
fn hostile_text_arrives_at_the_service_of_a_pod() {
    let mut cluster = service().target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    let compiled = compiled(&cluster);
    let file = read(&compiled, "test/k3s/groups/app.yaml");
    let objects = file.split("\n---\n").map(yaml);
    let mut pods =
        objects.filter_map(|object| object.pointer("/spec/template/spec/containers/0").cloned());
    let pod = pods.next().expect("it runs");
    let variables = pod["env"].as_array().expect("variables");
    for (number, value) in (1..).zip(HOSTILE) {
        let name = format!("SAYS_{number}");
        let mut variables = variables.iter();
        let variable = variables.find(|variable| variable["name"] == name.as_str());
        for given in [
            &variable.expect("the variable")["value"],
            &pod["args"][number],
            &pod["readinessProbe"]["exec"]["command"][number],
        ] {
            assert_eq!(expand_as_kubernetes(&text(given)), *value);
        }
    }
}

/// The value that Kubernetes gives `$(NAME)` and `$$` in variables, commands and probes (its `expansion.go`, `prober.go`).
fn expand_as_kubernetes(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text.chars().peekable();
    while let Some(character) = rest.next() {
        match (character, rest.peek()) {
            ('$', Some('$')) => {
                rest.next();
                out.push('$');
            }
            ('$', Some('(')) => panic!("{text:?} asks for a variable"),
            _ => out.push(character),
        }
    }
    out
}

#[test]
fn a_name_is_only_a_name() {
    /// A function that creates a cluster in which one thing has this name.
    type ClusterWithName = (&'static str, fn(&str) -> Cluster);
    let places: [ClusterWithName; 5] = [
        ("a component", |name| {
            cluster_with(Etcd::new(name).on(NODES))
        }),
        ("a stack", |name| {
            let mut cluster = cluster_with(Etcd::new("etcd").on(NODES).stack(name));
            cluster.omit(TargetFeature::Stacks, "hosts");
            cluster
        }),
        ("a role and its database", |name| {
            let mut cluster = empty_cluster();
            let etcd = cluster.add(Etcd::new("etcd").on(NODES));
            let pg = Patroni::new("pg").on(NODES).etcd(&etcd);
            let pg = cluster.add(pg.role(name).database(name));
            cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
            cluster
        }),
        ("a stream", |name| {
            let stream = Stream::new(name).subject("a.>");
            cluster_with(Nats::new("nats").on(NODES).stream(stream))
        }),
        ("a subject", |name| {
            let stream = Stream::new("S").subject(name);
            cluster_with(Nats::new("nats").on(NODES).stream(stream))
        }),
    ];
    // Some YAML readers take these for a boolean, a number and null.
    for name in ["no", "e10", "null"] {
        let plain = "q".repeat(name.len());
        for (place, called) in places {
            let [usual, hostile] = [plain.as_str(), name].map(|name| compiled(&called(name)).tree);
            let is_unaffected = |path: &TreePath| {
                let both = usual.get(path).zip(hostile.get(path));
                both.is_some_and(|(one, other)| one.text == other.text)
            };
            let files =
                |tree: &FileTree, change: &dyn Fn(&str) -> String| -> BTreeMap<String, Value> {
                    let tree = tree.iter().filter(|(path, _)| !is_unaffected(path));
                    let read = tree.map(|(path, file)| {
                        let value = parsed(path, &file.text);
                        (change(path.as_str()), map_texts(value, change))
                    });
                    read.collect()
                };
            let expected = files(&usual, &|text: &str| {
                text.replace(&plain, name)
                    .replace(&plain.to_uppercase(), &name.to_uppercase())
            });
            let found = files(&hostile, &str::to_owned);
            assert!(!found.is_empty(), "{place} is in no file");
            for (path, expected) in &expected {
                assert_eq!(
                    found.get(path),
                    Some(expected),
                    "{place} called {name}: {path}"
                );
            }
            assert_eq!(found.len(), expected.len(), "{place} called {name}");
        }
    }
}

/// A cluster with this component.
fn cluster_with(component: impl Component + Described) -> Cluster {
    let mut cluster = empty_cluster();
    cluster.add(component);
    cluster
}

/// A cluster without components.
fn empty_cluster() -> Cluster {
    let mut cluster = empty();
    cluster.omit(TargetFeature::Hosts, "local");
    cluster
}

/// The number of refused texts in a cluster.
fn count_refusals(cluster: &Cluster) -> usize {
    let code = Some(Code::new("L0102"));
    let findings = found(cluster).into_iter();
    findings.filter(|finding| finding.code == code).count()
}

/// The content of a generated file as another program reads it: YAML or JSON, and otherwise lines.
fn parsed(path: &TreePath, text: &str) -> Value {
    match path.as_str().rsplit('.').next() {
        Some("yml") => yaml(text),
        Some("json") => serde_json::from_str(text).expect("it is JSON"),
        _ => text.lines().collect(),
    }
}

/// The label with the digest of a member's files, which changes with every name.
const DIGEST: &str = "lurus.config";

/// A value with a change applied to each text, without digests. Lists are sorted, because their order may depend on a name.
fn map_texts(value: Value, change: &dyn Fn(&str) -> String) -> Value {
    match value {
        Value::String(text) => Value::String(change(&text)),
        Value::Array(items) => {
            let mut items: Vec<Value> = items
                .into_iter()
                .map(|item| map_texts(item, change))
                .collect();
            items.sort_by_key(Value::to_string);
            Value::Array(items)
        }
        Value::Object(entries) => entries
            .into_iter()
            .filter(|(key, _)| key != DIGEST)
            .map(|(key, value)| (change(&key), map_texts(value, change)))
            .collect(),
        other @ (Value::Null | Value::Bool(_) | Value::Number(_)) => other,
    }
}

/// Parses YAML 1.2 with another parser, without the special cases of YAML 1.1, like compose.
fn yaml(text: &str) -> Value {
    let options = serde_yaml::options! {
        strict_booleans: true,
        leading_zero_numbers_as_strings: true,
        allow_numeric_underscores: false,
    };
    serde_yaml::from_str_with_options(text, options)
        .unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// A value as compose passes it to the container: `$$` becomes a dollar sign, and a single one would start a variable.
fn interpolate_as_compose(value: &Value) -> String {
    let text = text(value);
    assert!(
        !text.replace("$$", "").contains('$'),
        "a bare dollar in {text:?}"
    );
    text.replace("$$", "$")
}

/// A program reads exactly the file that its author wrote, on a host and in a pod.
#[test]
fn hostile_text_arrives_in_a_file_of_a_service() {
    let text = HOSTILE.join("\n") + "\n";
    let service = Service::new("app", APP)
        .on([NODES[0]])
        .file("/etc/app/app.conf", &text);
    let mut cluster = cluster_with(service).target("k3s");
    cluster.omit(TargetFeature::Networks, "k3s");
    let compiled = compiled(&cluster);
    assert_eq!(
        read(&compiled, "test/hosts/node-1/config/app-1/app/app.conf"),
        text
    );
    let manifests = compiled.tree.iter();
    let manifests = manifests.filter(|(path, _)| path.as_str().starts_with("test/k3s/"));
    let manifests = manifests.filter(|(_, file)| file.text.contains("app.conf"));
    let objects = manifests.flat_map(|(_, file)| file.text.split("\n---\n").map(yaml));
    let mut files =
        objects.filter_map(|object| object["data"]["app.app.conf"].as_str().map(str::to_owned));
    assert_eq!(files.next().as_deref(), Some(text.as_str()));
}
