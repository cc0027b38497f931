//! ClickHouse can only check its files by loading them: it is started with them, and stopped when it is ready. Its address
//! does not exist here and its ports may be in use, so they are replaced, and its data goes to a folder that it may write
//! to.

use super::etcd::free_ports;
use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "clickhouse-server",
    programs: &["clickhouse-server", "sh", "sed"],
    install_hint: "clickhouse-server",
    checks: Checks::Services(|service| service.mounted_file("config.xml").map(Subject::File)),
    check_command: |setting| {
        let ports = free_ports(5);
        to_strings(&["sh", "-c", LOAD_SCRIPT, "sh", &setting.config])
            .chain(to_strings(&[setting.scratch.as_str()]))
            .chain(ports.iter().map(u16::to_string))
            .collect()
    },
    ready_text: Some("Ready for connections"),
    ..DEFAULTS
};

/// Arguments: the file, a directory and five ports. The digests of the users' passwords are made up.
const LOAD_SCRIPT: &str = r#"
sed -e 's|<listen_host>.*</listen_host>|<listen_host>127.0.0.1</listen_host>|' \
  -e "s|<http_port>.*<|<http_port>$3<|" \
  -e "s|<tcp_port>.*<|<tcp_port>$4<|" \
  -e "s|<port>.*<|<port>$5<|" \
  -e "s|<https_port>.*<|<https_port>$6<|" \
  -e "s|<tcp_port_secure>.*<|<tcp_port_secure>$7<|" \
  -e "s|/var/tmp/clickhouse|$2/data|" \
  -e "s|/etc/clickhouse/users.xml|${1%/*}/users.xml|" "$1" >"$2/config.xml"
for digest in $(sed -n 's/.*from_env="\([A-Z0-9_]*\)".*/\1/p' "${1%/*}/users.xml"); do
  export "$digest=$(printf %064d 1)"
done
exec clickhouse-server --config-file="$2/config.xml"
"#;
