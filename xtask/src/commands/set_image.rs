//! `set-image`: gives an image of `spec/images.toml` another tag.

use clap::Args;
use lurus_spec::literal::Image;

use crate::backend::registry;
use crate::repo::pin_file::{PATH, PinFile};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};

/// Give an image of spec/images.toml another tag
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask set-image web 1.4.2             if the image has a digest, its registry is asked for the new one
  cargo xtask set-image web 1.4.2@sha256:…    with the digest that your build printed

The repository stays the same. Afterwards, run `cargo xtask gen` and commit.")]
pub(crate) struct Arguments {
    /// The image's name in spec/images.toml
    image: String,
    /// The new tag, with or without a digest
    tag: String,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let Arguments { image: name, tag } = arguments;
    let file = PinFile::read(workspace)?;
    let Some(entry) = file.entries.iter().find(|entry| entry.name == *name) else {
        let names: Vec<&str> = file.entries.iter().map(|entry| &*entry.name).collect();
        return Err(Failure::Usage(format!(
            "there is no image `{name}`; {PATH} has: {}",
            names.join(", ")
        )));
    };
    // After `app:`, the text `5000/other:1` would name another registry.
    if tag
        .split('@')
        .next()
        .is_some_and(|tag| tag.contains(['/', ':']))
    {
        return Err(Failure::Usage(format!(
            "`{tag}` is not a tag: write only what follows the colon, such as `1.4.2`; to change the repository, edit {PATH}"
        )));
    }
    let image = format!("{}:{tag}", entry.image.repository()).parse::<Image>();
    let mut image = image.map_err(|why| Failure::Usage(why.to_string()))?;
    if entry.image.digest().is_some() && image.digest().is_none() {
        let pinned = registry::ensure_buildx()
            .and_then(|()| registry::pin_digest(&image, &image).map_err(Failure::Machine));
        image = pinned.map_err(|failure| {
            failure.with_advice(&format!(
                "{PATH} was not changed: `{name}` is pinned, and the digest of {image} is unknown; to give it yourself, write {tag}@sha256:…"
            ))
        })?;
    }
    file.write(vec![(entry, image)])?;
    Ok(Verdict::Success)
}
