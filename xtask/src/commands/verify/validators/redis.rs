//! Redis can only check a file by loading it: it is started with the file, answers once and is stopped. Its address does not
//! exist here and its ports may be in use, so they are replaced.

use super::etcd::free_ports;
use super::{DEFAULTS, expect_success, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "redis-server",
    programs: &["redis-server", "redis-cli", "sh"],
    install_hint: "redis-server and redis-cli",
    checks: Checks::Services(|service| service.mounted_file("redis.conf").map(Subject::File)),
    check_command: |setting| {
        let ports = free_ports(2);
        let ports: Vec<_> = ports.iter().map(u16::to_string).collect();
        to_strings(&["sh", "-c", LOAD_SCRIPT, "sh", &setting.config])
            .chain(to_strings(&[
                &ports[0],
                &ports[1],
                setting.scratch.as_str(),
            ]))
            .collect()
    },
    evaluate: |_, end| expect_success(end).map_err(|said| extract_error(&said).to_owned()),
    ..DEFAULTS
};

/// The error message in its log, without the lines before it.
fn extract_error(log: &str) -> &str {
    log.find("*** FATAL").map_or(log, |at| &log[at..])
}

/// Arguments: the file, a port, a port for the cluster bus and a directory. A server that asks for a password has loaded its
/// file. A client that has a password in its environment first prints that the server did not need one.
const LOAD_SCRIPT: &str = r#"
redis-server "$1" --bind 127.0.0.1 --port "$2" --cluster-port "$3" --dir "$4" --daemonize no >"$4/redis.log" 2>&1 &
server=$!
i=0
while [ $i -lt 300 ] && kill -0 $server 2>/dev/null; do
  case $(redis-cli -p "$2" ping 2>&1) in
    *PONG* | *NOAUTH*) kill $server; wait $server; exit 0 ;;
  esac
  i=$((i + 1))
  sleep 0.1
done
kill $server 2>/dev/null
cat "$4/redis.log"
exit 1
"#;
