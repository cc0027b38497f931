//! Server TLS, for every scheme. PostgreSQL serves TLS and plaintext on one port, and `pg_hba.conf` refuses plaintext.

use crate::component::{Lowering, Transport};
use crate::literal::Name;
use crate::model::Encryption;
use crate::plan::{
    Body, ConfigFile, Cost, EncryptionState, Handshake, MemberCommand, Text, Tls, Workload,
};

/// The script that copies the certificate, and then runs a command.
const SCRIPT: &str = "tls.sh";

/// Who is connected over the network without TLS.
const PLAINTEXT_CLIENTS_QUERY: &str = "SELECT DISTINCT format('%s as %s %s', host(client_addr), usename, application_name) \
                     FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE NOT ssl AND client_addr IS NOT NULL";

/// The parameters of a server in this state.
pub(in crate::product) fn settings(state: Encryption) -> Vec<(&'static str, &'static str)> {
    let all = [
        ("ssl", "on"),
        ("ssl_cert_file", "/tmp/tls/tls.crt"),
        ("ssl_key_file", "/tmp/tls/tls.key"),
    ];
    all.into_iter().filter(|_| state.is_served()).collect()
}

/// How a client protects its connection, as parameters of libpq with `separator` between them.
pub(in crate::product) fn parameters(transport: &Transport, separator: char) -> String {
    match transport.uses_cluster_ca() {
        true => format!(
            "sslmode=verify-full{separator}sslrootcert={}",
            Tls::AUTHORITY
        ),
        false => "sslmode=disable".to_owned(),
    }
}

/// The first word of a line of the access list that admits connections over the network.
pub(in crate::product) fn connection_type(state: Encryption) -> &'static str {
    match state.allows_plain() {
        true => "host",
        false => "hostssl",
    }
}

/// The servers with their certificates. The first folder of their files gets the script.
pub(in crate::product) fn with_certificates(
    mut servers: Workload,
    lowering: &Lowering<'_>,
) -> Workload {
    if !lowering.site.encryption(&servers.component).is_served() {
        return servers;
    }
    let folder = &mut servers.config[0];
    let script = format!("{}/{SCRIPT}", folder.mount);
    let body = Body::Lines(include_str!("files/tls.sh").into());
    folder
        .files
        .push(ConfigFile::new(SCRIPT, body, Cost::Nothing));
    let reload = format!("sh -c '{}'", lowering.kill_command("HUP"));
    let renewal = Cost::Reload(format!("sh {script} {reload}"));
    servers.tls = lowering
        .certified(&servers.name, renewal, Cost::Reload(reload))
        .map(|tls| tls.with_extra_port(super::SQL, Handshake::StartTls("postgres")));
    if let Some(serves) = servers
        .tls
        .as_mut()
        .and_then(|tls| tls.server_certificate.as_mut())
    {
        // HAProxy cannot compare addresses with a certificate, so its checks ask for this name.
        serves.names.push(servers.name.to_string());
    }
    servers.command.splice(..0, ["sh", &script].map(Text::from));
    servers
}

/// Members change alone, and each of these groups knows its plain clients.
pub(in crate::product) fn encryption_state(
    groups: &[Name],
    lowering: &Lowering<'_>,
) -> EncryptionState {
    let members = groups.iter().flat_map(|group| lowering.members(group));
    let query_command = [
        "psql",
        "-XAt",
        "-d",
        "postgres",
        "-c",
        PLAINTEXT_CLIENTS_QUERY,
    ];
    EncryptionState {
        plaintext_clients: members
            .map(|one| MemberCommand::new(&one.name, query_command))
            .collect(),
        ..EncryptionState::default()
    }
}
