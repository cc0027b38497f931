//! Reads the lines of a member's containers, present and former, from the journal of its host.

use jiff::Timestamp;
use serde_json::Value;

use crate::system::remote::Root;

pub(super) fn line(host: &str, tag: &str, since: Timestamp, follow: bool) -> String {
    let since = format!("--since=@{}", since.as_second().max(0));
    let mut args = vec![
        "journalctl",
        "--quiet",
        "--all",
        "--identifier",
        tag,
        &since,
        "--output=json",
        "--output-fields=MESSAGE,CONTAINER_ID,CONTAINER_PARTIAL_MESSAGE,IMAGE_NAME",
    ];
    if follow {
        // Without `--merge`, it would keep to the current boot.
        args.extend(["--follow", "--no-tail", "--merge"]);
    }
    Root(host).run(&args)
}

#[derive(Default)]
pub(super) struct Reader {
    /// That of the entry before.
    container: String,
    /// Docker splits a line at 16 KiB.
    message: Vec<u8>,
}

impl Reader {
    /// An entry with its time, below a heading if another container wrote it. Errors of ssh stay as they are.
    pub(super) fn lines(&mut self, line: &str) -> Vec<String> {
        let Ok(entry @ Value::Object(_)) = line.parse() else {
            return vec![line.to_owned()];
        };
        let field = |name: &str| entry[name].as_str().unwrap_or_default();
        let mut lines = Vec::new();
        if self.container != field("CONTAINER_ID") {
            self.container = field("CONTAINER_ID").to_owned();
            self.message.clear();
            lines.push(format!(
                "-- container {} of {} --",
                self.container,
                field("IMAGE_NAME")
            ));
        }
        // A message with colours is an array of bytes.
        let bytes = serde_json::from_value::<Vec<u8>>(entry["MESSAGE"].clone());
        self.message
            .extend(bytes.unwrap_or_else(|_| field("MESSAGE").into()));
        if field("CONTAINER_PARTIAL_MESSAGE") == "true" {
            return lines;
        }
        let message = std::mem::take(&mut self.message);
        let message = String::from_utf8_lossy(&message);
        let time =
            Timestamp::from_microsecond(field("__REALTIME_TIMESTAMP").parse().unwrap_or_default());
        lines.push(format!(
            "{} {message}",
            time.unwrap_or_default().strftime("%FT%TZ")
        ));
        lines
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_container_gets_a_heading() {
        let entry = |id, message| {
            format!(
                r#"{{"__REALTIME_TIMESTAMP":"1000000","CONTAINER_ID":"{id}","IMAGE_NAME":"web:{id}","MESSAGE":{message}}}"#
            )
        };
        let printed = [
            entry(1, r#""u","CONTAINER_PARTIAL_MESSAGE":"true""#),
            entry(1, "\"p\""),
            entry(1, "[27,255,33]"),
            entry(2, "\"\""),
            "Connection closed".to_owned(),
        ];
        let mut reader = super::Reader::default();
        assert_eq!(
            printed.map(|line| reader.lines(&line)).concat(),
            [
                "-- container 1 of web:1 --",
                "1970-01-01T00:00:01Z up",
                "1970-01-01T00:00:01Z \u{1b}\u{fffd}!",
                "-- container 2 of web:2 --",
                "1970-01-01T00:00:01Z ",
                "Connection closed"
            ]
        );
    }
}
