//! Numbers that several targets write or choose in the same way.
//!
//! In: a time, a size or a name. Out: its text, or numbers that belong to the name. It knows no plan.

use crate::literal::{Duration, Name, Size};

/// A time as engines and programs in Go read it.
pub(super) fn format_duration(duration: Duration) -> String {
    let millis = duration.as_millis();
    if millis.is_multiple_of(1000) {
        format!("{}s", millis / 1000)
    } else {
        format!("{millis}ms")
    }
}

/// A size in the largest unit that gives a whole number. The units are those of GiB, MiB, KiB and bytes.
pub(super) fn format_byte_size(size: Size, [gib, mib, kib, byte]: [&str; 4]) -> String {
    let units = [(1 << 30, gib), (1 << 20, mib), (1 << 10, kib)];
    let bytes = size.bytes();
    match units.iter().find(|(unit, _)| bytes.is_multiple_of(*unit)) {
        Some((unit, letters)) => format!("{}{letters}", bytes / unit),
        None => format!("{bytes}{byte}"),
    }
}

/// All numbers below `count`, each once. The name decides which one is first, so that others do not change it.
pub(super) fn hashed_order(name: &Name, count: u64) -> impl Iterator<Item = u64> {
    // FNV-1a, 64 bits: the same on every machine and in every version, unlike the hasher of the standard library.
    let hash = name.as_str().bytes();
    let hash = hash.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    let start = hash % count.max(1);
    (0..count).map(move |step| (start + step) % count)
}
