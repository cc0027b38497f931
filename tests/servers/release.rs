//! A release behind Nginx, and behind Nginx and Caddy, under load. The real proxies run the generated files and the commands of the plan.

use std::process::Command;

use fs_err as fs;
use lurus_spec::plan::{Cost, Member, Plan, Text, Workload};
use lurus_spec::prelude::*;
use serde_json::{Value as Json, json};

use crate::compiled::{compiled, read};
use crate::doubles::folder;
use crate::rules::site::{NODE_1, NODE_2, empty};

fn cluster() -> Cluster {
    let mut cluster = empty();
    let service = |name: &str, port: u16| {
        Service::new(name, ImageRef::new("app"))
            .on([NODE_1, NODE_2])
            .user(1000)
            .port("http", port)
            .readiness(Check::http("/readyz"))
    };
    let direct = cluster.add(service("direct", 8000));
    let proxied = cluster.add(service("proxied", 8100));
    let caddy = Caddy::new("caddy").on([NODE_1, NODE_2]);
    let beside = cluster.add(service("beside", 8200));
    let caddy = caddy.with(Route::new("/beside/", beside.http()).streaming());
    let caddy = cluster.add(caddy.with(Route::new("/", proxied.http()).streaming()));
    cluster.add(
        Nginx::new("nginx")
            .on([NODE_1])
            .certificate(Certificate::new("web").covers("*.example.com"))
            .serves(VirtualHost::new("direct.example.com").route("/", direct.http()))
            .serves(
                VirtualHost::new("proxied.example.com")
                    .with(Route::new("/", caddy.http()).streaming()),
            ),
    );
    cluster
}

fn group<'p>(plan: &'p Plan, name: &str) -> &'p Workload {
    let name = name.parse().expect("a name");
    plan.workload(&name).expect("a described group")
}

#[test]
#[ignore = "needs root, Docker, and the images of Nginx and Caddy; .ci/run has them"]
fn no_request_fails_although_the_application_dies_at_sigterm_and_starts_slowly() {
    let compiled = compiled(&cluster());
    let plan = &compiled.plans["hosts"];
    let folder = folder(&[("release.py", include_str!("release/release.py"))]);
    let nginx = group(plan, "nginx");
    let draining = nginx.draining.as_ref().expect("an edge that drains");

    let proxy = |workload: &Workload, member: &Member, status: &str| {
        let (name, dir) = (member.name.as_str(), &workload.config[0]);
        let from = format!("test/hosts/{}/config/{name}", member.host);
        fs::create_dir(folder.path().join(name)).expect("a folder");
        for file in &dir.files {
            let path = format!("{from}/{}/{}", dir.mount.file_name(), file.name);
            let copy = folder.path().join(name).join(&*file.name);
            fs::write(copy, read(&compiled, &path)).expect("a file");
        }
        json!({
            "name": name,
            "image": workload.image.to_string(),
            "user": workload.user,
            "command": workload.command.iter().map(Text::tokens).collect::<Vec<_>>(),
            "mounts": {name: dir.mount.as_str(), "tls": "/etc/tls/web"},
            "address": member.address.to_string(),
            "status": member.port(status).expect("a port").get(),
        })
    };
    let caddy = group(plan, "caddy");
    let mut proxies = vec![proxy(nginx, &nginx.members[0], "status")];
    proxies.extend(caddy.members.iter().map(|one| proxy(caddy, one, "metrics")));

    let service = |name: &str, delay: u64| {
        let instances = group(plan, name).members.iter().map(|member| {
            let port = member.port("http").expect("a port").get();
            let wait = draining.forwarded.get(&member.name).map(|(proxy, args)| {
                let (_address, script) = args.split_last().expect("a command");
                let mut args = Vec::from_iter(script.iter().map(|word| word.tokens().to_string()));
                args.push(format!("{}:{port}", member.address));
                json!({"proxy": proxy, "command": args})
            });
            json!({
                "name": member.name,
                "address": member.address.to_string(),
                "port": port,
                "wait": wait,
                "servers": draining.servers[&member.name],
                "delay": delay,
            })
        });
        let instances: Vec<Json> = instances.collect();
        json!({"host": format!("{name}.example.com"), "path": "/", "instances": instances})
    };
    let Cost::Reload(reload) = &nginx.config[0].files[0].cost else {
        panic!("nginx.conf is reloaded");
    };
    let scenario = json!({
        "edge": "nginx-1",
        "address": "10.0.1.11",
        "addresses": ["10.0.1.11", "10.0.1.12"],
        "proxies": proxies,
        "services": [service("direct", 0), service("proxied", draining.proxy_delay.as_secs())],
        "beside": service("beside", 0)["instances"],
        "take_out": draining.drain,
        "put_back": draining.undrain,
        "list": draining.list_drained,
        "reload": ["sh", "-c", reload],
        "compare": plan.drift_checks[&nginx.component][0].command,
    });
    fs::write(folder.path().join("plan.json"), scenario.to_string()).expect("a file");
    let status = Command::new("python3")
        .arg("release.py")
        .current_dir(folder.path())
        .status();
    assert!(status.expect("Python is installed").success());
}
