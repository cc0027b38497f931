//! The map of the example in `spec/README.md` matches its source.

use std::fs;

#[test]
fn the_lines_that_it_names_are_those_of_the_functions() {
    // Other clusters can take the example's place.
    let Ok(source) = fs::read_to_string("../spec/system.rs") else {
        return;
    };
    let page = fs::read_to_string("../spec/README.md").unwrap();
    let lines = Vec::from_iter(source.lines());
    for function in [
        "describe",
        "data",
        "postgres",
        "backups",
        "applications",
        "edge",
        "discovery",
        "monitoring",
    ] {
        let head = format!("fn {function}(");
        let start = lines.iter().position(|line| line.contains(&head)).unwrap();
        let length = lines[start..].iter().position(|line| *line == "}").unwrap();
        let cell = format!("| `{function}`, {}-{} |", start + 1, start + length + 1);
        assert!(page.contains(&cell), "spec/README.md needs {cell}");
    }
}
