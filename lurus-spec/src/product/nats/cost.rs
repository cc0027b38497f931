//! Which changes endanger messages. Of the earlier description there is only the text in `settings.txt`.

use crate::component::NamedValue;
use crate::literal::{Duration, Image, Size};
use crate::model::{ChangeCost, OptionCost};
use crate::product::nats::Subject;

const SCALE_UP_COST: ChangeCost = ChangeCost {
    cost: OptionCost::Recreate,
    warning: Some(
        "the server restarts as the first of a cluster, and keeps the streams on its disk; this needs NATS 2.12 or later",
    ),
};

const LEAVES_ITS_HOST: &str = "the only server has the only copy of the streams; \
    keep its host first in `.on([…])` while you add the others, and move it in a later change";

const SCALE_DOWN_WARNING: &str = "NATS starts empty after a change from a cluster to one server; to keep its streams, \
    stop their clients, run `cargo xtask backup` before this change, deploy it, \
    and load that backup with `cargo xtask restore CLUSTER STORE --to TIME`";

pub(super) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let (before, after) = before.zip(after)?;
    let explanation = match option {
        "on" => match (before.split_once(", "), after.split_once(", ")) {
            (Some(_), None) => Some(SCALE_DOWN_WARNING),
            (None, Some((first, _))) if first != before => Some(LEAVES_ITS_HOST),
            (None, Some(_)) => return Some(SCALE_UP_COST),
            _ => return None,
        },
        "stream" | "bucket" => data_loss_reason(
            &RecordedAsset::parse(before)?,
            &RecordedAsset::parse(after)?,
        ),
        _ => return None,
    };
    let cost = match explanation {
        Some(_) => OptionCost::DataDanger,
        None => OptionCost::Nothing,
    };
    Some(ChangeCost {
        cost,
        warning: explanation,
    })
}

/// Whether empty servers of this release can outvote the one that has the messages.
pub(super) fn is_outvoted(image: &Image) -> bool {
    matches!(image.version()[..], [2, 0..12, ..])
}

pub(super) fn change_cost_before_2_12(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let cost = change_cost(option, before, after)?;
    let explanation = "before NATS 2.12, the new servers would erase the streams, so the first refuses to start; \
        pin a later image, and deploy that before you add servers";
    Some(match cost == SCALE_UP_COST {
        true => ChangeCost {
            cost: OptionCost::DataDanger,
            warning: Some(explanation),
        },
        false => cost,
    })
}

/// A stream or bucket, read back from `USAGE (usage.>, 3 replicas, 1GiB, for 1h)`.
struct RecordedAsset<'t> {
    subjects: Vec<Subject>,
    replicas: u32,
    max_bytes: Size,
    optional: Vec<&'t str>,
}

impl<'t> RecordedAsset<'t> {
    fn parse(text: &'t str) -> Option<Self> {
        let details = NamedValue::parse(text).details;
        let subjects = details.iter().map_while(|word| word.parse().ok());
        let subjects: Vec<Subject> = subjects.collect();
        let mut rest = details.into_iter().skip(subjects.len());
        Some(Self {
            subjects,
            replicas: rest.next()?.strip_suffix(" replicas")?.parse().ok()?,
            max_bytes: rest.next()?.parse().ok()?,
            optional: rest.collect(),
        })
    }

    fn detail_after(&self, prefix: &str) -> Option<&'t str> {
        let mut details = self.optional.iter();
        details.find_map(|detail| detail.strip_prefix(prefix))
    }

    fn max_age(&self) -> Option<Duration> {
        self.detail_after("for ")?.parse().ok()
    }

    fn history(&self) -> u32 {
        let configured = self
            .detail_after("history ")
            .and_then(|text| text.parse().ok());
        configured.unwrap_or(1)
    }

    /// Whether it deletes its oldest messages when it is full. A bucket has no subjects here, and never does.
    fn discards_old(&self) -> bool {
        let is_log = !self.subjects.is_empty() && self.detail_after("until ").is_none();
        self.has_detail("drops when full") || is_log && !self.has_detail("refuses when full")
    }

    fn has_detail(&self, detail: &str) -> bool {
        self.optional.contains(&detail)
    }
}

/// How the change loses messages, if it does.
fn data_loss_reason(old: &RecordedAsset<'_>, new: &RecordedAsset<'_>) -> Option<&'static str> {
    let is_captured = |subject| new.subjects.iter().any(|wider| wider.covers(subject));
    let is_shorter = |age| old.max_age().is_none_or(|before| age < before);
    let dangers = [
        (
            new.max_bytes < old.max_bytes
                || new.max_age().is_some_and(is_shorter)
                || new.history() < old.history(),
            "messages beyond the new limit are deleted at once",
        ),
        (
            old.detail_after("until ") != new.detail_after("until "),
            "another retention policy may delete messages at once, and the servers refuse a change to or from a work queue",
        ),
        (
            !old.subjects.iter().all(is_captured),
            "messages to the subjects that it loses are no longer stored",
        ),
        (
            old.has_detail("refuses when full") && new.discards_old(),
            "when it is full, it deletes its oldest messages; with `.discard(Discard::New)`, it goes on rejecting new ones",
        ),
        (
            new.replicas < old.replicas,
            "the surplus replicas are deleted",
        ),
    ];
    let mut dangers = dangers.into_iter();
    dangers.find_map(|(applies, why)| applies.then_some(why))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::product::nats::{Discard, KeyValue, Retention, Stream};

    fn is_danger(option: &str, before: &impl ToString, after: &impl ToString) -> bool {
        let computed_cost =
            change_cost(option, Some(&before.to_string()), Some(&after.to_string()));
        computed_cost.unwrap().cost == OptionCost::DataDanger
    }

    #[test]
    fn a_stream_may_keep_more_but_not_less() {
        let a = || Stream::new("A");
        for (less, more) in [
            (a(), a().subject("b.>").subject("a.>")),
            (a().subject("a.*.new").subject("a.old"), a()),
            (a().subject("a.*"), a()),
            (a().replicas(1), a()),
            (a().max_bytes("1GiB"), a().max_bytes("2GiB")),
            (a().max_bytes("1GiB"), a()),
            (a(), a().max_bytes("2GiB").discard(Discard::New)),
            (a().max_age("1h"), a()),
            (a().max_age("1h"), a().max_age("1d")),
            (a().max_age("1h"), a().never_expires()),
            (a().discard(Discard::Old), a().discard(Discard::New)),
        ] {
            assert!(!is_danger("stream", &less, &more), "{less} → {more}");
            assert!(is_danger("stream", &more, &less), "{more} → {less}");
        }
        assert!(is_danger(
            "stream",
            &a(),
            &a().retention(Retention::Interest)
        ));
    }

    #[test]
    fn a_bucket_may_keep_more_but_not_less() {
        let b = || KeyValue::new("b");
        for (less, more) in [
            (b().history(2), b().history(5)),
            (b(), b().history(5)),
            (b().ttl("1h"), b()),
        ] {
            assert!(!is_danger("bucket", &less, &more), "{less} → {more}");
            assert!(is_danger("bucket", &more, &less), "{more} → {less}");
        }
    }

    #[test]
    fn what_earlier_releases_did_not_record_is_no_danger() {
        let old = || Stream::new("A").discard(Discard::Old);
        for (recorded, retention) in [
            ("A (a.>, 3 replicas, 1GiB)", Retention::Limits),
            (
                "A (a.>, 3 replicas, 1GiB, until all have them)",
                Retention::Interest,
            ),
        ] {
            assert!(!is_danger("stream", &recorded, &old().retention(retention)));
        }
    }

    #[test]
    fn streams_follow_only_a_server_that_gets_peers_where_it_is() {
        assert!(!is_danger("on", &"a", &"a, b, c"));
        assert!(is_danger("on", &"a", &"b, a, c"));
        assert!(is_danger("on", &"a, b, c", &"a"));
        let grown = change_cost("on", Some("a, b, c"), Some("a, b, c, d, e"));
        assert_eq!(grown, None);
    }
}
