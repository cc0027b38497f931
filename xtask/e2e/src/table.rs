//! Prints rows in columns.
//!
//! In: a heading and rows of text. Out: lines with aligned columns. This module does not know what the values mean.

/// The rows below their heading. The first `texts` columns are aligned on the left, the others on the right, which
/// `tabwriter` cannot mix.
pub fn table<const COLUMNS: usize>(
    texts: usize,
    heading: [&str; COLUMNS],
    rows: &[[String; COLUMNS]],
) -> String {
    let rows = [&[heading.map(str::to_owned)], rows].concat();
    let mut widths = [0; COLUMNS];
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count());
        }
    }
    let mut printed = String::new();
    for row in &rows {
        let mut line = String::new();
        for (column, (cell, width)) in row.iter().zip(widths).enumerate() {
            line += &match column < texts {
                true => format!("{cell:<width$}  "),
                false => format!("{cell:>width$}  "),
            };
        }
        printed += line.trim_end();
        printed += "\n";
    }
    printed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_stand_left_and_numbers_right() {
        let up = ["up", "21.5 s", "300 s"].map(str::to_owned);
        let killed = ["pg-1 killed, ünder load", "7.0 s", ""].map(str::to_owned);
        let expected = "\
what                     measured  bound
up                         21.5 s  300 s
pg-1 killed, ünder load     7.0 s
";
        let printed = table(1, ["what", "measured", "bound"], &[up, killed]);
        assert_eq!(printed, expected);
    }
}
