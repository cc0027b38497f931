//! The first comparison with the `settings.txt` of a release.

use super::compiler::__private::{LURUS_VERSION, leaf_changes};
use super::compiler::Compiled;
use super::compiler::record::Record;

/// `compiled` is of the description from which the release wrote the files in the archive.
pub(crate) fn assert_no_change_is_invented(archive: &str, compiled: &[Compiled]) {
    let folder = super::files::unpack(archive);
    for now in compiled {
        let path = folder.path().join(now.name.as_str()).join("settings.txt");
        let text = fs_err::read_to_string(path).unwrap();
        let changes = leaf_changes(&Record::parse(&text), &now.record);
        let options = Vec::from_iter(changes.iter().map(|change| change.option.as_str()));
        assert_eq!(options, [LURUS_VERSION], "{changes:#?}");

        let edited = text.replacen(" cores = \"", " cores = \"1", 1);
        let changes = leaf_changes(&Record::parse(&edited), &now.record);
        let options = Vec::from_iter(changes.iter().map(|change| change.option.as_str()));
        assert_eq!(options, [LURUS_VERSION, "cores"]);
    }
}
