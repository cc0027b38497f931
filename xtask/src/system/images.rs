//! Images on this machine: building them, and the folder that `images --save` writes and `rollout --images` reads.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use camino::{Utf8DirEntry, Utf8Path, Utf8PathBuf};
use fs_err as fs;
use serde_json::json;

use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;
use crate::system::terminal::eprint;

/// The environment of a build. With an attestation, each build of the same content would get a new image ID.
pub(crate) const REPRODUCIBLE_BUILD_ENV: [(&str, &str); 1] =
    [("BUILDX_NO_DEFAULT_ATTESTATIONS", "1")];

/// Whether the image that `docker ps` shows has lost its name to another one. Compose 5.4 and later keep such a container if both have
/// the same content, so its recreation has to be forced.
pub(crate) fn is_replaced(image: &str) -> bool {
    image.starts_with("sha256:")
}

/// Builds images from their recipes, by name. The engine keeps all steps that are the same.
pub(crate) fn build(recipes: &BTreeMap<&str, &str>, platform: Option<&str>) -> Result<(), Failure> {
    if recipes.is_empty() {
        return Ok(());
    }
    let images: Vec<&str> = recipes.keys().copied().collect();
    eprint(&format!("building {}\n", images.join(", ")));
    let directory = tempfile::tempdir()?;
    let root = Utf8Path::from_path(directory.path()).ok_or_else(|| {
        Failure::Machine("the folder for temporary files is not valid UTF-8".to_owned())
    })?;
    let mut services = BTreeMap::new();
    for (number, (image, recipe)) in (1..).zip(recipes) {
        let name = format!("image-{number}");
        let folder = root.join(&name);
        fs::create_dir(&folder)?;
        fs::write(folder.join("Dockerfile"), recipe)?;
        let mut service = json!({"image": image, "build": {"context": folder.as_str()}});
        if let Some(platform) = platform {
            service["platform"] = platform.into();
        }
        services.insert(name, service);
    }
    // JSON is valid YAML.
    let file = root.join("images.yml");
    fs::write(&file, json!({"services": services}).to_string())?;
    let mut command = Command::new("docker");
    command.args(["compose", "--project-name", "lurus-images"]);
    command.args(["--file", file.as_str(), "build", "--quiet"]);
    command.envs(REPRODUCIBLE_BUILD_ENV);
    command.envs(platform.map(|platform| ("DOCKER_DEFAULT_PLATFORM", platform)));
    match command.stdin(Stdio::null()).status()?.success() {
        true => Ok(()),
        false => Err(Failure::Machine(format!(
            "{} cannot be built; the reason is printed above",
            images.join(", ")
        ))),
    }
}

/// The files of a folder, by the name of their image: one for each architecture.
#[derive(Debug, Default)]
pub(crate) struct SavedImages(pub(crate) BTreeMap<String, Vec<SavedImage>>);

#[derive(Debug)]
pub(crate) struct SavedImage {
    pub(crate) id: String,
    pub(crate) file: Utf8PathBuf,
    /// As Docker names it: `amd64`. COMPAT(0.2.0): a file's name may lack it.
    architecture: Option<String>,
}

impl SavedImages {
    pub(crate) fn read(folder: &Utf8Path) -> Result<Self, Failure> {
        let entries: Result<Vec<_>, _> = folder.read_dir_utf8()?.collect();
        Ok(Self::of(entries?.into_iter().map(Utf8DirEntry::into_path)))
    }

    /// Those of these files that [`file_name`] has named.
    pub(crate) fn of(files: impl IntoIterator<Item = Utf8PathBuf>) -> Self {
        let mut saved = Self::default();
        for file in files.into_iter().filter(|file| !is_stray(file)) {
            if let Some((image, id, architecture)) = file.file_name().and_then(parse_file_name) {
                saved.0.entry(image).or_default().push(SavedImage {
                    id: id.to_owned(),
                    architecture: architecture.map(str::to_owned),
                    file,
                });
            }
        }
        saved
    }

    /// The file for this architecture, or else one whose architecture is unknown.
    pub(crate) fn get(&self, image: &str, architecture: &str) -> Option<&SavedImage> {
        let files = self.0.get(image)?;
        let find = |wanted| {
            files
                .iter()
                .find(|saved| saved.architecture.as_deref() == wanted)
        };
        find(Some(architecture)).or_else(|| find(None))
    }
}

/// The beginning of an identifier that people compare.
pub(crate) fn short_id(id: &str) -> &str {
    let id = id.trim_start_matches("sha256:");
    id.get(..12).unwrap_or(id)
}

/// The name of the file with an image. No name of an image has `+` or `=`.
pub(crate) fn file_name(image: &str, id: &str, architecture: &str) -> String {
    let image = image.replace('/', "+").replace(':', "=");
    format!("{image}@{id}.{architecture}.tar")
}

/// The image, the identifier and the architecture in the name of a file.
fn parse_file_name(file: &str) -> Option<(String, &str, Option<&str>)> {
    let (image, rest) = file.strip_suffix(".tar")?.rsplit_once('@')?;
    let mut parts = rest.split('.');
    let image = image.replace('+', "/").replace('=', ":");
    Some((image, parts.next()?, parts.next()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_says_which_image_it_has() {
        let image = "registry:5000/a/b-c:1.2_3";
        let id = short_id("sha256:0123456789abcdef");
        let file = file_name(image, id, "amd64");
        assert_eq!(file, "registry=5000+a+b-c=1.2_3@0123456789ab.amd64.tar");
        let back = (image.to_owned(), "0123456789ab", Some("amd64"));
        assert_eq!(parse_file_name(&file), Some(back));
        assert_eq!(parse_file_name("part"), None);
    }

    #[test]
    fn a_folder_has_a_file_for_each_architecture() {
        let directory = tempfile::tempdir().unwrap();
        let folder = Utf8Path::from_path(directory.path()).unwrap();
        let with = |file: &str| {
            fs::write(folder.join(file), "").unwrap();
            SavedImages::read(folder).unwrap()
        };
        let old = with("a=1.2@0123456789ab.tar");
        assert_eq!(old.get("a:1.2", "arm64").unwrap().id, "0123456789ab");
        assert!(
            with(&file_name("b:1", "1f", "amd64"))
                .get("b:1", "arm64")
                .is_none()
        );
        let both = with(&file_name("b:1", "2f", "arm64"));
        assert_eq!(both.get("b:1", "amd64").unwrap().id, "1f");
        assert_eq!(both.get("b:1", "arm64").unwrap().id, "2f");
    }
}
