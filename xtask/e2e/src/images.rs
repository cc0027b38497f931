//! Builds the images that a test runs from the recipes that users get.
//!
//! Input: a folder with generated files. Output: the images on the engine, under the names in these files.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use anyhow::{Error, Result, bail};
use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::targets::compose::{ComposeFile, is_compose_file};
use serde_json::{Value, json};

/// Builds every image for which a compose file below `folder` has a recipe, also if the engine has one of this name: the recipe may
/// have changed. The engine keeps all steps that are the same.
pub fn build(folder: &Utf8Path) -> Result<()> {
    let mut built = BTreeMap::new();
    for entry in walkdir::WalkDir::new(folder.canonicalize_utf8()?) {
        let path = Utf8PathBuf::try_from(entry?.into_path())?;
        if is_compose_file(path.as_str()) {
            let file = ComposeFile::parse(&fs::read_to_string(&path)?).map_err(Error::msg)?;
            built.extend(recipes(&path, &file));
        }
    }
    if built.is_empty() {
        return Ok(());
    }
    let images: Vec<&str> = built.keys().map(String::as_str).collect();
    eprintln!("building {}", images.join(", "));
    let services = (1..).zip(&built).map(|(number, (image, folder))| {
        let service = json!({"image": image, "build": {"context": folder.as_str()}});
        (format!("image-{number}"), service)
    });
    let services: BTreeMap<String, Value> = services.collect();
    let file = tempfile::NamedTempFile::new()?;
    fs::write(file.path(), json!({"services": services}).to_string())?;
    let mut command = Command::new("docker");
    command.args(["compose", "--project-name", "lurus-e2e-images", "--file"]);
    command.arg(file.path()).args(["build", "--quiet"]);
    // With an attestation, each build of the same content would get a new image ID.
    command.env("BUILDX_NO_DEFAULT_ATTESTATIONS", "1");
    if command.stdin(Stdio::null()).status()?.success() {
        return Ok(());
    }
    if let Some(image) = images.into_iter().find(|image| !is_present(image)) {
        bail!("{image} cannot be built; the reason is printed above");
    }
    eprintln!("  left out: building the images (it failed, so the test runs older ones)");
    Ok(())
}

/// Whether the engine has an image.
pub fn is_present(image: &str) -> bool {
    let mut command = Command::new("docker");
    let output = command.args(["image", "inspect", image]).output();
    output.is_ok_and(|output| output.status.success())
}

/// The images that a compose file says how to build, each with the folder of its recipe.
fn recipes(path: &Utf8Path, file: &ComposeFile) -> BTreeMap<String, Utf8PathBuf> {
    let built = file.services.values().filter(|service| service.is_built());
    let built = built.filter_map(|service| {
        let folder = path.with_file_name(service.0["build"]["context"].as_str()?);
        Some((service.image().to_owned(), folder))
    });
    built.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recipe_is_found_beside_its_file() {
        let text = "services:\n  a:\n    image: a:1\n    build:\n      context: ./build/a\n  b:\n    image: b:1\n";
        let file = ComposeFile::parse(text).unwrap();
        let found = recipes("/x/docker-compose.yml".into(), &file);
        assert_eq!(found["a:1"], "/x/./build/a");
        assert_eq!(found.len(), 1);
    }
}
