//! Files with values, and relaxed containers, on every target. `servers/third_party.rs` runs them in Docker.

use std::fs;
use std::process::Command;

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use lurus_spec::targets::compose::{ComposeFile, FILL_SECRETS_SCRIPT, FILLED_SECRETS_DIR};
use lurus_spec::targets::k3s::parse_objects;
use serde_json::json;
use tempfile::TempDir;

use crate::compiled::{codes, compiled, found, read};
use crate::rules::site::{NODES, empty};

fn web() -> Service {
    Service::new("web", ImageRef::new("app"))
        .on([NODES[0]])
        .user(1000)
}

fn on_all_targets(service: Service) -> Cluster {
    let mut cluster = empty().target("k3s");
    cluster.add(service);
    cluster
}

fn pod(compiled: &Compiled) -> serde_json::Value {
    let objects = parse_objects(read(compiled, "test/k3s/groups/web.yaml"))
        .unwrap()
        .unwrap();
    let mut pods = objects
        .values()
        .map(|object| &object["spec"]["template"]["spec"]);
    pods.find(|pod| pod.is_object()).unwrap().clone()
}

/// What the script of `local` makes of a text with this `.env`.
fn fill_from_env(text: &str, env: &str) -> Option<String> {
    let mut cluster = on_all_targets(
        web()
            .file("/app/config", text)
            .file("/app/other", "TOKEN_NAME")
            .fill("TOKEN", secret!("token"))
            .fill("TOKEN_NAME", "TOKEN"),
    );
    cluster.secret("token");
    let (compiled, folder) = (compiled(&cluster), TempDir::new().unwrap());
    let at = |path: &str| folder.path().join(path);
    fs::create_dir_all(at("config/web-1/app")).unwrap();
    for path in [FILL_SECRETS_SCRIPT, "config/web-1/app/config"] {
        fs::write(at(path), read(&compiled, &format!("test/local/{path}"))).unwrap();
    }
    fs::write(at(".env"), env).unwrap();
    let output = Command::new("sh")
        .arg(at(FILL_SECRETS_SCRIPT))
        .output()
        .unwrap();
    let file = fs::read_dir(at(FILLED_SECRETS_DIR)).unwrap().next();
    assert_eq!(output.status.success(), file.is_some(), "{output:?}");
    Some(fs::read_to_string(file?.unwrap().path()).unwrap())
}

#[test]
fn a_secret_arrives_in_its_file_byte_for_byte() {
    for (line, value) in [
        ("plain", "plain"),
        (
            "'@lines:-----A-----%0D%0A100%25 %250A &%0A'",
            "-----A-----\r\n100% %0A &\n",
        ),
        (
            r"'& \1 $HOME `id` %s 密码 @secret:TOKEN@'",
            r"& \1 $HOME `id` %s 密码 @secret:TOKEN@",
        ),
        (
            r#""it's \"\$x\" `id` \\${LURUS_NOTHING:-}""#,
            r#"it's "$x" `id` \"#,
        ),
    ] {
        assert_eq!(
            fill_from_env("TOKEN", &format!("TOKEN={line}\n")).unwrap(),
            value
        );
    }
    assert_eq!(fill_from_env("TOKEN", "OTHER=x\n"), None);
}

#[test]
fn text_around_a_secret_stays_text_and_only_urls_encode_it() {
    let text =
        "\n$X @secret:X@ TOKEN_NAME\r\n[\"smtp://me:TOKEN@mail\",\"https://mail\",\"TOKEN\"]\n\n";
    assert_eq!(
        fill_from_env(text, "TOKEN='a/b'\nTOKEN_IN_URL='a%2Fb'\n").unwrap(),
        "\n$X @secret:X@ TOKEN\r\n[\"smtp://me:a%2Fb@mail\",\"https://mail\",\"a/b\"]\n\n"
    );
}

#[test]
fn a_store_in_a_file_is_a_dependency_and_its_password_is_rotated() {
    let mut cluster = empty().target("k3s");
    let cache = cluster.add(Redis::new("cache").on([NODES[1]]));
    cluster.add(web().file("/app/config", "cache: " + cache.url()));
    let compiled = compiled(&cluster);
    for plan in compiled.plans.values() {
        assert!(
            plan.flows
                .iter()
                .any(|flow| (flow.from.as_str(), flow.to.as_str()) == ("web", "cache"))
        );
        assert_eq!(plan.workload(&name!("web")).unwrap().secrets().count(), 1);
    }
    let template = read(&compiled, "test/hosts/node-1/config/web-1/app/config");
    assert!(
        template.contains("@secret:CACHE_PASSWORD@@10.0.1.12:"),
        "{template}"
    );

    let pod = pod(&compiled);
    let (init, mounts) = (
        &pod["initContainers"][0],
        pod["containers"][0]["volumeMounts"].as_array().unwrap(),
    );
    assert_eq!(
        init["env"][0]["valueFrom"]["secretKeyRef"]["key"],
        "CACHE_PASSWORD"
    );
    let program = pod["containers"][0].to_string();
    assert!(!program.contains("CACHE_PASSWORD"), "{program}");
    let folder = TempDir::new().unwrap();
    let root = folder.path().display();
    for directory in ["templates", "filled"] {
        fs::create_dir(folder.path().join(directory)).unwrap();
    }
    fs::write(
        format!(
            "{root}{}",
            init["volumeMounts"][0]["mountPath"].as_str().unwrap()
        ),
        template,
    )
    .unwrap();
    let script = init["command"][2].as_str().unwrap().replace("$$", "$");
    let script = script
        .replace("/templates/", "templates/")
        .replace("/filled/", "filled/");
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &script])
        .env(init["env"][0]["name"].as_str().unwrap(), "hush");
    assert!(shell.current_dir(&folder).status().unwrap().success());
    let mount = mounts
        .iter()
        .find(|mount| mount["mountPath"] == "/app/config")
        .unwrap();
    let text = fs::read_to_string(format!(
        "{root}/filled/{}",
        mount["subPath"].as_str().unwrap()
    ));
    assert!(text.unwrap().contains(":hush@"));
}

#[test]
fn files_fit_beside_and_inside_any_other_mount() {
    let paths = [
        "/a",
        "/etc/a",
        "/etc/web/a",
        "/etc/web/deep/a",
        "/srv/web/a",
        "/data/a",
        "/data/deep/a",
        "/tmp/a",
    ];
    let web = web().volume("data", "/data", "1GiB");
    let compiled = compiled(&on_all_targets(
        paths.iter().fold(web, |web, path| web.file(*path, *path)),
    ));
    let compose =
        ComposeFile::parse(read(&compiled, "test/hosts/node-1/docker-compose.yml")).unwrap();
    let mounts = compose.services["web-1"].mounts();
    for path in paths {
        let mount = mounts
            .iter()
            .find(|mount| mount.target == path)
            .expect(path);
        assert_eq!(
            read(
                &compiled,
                &mount.source.replacen('.', "test/hosts/node-1", 1)
            ),
            path
        );
    }
}

#[test]
fn a_pod_has_each_setting_or_a_finding() {
    let relaxed = web()
        .entrypoint(["init", "$X"])
        .own_init()
        .writable_root()
        .extra_group(0);
    let relaxed = relaxed
        .capabilities(["NET_BIND_SERVICE"])
        .writes_up_to("/run", "9MiB");
    let pod = pod(&compiled(&on_all_targets(relaxed)));
    let container = &pod["containers"][0];
    assert_eq!(container["command"], json!(["init", "$$X"]));
    assert_eq!(
        container["securityContext"]["readOnlyRootFilesystem"],
        false
    );
    assert_eq!(
        container["securityContext"]["capabilities"]["add"],
        json!(["NET_BIND_SERVICE"])
    );
    assert_eq!(pod["securityContext"]["supplementalGroups"], json!([0]));
    assert_eq!(pod["volumes"][0]["emptyDir"]["sizeLimit"], "9Mi");
    assert!(pod["shareProcessNamespace"].is_null());
    for refused in [
        web().capabilities(["CHOWN"]),
        web().allow_setuid(),
        web().hostname("mail"),
        web().pids_limit(9),
        web().host_path("/srv/a", "/a"),
    ] {
        assert_eq!(codes(&found(&on_all_targets(refused))), ["L0903"].into());
    }
}

#[test]
fn a_udp_port_is_opened_and_not_probed() {
    let compiled = compiled(&on_all_targets(
        web().port("calls", 8443).udp("calls").public("calls"),
    ));
    let firewall = read(&compiled, "test/hosts/node-1/system/etc/nftables.conf");
    assert!(
        firewall
            .lines()
            .any(|line| line.contains("udp dport") && line.contains("8443"))
    );
    assert!(read(&compiled, "test/local/docker-compose.web.yml").contains("8443}:8443/udp"));
    assert!(compiled.plans["hosts"].workloads[0].gate.is_none());
    let container = &pod(&compiled)["containers"][0];
    assert_eq!(container["ports"][1]["protocol"], "UDP");
    assert!(container["readinessProbe"].is_null());
}

#[test]
fn a_slow_health_check_gets_its_time() {
    let web = web()
        .port("http", 8000)
        .readiness(Check::http("/"))
        .probe_with(ProbeTool::Curl);
    let compiled = compiled(&on_all_targets(
        web.probe_interval("30s")
            .probe_timeout("20s")
            .probe_retries(7),
    ));
    let compose =
        ComposeFile::parse(read(&compiled, "test/hosts/node-1/docker-compose.yml")).unwrap();
    let check = &compose.services["web-1"].0["healthcheck"];
    assert_eq!(
        json!([check["interval"], check["timeout"], check["retries"]]),
        json!(["30s", "20s", 7])
    );
    assert!(
        check["test"].to_string().contains(r#""-m","19""#),
        "{check}"
    );
    assert_eq!(
        pod(&compiled)["containers"][0]["readinessProbe"]["timeoutSeconds"],
        20
    );
}

#[test]
fn an_env_file_is_read_like_compose_or_refused() {
    let text = "# note\r\n\nexport A=1 # one\nB = 'x # y'\nC=\"=\" # sign\nD=\nE=a#b";
    let compiled = compiled(&on_all_targets(web().env_file(text)));
    let compose =
        ComposeFile::parse(read(&compiled, "test/hosts/node-1/docker-compose.yml")).unwrap();
    let expected = [
        ("A", "1"),
        ("B", "x # y"),
        ("C", "="),
        ("D", ""),
        ("E", "a#b"),
    ];
    assert_eq!(compose.services["web-1"].environment(), expected.into());
    let settings = |service: Service| {
        let all = lurus_spec::model::Settings::settings(&service).into_iter();
        all.map(|set| set.value).collect::<Vec<_>>()
    };
    assert_eq!(
        settings(web().env_file("A=5$$\nB='5$$'")),
        settings(web().env("A", "5$").env("B", "5$$"))
    );
    for line in ["hush", "A=\"hush", "A=\"hush\\n\"", "A='hush'x"] {
        let report = format!("{:?}", found(&on_all_targets(web().env_file(line))));
        assert!(
            report.contains("line 1 of the env file") && !report.contains("hush"),
            "{report}"
        );
    }
}
