//! The NATS server checks its file, with the variables that the file refers to.

use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "nats-server -t",
    programs: &["nats-server"],
    install_hint: "nats-server",
    checks: Checks::Services(|service| {
        // The command may be a shell script that prepares the server's volume, so the file is also found by its name.
        let named = || service.flag(&["-c", "--config"]).map(str::to_owned);
        let is_server = service.program() == Some("nats-server");
        let config = is_server.then(named).flatten();
        config
            .or_else(|| service.mounted_file("nats.conf"))
            .map(Subject::File)
    }),
    check_command: |setting| to_strings(&["nats-server", "-t", "-c", &setting.config]).collect(),
    ..DEFAULTS
};
