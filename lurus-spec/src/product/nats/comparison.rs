//! Drift detection for streams.

use crate::component::Lowering;
use crate::plan::Comparison;
use crate::product::nats::{Nats, Stream};
use crate::words::Words;
use crate::yaml::Node;

/// Asks any server. Programs may create all streams themselves, so without described ones there is nothing to compare.
pub(super) fn comparisons(nats: &Nats, lowering: &Lowering<'_>) -> Vec<Comparison> {
    if nats.streams.is_empty() {
        return Vec::new();
    }
    let servers = lowering.members(&nats.meta.name.value).iter();
    // The script is no file of the servers: where a changed file costs a new container, a new stream would cost that too.
    let script = ["sh", "-c", include_str!("compare.sh"), "compare.sh"].map(str::to_owned);
    let streams = nats.streams.iter();
    let streams = streams.flat_map(|stream| words(&stream.value));
    vec![Comparison {
        what: Words::new("streams", "流（stream）"),
        members: servers.map(|server| server.name.clone()).collect(),
        command: script.into_iter().chain(streams).collect(),
    }]
}

/// What the script is told about a stream.
fn words(stream: &Stream) -> Vec<String> {
    let settings = stream.settings().into_iter();
    // The server writes `>` as JSON may write any character.
    let settings =
        settings.map(|(key, value)| format!("\"{key}\":{}", line(&value)).replace('>', "\\u003e"));
    let mut words = vec![stream.name.to_string(), line(&stream.configuration())];
    words.extend(settings);
    words.push(String::new());
    words
}

/// A tree as JSON on one line.
fn line(node: &Node) -> String {
    node.to_json().lines().map(str::trim).collect()
}
