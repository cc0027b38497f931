//! Files that file managers and editors leave in any folder. Commands pass over them, whether or not git ignores them.

use std::path::Path;

/// Whether a path ends in such a file. `environment.sh` keeps the same names from being sent to hosts.
pub(crate) fn is_stray(path: impl AsRef<Path>) -> bool {
    let name = path.as_ref().file_name().unwrap_or_default();
    let name = name.to_string_lossy();
    let matches = |(start, end)| name.starts_with(start) && name.ends_with(end);
    let patterns = [
        ("._", ""),
        ("", ":Zone.Identifier"),
        ("", "~"),
        (".", ".swp"),
        (".", ".swo"),
        (".#", ""),
        ("#", "#"),
    ];
    name == ".DS_Store" || name == "Thumbs.db" || patterns.into_iter().any(matches)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::remote::process::shell;

    #[test]
    fn commands_archives_and_new_repositories_leave_out_the_same_files() {
        let strays = ".DS_Store Thumbs.db ._a.yml a.crt:Zone.Identifier a~ .a.swp .a.swo .#a #a#";
        let kept = ".hidden a.swp a~b";
        assert!(strays.split(' ').all(is_stray) && !kept.split(' ').any(is_stray));

        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("host/config");
        std::fs::create_dir_all(&folder).unwrap();
        for name in strays.split(' ').chain(kept.split(' ')) {
            std::fs::write(folder.join(name), "").unwrap();
        }
        let rules = "lurus/template/gitignore";
        std::fs::copy(rules, root.path().join("rules")).unwrap();
        for list in [
            "tar -cf - -C host . | command tar -tf -",
            "git init -q && git ls-files --others --exclude-from=rules host",
        ] {
            let mut command = shell(&format!("{list} | sed 's|.*/||' | sort | xargs"));
            command.env("TAR_OPTIONS", "--exclude=.hidden");
            let output = command.current_dir(&root).output().unwrap();
            let listed = String::from_utf8_lossy(&output.stdout);
            assert_eq!(listed.trim(), kept, "{list}: {output:?}");
        }
    }
}
