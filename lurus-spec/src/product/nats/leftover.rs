//! What happens to a stream that is no longer described. The servers keep it, and streams may not have overlapping subjects.

use crate::component::{Leftover, NamedValue};
use crate::product::nats::Subject;

pub(super) const LEFTOVERS: &[Leftover] = &[
    Leftover {
        option: "stream",
        has_data: true,
        advice: describe_stream,
    },
    Leftover {
        option: "bucket",
        has_data: true,
        advice: describe_bucket,
    },
];

fn describe_bucket(removed: &str, _: &[&str]) -> String {
    let name = NamedValue::parse(removed).name;
    format!("{name} stays with its keys, like a bucket that an application has created")
}

fn describe_stream(removed: &str, described: &[&str]) -> String {
    let (name, subjects) = parse_stream(removed);
    let delete = format!("`sh /etc/nats/ask.sh app '$JS.API.STREAM.DELETE.{name}'` on a server");
    let others = described.iter().map(|other| parse_stream(other));
    let mut refused = others.filter(|(_, others)| {
        let mut all = subjects.iter();
        all.any(|subject| others.iter().any(|other| subject.overlaps(other)))
    });
    match refused.next() {
        Some((other, _)) => format!(
            "{name} remains and has overlapping subjects, so the servers reject {other}, and the task that creates streams fails; keep the name {name}; or stop its publishers, wait until its consumers have read everything, delete it with {delete}, and only then copy the new files"
        ),
        None => format!("{name} stays until you run {delete}, which deletes its messages"),
    }
}

/// The name and the subjects of a stream, from `USAGE (usage.>, 3 replicas, 1GiB)`.
fn parse_stream(stream: &str) -> (&str, Vec<Subject>) {
    let NamedValue { name, details } = NamedValue::parse(stream);
    let subjects = details.iter().map_while(|word| word.parse().ok());
    (name, subjects.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::product::nats::Stream;

    #[test]
    fn a_stream_that_stays_refuses_one_with_its_messages() {
        let usage = Stream::new("USAGE").to_string();
        let advice_for = |stream: Stream| {
            describe_stream(
                &usage,
                &["OTHER (other.>, 3 replicas, 1GiB)", &stream.to_string()],
            )
        };
        let refused = advice_for(Stream::new("METERING").subject("usage.*.done"));
        assert!(refused.contains("the servers reject METERING"), "{refused}");
        let beside = advice_for(Stream::new("METERING"));
        assert!(
            beside.contains("until you run `sh /etc/nats/ask.sh"),
            "{beside}"
        );
        assert!(beside.contains("STREAM.DELETE.USAGE'`"), "{beside}");
    }
}
