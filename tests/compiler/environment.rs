//! The program writes the same bytes in every environment and for every user.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use walkdir::WalkDir;

use crate::command;

/// The files that `gen` writes in this environment, by path.
fn generated_files(prepare: impl FnOnce(&mut Command)) -> BTreeMap<String, Vec<u8>> {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("generated");
    let mut command = command(&dir, &["gen", "minimal"]);
    prepare(&mut command);
    let output = command.output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    WalkDir::new(&dir)
        .into_iter()
        .map(Result::unwrap)
        .filter(|entry| entry.file_type().is_file())
        .map(|entry| {
            let path = entry.path().strip_prefix(&dir).unwrap();
            (path.display().to_string(), fs::read(entry.path()).unwrap())
        })
        .collect()
}

#[test]
fn gen_ignores_the_environment() {
    let expected = generated_files(|_| ());
    assert!(expected.len() > 10);
    let elsewhere = tempfile::tempdir().unwrap();
    let elsewhere = elsewhere.path();
    let bare = generated_files(|command| {
        command.env_clear();
    });
    assert!(bare == expected, "a variable changes what is written");
    let other = generated_files(|command| {
        let turkish = "tr_TR.UTF-8";
        command.current_dir("/").env("HOME", elsewhere);
        command
            .env("LANG", turkish)
            .env("LC_ALL", turkish)
            .env("TZ", "Pacific/Kiritimati");
    });
    assert!(
        other == expected,
        "a folder, a language, a time zone or a home changes what is written"
    );
}
