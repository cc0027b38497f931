//! Compares the heap of a language runtime with the memory limit of its service.

use crate::component::{Check, Rule, View, name_of};
use crate::literal::Size;
use crate::product::service::{DEFAULT_MEMORY, Service};
use crate::report::Report;

pub(super) const HEAP: Rule = Rule {
    code: "L1254",
    ensures: "Warn of a heap that does not fit into the memory limit of its service.",
    explain: r#"A runtime lets its heap grow to the size of `-Xmx` (Java), `--max-old-space-size` (Node.js) or `GOMEMLIMIT` (Go). The kernel
kills the instance when it reaches its memory limit, which is 256 MiB by default. That often happens only under load.

Set `.memory(…)` well above the heap, because code, stacks and buffers need memory too; or make the heap smaller."#,
    source: "Linux, cgroup v2: memory.max",
    check: Check::Described(check),
};

const MIB: u64 = 1 << 20;

fn check(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let (name, meta) = (name_of(service), &service.meta);
        let limit = meta.memory_or(DEFAULT_MEMORY);
        for typed in service.texts() {
            let heap = match typed.variable() {
                Some("GOMEMLIMIT") => parse_size(&typed.text()),
                Some(_) | None => largest_heap(&typed.text()),
            };
            let Some(heap) = heap.filter(|heap| *heap >= limit.bytes()) else {
                continue;
            };
            let enough = Size::of_bytes(heap.div_ceil(2 * MIB).saturating_mul(3 * MIB));
            report.push(
                HEAP.warning(format!(
                    "the heap of `{name}` does not fit into its memory limit"
                ))
                .primary(
                    typed.origin,
                    format!("the heap may grow to {}", Size::of_bytes(heap)),
                )
                .secondary(
                    meta.blame(meta.memory.as_ref()),
                    format!("an instance is killed at {limit}"),
                )
                .help(format!(
                    "write `.memory(\"{enough}\")`, or make the heap smaller"
                )),
            );
        }
    }
}

fn largest_heap(text: &str) -> Option<u64> {
    let lines = text
        .lines()
        .filter(|line| !line.trim_start().starts_with('#'));
    let words = lines.flat_map(|line| line.split([' ', '\t', '"', '\'']));
    let heaps = words.filter_map(|word| {
        let word = word.replace('_', "-");
        let after = |flag: &str| Some(word.split_once(flag)?.1);
        match after("--max-old-space-size=") {
            Some(mebibytes) => parse_size(mebibytes)?.checked_mul(MIB),
            None => parse_size(
                ["-Xmx", "-Xms", "-XX:MaxHeapSize="]
                    .into_iter()
                    .find_map(after)?,
            ),
        }
    });
    heaps.max()
}

/// `512m`, `1G`, `900MiB`
fn parse_size(size: &str) -> Option<u64> {
    let (number, unit) = size.split_at(size.bytes().take_while(u8::is_ascii_digit).count());
    let shift = match unit {
        "" | "B" => 0,
        "k" | "K" | "KiB" => 10,
        "m" | "M" | "MiB" => 20,
        "g" | "G" | "GiB" => 30,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(1 << shift)
}
