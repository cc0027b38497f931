//! An author's directives beside the generated ones.

use crate::component::{Check, Rule, View};
use crate::model::Setting;
use crate::product::nginx::{Nginx, NginxDirective, VirtualHost};
use crate::report::Report;

pub(super) const GENERATED: Rule = Rule {
    code: "L1257",
    ensures: "Ensure a directive of your own does not repeat one that is generated for Nginx.",
    explain: r#"Nginx refuses most directives if a block has them twice. Those that follow from the description have an option. To override
another one, write it on a `VirtualHost`: its `server` block wins over the `http` block.

Everything else about a directive is left to Nginx: `cargo xtask verify` asks it, and so does `rollout` before it changes a running edge."#,
    source: "nginx -t: directive is duplicate",
    check: Check::Described(generated),
};

/// The directives that have an option, or that every route sets for itself, with what to write.
const OPTIONS: [(&str, &str); 10] = [
    ("client_max_body_size", "write `.max_body(…)` on the edge"),
    ("listen", "write `.http_port(…)` or `.https_port(…)`"),
    (
        "proxy_read_timeout",
        "write `.timeout(…)` on the edge or on a route",
    ),
    (
        "proxy_send_timeout",
        "write `.timeout(…)` on the edge or on a route",
    ),
    ("server_name", "write another `VirtualHost`"),
    ("ssl_certificate", "write `.certificate(…)`"),
    ("ssl_certificate_key", "write `.certificate(…)`"),
    ("worker_connections", "write `.connections(…)`"),
    ("worker_processes", "write `.workers(…)`"),
    ("worker_shutdown_timeout", "write `.drain(…)`"),
];

/// Those that a block may have several times.
const REPEATED: [&str; 6] = [
    "access_log",
    "limit_conn",
    "limit_conn_zone",
    "log_format",
    "map",
    "server",
];

/// A block inherits none of these if it has one itself, and the generated `server` blocks may have.
const REPLACED: [&str; 4] = [
    "add_header",
    "limit_conn",
    "proxy_hide_header",
    "proxy_set_header",
];

/// The directives of a host, after those of the edge that its block would otherwise lose.
pub(super) fn of_server(nginx: &Nginx, host: &VirtualHost) -> Vec<String> {
    let has_own = |name: &str| {
        let is_generated = match name {
            "add_header" | "proxy_hide_header" => true,
            "proxy_set_header" => host.login.is_some(),
            _ => false,
        };
        is_generated || host.directives.iter().any(|set| set.value.name() == name)
    };
    let is_lost = |name: &str| REPLACED.contains(&name) && has_own(name);
    let repeated = nginx.directives.iter();
    let repeated = repeated.filter(|set| is_lost(set.value.name()));
    let all = repeated.chain(&host.directives);
    all.map(|set| set.value.to_string()).collect()
}

fn generated(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let hosts = nginx
            .virtual_hosts
            .iter()
            .flat_map(|host| &host.value.directives);
        let all = nginx.directives.iter().map(|set| (set, true));
        for (Setting { value, origin }, is_global) in all.chain(hosts.map(|set| (set, false))) {
            let option = OPTIONS.iter().find(|(name, _)| *name == value.name());
            let help = match option {
                Some((_, help)) => help,
                None if is_global && is_in_http_block(nginx, value) => {
                    "write it on a `VirtualHost`, or remove it if Nginx does not allow it in a `server` block"
                }
                None => continue,
            };
            report.push(
                GENERATED
                    .error(format!(
                        "the directive `{}` is already generated",
                        value.name()
                    ))
                    .primary(origin.clone(), "repeats it")
                    .help(help),
            );
        }
    }
}

/// Whether the `http` block has it in every description, or because of `.compress()`.
fn is_in_http_block(nginx: &Nginx, directive: &NginxDirective) -> bool {
    let (name, mut conditions) = (directive.name(), Vec::new());
    let lines = include_str!("nginx.conf.hbs").lines();
    let mut lines = lines.skip_while(|line| *line != "http {");
    !REPEATED.contains(&name)
        && lines.any(|line| {
            if line.starts_with("{{#") {
                conditions.push(line == "{{#if compresses}}" && nginx.compress.is_some());
            } else if line.starts_with("{{/") {
                conditions.pop();
            }
            let first = line
                .strip_prefix("    ")
                .and_then(|line| line.split(' ').next());
            first == Some(name) && conditions.iter().all(|holds| *holds)
        })
}
