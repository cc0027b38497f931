//! In: the text of a size or a duration, and its units. Out: the amount in the smallest unit, or the text for such an
//! amount. This module does not know which of the two it parses.

use alloc::format;
use alloc::string::String;

/// The symbol of a unit, and its value in the smallest unit.
pub(crate) type Unit = (&'static str, u64);

/// Parses a text such as `512MiB` into the smallest unit, or explains why it is not valid.
pub(crate) fn parse(text: &str, units: &[Unit], example: &str) -> Result<u64, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, symbol) = text.split_at(digits);
    let known = || {
        units
            .iter()
            .map(|(symbol, _)| format!("`{symbol}`"))
            .collect::<alloc::vec::Vec<_>>()
            .join(", ")
    };
    if number.is_empty() {
        return Err(format!(
            "it does not begin with a digit; write one such as `{example}`"
        ));
    }
    if number.len() > 1 && number.starts_with('0') {
        return Err(format!(
            "it has a leading zero; write one such as `{example}`"
        ));
    }
    if symbol.is_empty() {
        return Err(format!(
            "it has no unit; write one of {} after the number",
            known()
        ));
    }
    if symbol.starts_with(['.', ',']) {
        return Err(format!(
            "it has a fraction; write a whole number of a smaller unit, as in `{example}`"
        ));
    }
    let Some((_, factor)) = units.iter().find(|(known, _)| *known == symbol) else {
        // `10 GiB` and `10gib`; but `1M` may be a minute or a month.
        let typed = symbol.trim();
        let mut known_symbols = units.iter().map(|(known, _)| *known);
        let suggestion = known_symbols
            .find(|known| *known == typed || typed.len() > 2 && known.eq_ignore_ascii_case(typed));
        if let Some(suggestion) = suggestion {
            return Err(format!("write `{number}{suggestion}`"));
        }
        let symbol = symbol.escape_debug();
        return Err(format!(
            "`{symbol}` is not one of its units; write one of {}, as in `{example}`",
            known()
        ));
    };
    number
        .parse::<u64>()
        .ok()
        .and_then(|number| number.checked_mul(*factor))
        .ok_or_else(|| {
            let largest = print(u64::MAX, units);
            format!("it exceeds the maximum, `{largest}`")
        })
}

/// Prints an amount in the largest unit that divides it exactly. The units must be sorted from the largest to the
/// smallest.
pub(crate) fn print(number: u64, units: &[Unit]) -> String {
    let exact = |(_, factor): &&Unit| number != 0 && number.is_multiple_of(*factor);
    match units.iter().find(exact).or(units.last()) {
        Some((symbol, factor)) => format!("{}{symbol}", number / factor),
        None => format!("{number}"),
    }
}
