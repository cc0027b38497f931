//! The script that creates the local passwords and certificates for people without Rust.
//!
//! It writes the same files as `cargo xtask secrets --on local`; `tests/command_line/local_secrets.rs` runs each after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::Serialize;

use crate::file_tree::{File, header};
use crate::model::KeyFormat;
use crate::plan::{Content, Plan, Secret, SecretEncoding};
use crate::targets::local::Local;
use crate::targets::local::address::Addresses;
use crate::targets::shell::line;
use crate::targets::{CertificateHolder, holders};
use crate::template;

pub(super) const SCRIPT: &str = "secrets.sh";

const TEMPLATE: &str = include_str!("secrets.sh.hbs");

/// The form of a secret that asks for none: 256 bits.
const DEFAULT_SECRET_FORM: KeyFormat = KeyFormat::Alphanumeric(43);

/// Values for `secrets.sh.hbs`.
#[derive(Debug, Serialize)]
struct Script {
    header: String,
    cluster: String,
    organization: String,
    project: String,
    file: String,
    /// The metric for the expiry of certificates, and its file.
    series: &'static str,
    metrics: &'static str,
    /// The published ports, in ascending order.
    ports: Vec<String>,
    /// Calls of the script's functions.
    passwords: Vec<String>,
    certificates: Vec<String>,
}

pub(super) fn script(plan: &Plan, addresses: &Addresses) -> File {
    let ports: BTreeSet<_> = addresses.published.values().collect();
    let script = Script {
        header: header(&plan.cluster),
        cluster: plan.folder.to_string(),
        organization: plan.cluster.to_string(),
        project: plan.identity().project(),
        file: Local::root_compose_file(plan),
        series: Content::EXPIRY_SERIES,
        metrics: CertificateHolder::EXPIRY_FILE,
        ports: ports.iter().map(ToString::to_string).collect(),
        passwords: passwords(plan),
        certificates: member_tls_calls(plan)
            .into_iter()
            .chain(site_certificate_calls(plan))
            .collect(),
    };
    File::text(template::render(SCRIPT, TEMPLATE, &script))
}

fn passwords(plan: &Plan) -> Vec<String> {
    let secrets = || {
        plan.secrets
            .iter()
            .filter(|candidate| !plan.is_login(&candidate.name))
    };
    let plain = secrets().map(|secret| (&secret.name, SecretEncoding::Plain));
    let used = plan.workloads.iter().flat_map(|group| group.secrets());
    let variables: BTreeMap<_, _> = plain
        .chain(used)
        .map(|(name, spelling)| (spelling.variable(name), name.env_name()))
        .collect();
    let variables = variables.iter();
    let variables = variables.map(|(variable, secret)| format!("variable {variable} {secret}"));
    let remembered = secrets()
        .filter(|secret| secret.is_stored_in_data || plan.rotations.contains_key(&secret.name))
        .map(|secret| format!("unchanged {}", secret.name.env_name()));
    let declared = secrets().map(declaration);
    declared.chain(variables).chain(remembered).collect()
}

fn declaration(secret: &Secret) -> String {
    let one_line = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let name = secret.name.env_name().to_string();
    let purpose = one_line(format!("{}: {}", secret.owner, secret.purpose));
    if let Some(source) = &secret.given {
        return line([
            "third_party",
            &name,
            &purpose,
            &one_line(source.to_string()),
        ]);
    }
    let (form, size) = match secret.form.unwrap_or(DEFAULT_SECRET_FORM) {
        KeyFormat::Hex(digits) => ("hex", digits),
        KeyFormat::Alphanumeric(characters) => ("alphanumeric", characters),
        KeyFormat::Base64(bytes) => ("base64", bytes),
        KeyFormat::Base64Url(bytes) => ("base64url", bytes),
    };
    line(["generated", &name, &purpose, form, &size.to_string()])
}

/// The calls for TLS between members.
fn member_tls_calls(plan: &Plan) -> Vec<String> {
    let holders = holders(&Local, plan);
    let ca = holders.first().map(|_| "authority".to_owned());
    let certificates = holders.iter().map(|holder| {
        let names = alternative_names(holder.names.iter().map(String::as_str));
        match holder.tls.server_certificate {
            Some(_) => line(["server", holder.name.as_str(), &names]),
            None => format!("client {}", holder.name),
        }
    });
    let reporting = holders.iter().filter(|holder| holder.exports_metrics());
    let metrics = reporting.map(|holder| format!("metrics {}", holder.name));
    let calls = ca.into_iter().chain(certificates);
    calls.chain(metrics).collect()
}

/// The calls for the certificates that users see.
fn site_certificate_calls(plan: &Plan) -> BTreeSet<String> {
    let provided = plan
        .workloads
        .iter()
        .flat_map(|group| &group.provided_files);
    let calls = provided.map(|provided| {
        let Content::Certificate { names } = &provided.content;
        let names = || names.iter().map(|name| name.as_str());
        let alternatives = alternative_names(names());
        let call = line(["website", provided.name.as_str(), &alternatives]);
        format!("{call} {}", line(names()))
    });
    calls.collect()
}

/// An address is a DNS entry too, because some clients read no IP entries.
fn alternative_names<'n>(names: impl Iterator<Item = &'n str>) -> String {
    let entries = names.map(|name| match name.parse::<IpAddr>() {
        Ok(address) => format!("IP:{address},DNS:{address}"),
        Err(_) => format!("DNS:{name}"),
    });
    entries.collect::<Vec<_>>().join(",")
}
