//! The NATS server checks its file, with the variables that the file refers to.

use super::{PLAIN, words};
use crate::commands::verify::case::{Checks, Program, Subject};

pub(super) const PROGRAM: Program = Program {
    judge: "nats-server -t",
    programs: &["nats-server"],
    get: "nats-server",
    checks: Checks::Services(|service| {
        // The command may be a shell script that prepares the server's volume, so the file is also found by its name.
        let named = || service.flag(&["-c", "--config"]).map(str::to_owned);
        let is_server = service.program() == Some("nats-server");
        let config = is_server.then(named).flatten();
        config
            .or_else(|| service.mounted("nats.conf"))
            .map(Subject::File)
    }),
    asks: |setting| words(&["nats-server", "-t", "-c", &setting.config]).collect(),
    ..PLAIN
};
