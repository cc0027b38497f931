//! The offset by which this machine moves the published ports of a local cluster. The generated `secrets.sh` does the same.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::plan::{Plan, Platform as _};
use lurus_spec::targets::local::Local;
use lurus_spec::targets::local::machine::{PORT_OFFSET, PORT_PREFIX};
use lurus_spec::text_file::{self, Dialect};

use crate::system::outcome::Failure;

/// The offset, which fits every port of the plan; 0 if none is set. `folder` is the generated folder of the cluster.
pub(crate) fn offset(folder: &Utf8Path, plan: &Plan) -> Result<u16, Failure> {
    let store = match fs::read_to_string(folder.join(Local.secrets_file())) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(0),
        read => read?,
    };
    let mut all =
        text_file::parse_variables(&store, Dialect::Verbatim).filter_map(|(_, variable)| variable);
    let text = all.find_map(|(name, value)| (name == PORT_OFFSET).then_some(value));
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Ok(0);
    };
    let max = u16::MAX - published_ports(plan).pop_last().unwrap_or(0);
    // A shell would read `010` as octal.
    let is_valid = |offset: &u16| *offset <= max && offset.to_string() == text;
    text.parse().ok().filter(is_valid).ok_or_else(|| {
        Failure::Machine(format!(
            "{PORT_OFFSET} in generated/{}/{} has to be one number from 0 to {max}, such as {}, without quotes, spaces or a comment",
            plan.folder,
            Local.secrets_file(),
            max.min(10_000),
        ))
    })
}

/// The lines of `.env` that tell Compose where to publish each port.
pub(crate) fn variables(folder: &Utf8Path, plan: &Plan) -> Result<String, Failure> {
    let offset = offset(folder, plan)?;
    let moved = published_ports(plan).into_iter().filter(|_| offset > 0);
    Ok(moved
        .map(|port| format!("{PORT_PREFIX}{port}={}\n", port + offset))
        .collect())
}

/// A line that says that some text has the ports without the offset; empty without one.
pub(crate) fn offset_note(offset: u16, text: &str) -> String {
    match offset {
        0 => String::new(),
        _ => format!("note: on this machine, add {offset} to each port of 127.0.0.1 in {text}\n"),
    }
}

/// A Compose file as it reads without an offset.
pub(crate) fn without_offset(file: &str) -> String {
    let start = format!("${{{PORT_PREFIX}");
    let mut parts = file.split(&start);
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let variable = part.split_once('}');
        let default = variable.and_then(|(inside, rest)| Some([inside.split_once(":-")?.1, rest]));
        out.extend(default.unwrap_or([&start, part]));
    }
    out
}

fn published_ports(plan: &Plan) -> BTreeSet<u16> {
    Local::published_ports(plan)
        .values()
        .map(|port| port.get())
        .collect()
}
