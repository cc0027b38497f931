//! Rules about directives that repeat what is generated, and about headers.

use std::collections::BTreeSet;

use super::CustomDirective;
use super::inheritance::{Key, key};
use crate::component::{Check, Rule, View};
use crate::model::Setting;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::location::has_custom_upstream;
use crate::product::nginx::{Nginx, Route, headers};
use crate::report::Report;

pub(in crate::product::nginx) const DUPLICATE_DIRECTIVE: Rule = Rule {
    code: "L1257",
    ensures: "Ensure a directive of your own does not repeat one that is generated for Nginx.",
    explain: r#"Nginx refuses most directives if a block has them twice. Those that follow from the description have an option. To override
another one, write it on a `VirtualHost`: its `server` block wins over the `http` block.

A header is sent once: that of the innermost block, and there yours in place of the generated one. That is a warning, because the lines that
manuals suggest are rarely needed, and `$proxy_add_x_forwarded_for` lets clients forge their address.

The names and arguments of directives are left to Nginx: `cargo xtask verify` asks it, and so does `rollout` before it changes a running edge."#,
    source: "nginx -t: directive is duplicate",
    check: Check::Described(check_duplicates),
};

pub(in crate::product::nginx) const LITERAL_HEADER_VALUE: Rule = Rule {
    code: "L1260",
    ensures: "Warn if the value of a response header looks like an Nginx variable.",
    explain: r#"`.header(…)` sends its value as it is written. A browser that gets the text `$http_origin` as an allowed origin refuses
the response, and the edge logs no error. Only a directive expands variables:

    .directive("add_header X-Request-Id $request_id always;")"#,
    source: "ngx_http_headers_module: add_header",
    check: Check::Described(check_header_values),
};

/// The directives that have an option, or that every route sets for itself, with what to write.
const DIRECTIVES_WITH_OPTIONS: [(&str, &str); 10] = [
    (
        "client_max_body_size",
        "write `.max_body(…)` on the edge, or write the directive on a virtual host or on a route other than gRPC",
    ),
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
const REPEATABLE_DIRECTIVES: [&str; 4] = ["limit_conn_zone", "log_format", "map", "server"];

fn check_duplicates(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        for block in CustomDirective::all(nginx) {
            repeated_directive(&block, report);
            repeated_map(&block, report);
            repeated_headers(&block, &block.statement, report);
        }
    }
}

fn repeated_directive(block: &CustomDirective<'_>, report: &mut Report) {
    let name = block.statement.name();
    if name == "client_max_body_size"
        && block.host.is_some()
        && !block.route.is_some_and(Route::is_grpc)
    {
        return;
    }
    let help = match DIRECTIVES_WITH_OPTIONS
        .iter()
        .find(|(option, _)| *option == name)
    {
        Some((_, help)) => *help,
        None if block.host.is_none() && is_in_http_block(block.nginx, name) => {
            "write it on a `VirtualHost`, or remove it if Nginx does not allow it in a `server` block"
        }
        None if block
            .route
            .is_some_and(|route| is_in_location(block.nginx, route, name)) =>
        {
            "remove it: it follows from the route's service and options"
        }
        None => return,
    };
    let title = format!("the directive `{name}` is already generated");
    // Outside a route, Nginx takes these timeouts, which then apply to the author's own locations only.
    let is_timeout = matches!(name, "proxy_read_timeout" | "proxy_send_timeout");
    let finding = match !is_timeout || block.route.is_some() {
        true => DUPLICATE_DIRECTIVE.error(title),
        false => DUPLICATE_DIRECTIVE.warning(title),
    };
    report.push(
        finding
            .primary(block.origin.clone(), "repeats it")
            .help(help),
    );
}

/// Nginx silently takes the last `map` of a variable.
fn repeated_map(block: &CustomDirective<'_>, report: &mut Report) {
    let ["map", _, variable] = block.statement.words[..] else {
        return;
    };
    let end = format!(" {variable} {{");
    let mut lines = include_str!("../nginx.conf.hbs").lines();
    if lines.any(|line| line.starts_with("    map ") && line.ends_with(&end)) {
        report.push(
            DUPLICATE_DIRECTIVE
                .warning(format!("the variable `{variable}` is already generated"))
                .primary(block.origin.clone(), "only one of the two counts")
                .help("remove this `map`, or give its variable another name"),
        );
    }
}

fn repeated_headers(block: &CustomDirective<'_>, statement: &Statement<'_>, report: &mut Report) {
    if key(statement)
        .is_some_and(|key| key.0 != "proxy_hide_header" && generated_headers(block).contains(&key))
    {
        report.push(
            DUPLICATE_DIRECTIVE
                .warning(format!(
                    "the header `{}` is already generated",
                    statement.word(1)
                ))
                .primary(block.origin.clone(), "only one of the two is sent")
                .help(format!("remove `{}`", statement.text)),
        );
    }
    let is_foreign = has_custom_upstream(block.nginx, statement);
    for child in statement.children() {
        if !is_foreign || child.name() != "proxy_set_header" {
            repeated_headers(block, &child, report);
        }
    }
}

fn generated_headers(block: &CustomDirective<'_>) -> BTreeSet<Key> {
    let proxies = Proxies::default();
    let mut lines = headers::edge_headers(&proxies);
    for host in block.hosts() {
        lines.extend(headers::host_headers(block.nginx, host));
        if host.routes.iter().any(Route::is_grpc) {
            lines.extend(headers::grpc_headers(&proxies));
        }
    }
    Statement::parse(&lines.concat())
        .iter()
        .filter_map(key)
        .collect()
}

fn check_header_values(view: &View<'_>, report: &mut Report) {
    let hosts = view
        .all::<Nginx>()
        .flat_map(|(nginx, _)| &nginx.virtual_hosts);
    for Setting { value, origin } in hosts.flat_map(|host| &host.value.headers) {
        let (name, value) = value;
        let begins_name =
            |rest: &str| rest.starts_with(|c: char| c.is_ascii_lowercase() || c == '{');
        if value.as_str().split('$').skip(1).any(begins_name) {
            let directive = format!("add_header {name} {:?} always;", value.as_str());
            report.push(
                LITERAL_HEADER_VALUE
                    .warning(format!("variables in the header `{name}` are not expanded"))
                    .primary(origin.clone(), "clients get this text, with its `$`")
                    .help(format!("to expand them, write `.directive({directive:?})`")),
            );
        }
    }
}

/// Whether the `location` of a route has it.
fn is_in_location(nginx: &Nginx, route: &Route, name: &str) -> bool {
    match name {
        "auth_basic" | "auth_basic_user_file" => route.login.is_some(),
        "proxy_buffering" => route.streaming,
        "gzip" => route.streaming && nginx.compress.is_some(),
        "proxy_request_buffering" => route.streaming || route.unbuffered,
        "proxy_max_temp_file_size" => route.unbuffered,
        "proxy_next_upstream" | "proxy_next_upstream_tries" => route.assets,
        "client_body_timeout"
        | "grpc_buffer_size"
        | "grpc_connect_timeout"
        | "grpc_next_upstream_tries"
        | "grpc_read_timeout"
        | "grpc_send_timeout" => route.is_grpc(),
        _ => name.ends_with("_pass"),
    }
}

/// Whether the `http` block has it in every description, or because of `.compress()`.
fn is_in_http_block(nginx: &Nginx, name: &str) -> bool {
    let mut conditions = Vec::new();
    let lines = include_str!("../nginx.conf.hbs").lines();
    let mut lines = lines.skip_while(|line| *line != "http {");
    !REPEATABLE_DIRECTIVES.contains(&name)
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
