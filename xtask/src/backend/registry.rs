//! Asks registries for digests. Docker Buildx does the asking, with the logins of `docker login` and without a daemon.

use lurus_spec::literal::Image;
use serde_json::Value;

use crate::backend::docker::query;
use crate::system::outcome::Failure;
use crate::system::remote::last_line;

pub(crate) fn ensure_buildx() -> Result<(), Failure> {
    query(&["buildx", "version"]).map(drop).map_err(|_| {
        Failure::Machine(
            "looking up a digest needs `docker buildx`: install Docker with the package docker-buildx-plugin (docker-buildx on Debian and Ubuntu)".to_owned(),
        )
    })
}

/// `written` with the digest that its tag has now at `source`, which is the same image or its name at a mirror. For an image with
/// several platforms it is the digest of their index. The error is the registry's reason.
pub(crate) fn pin_digest(written: &Image, source: &Image) -> Result<Image, String> {
    let tag = source.without_digest().to_string();
    let format = "--format={{json .Manifest}}";
    let answer = query(&["buildx", "imagetools", "inspect", format, &tag]);
    let answer = answer.map_err(|failure| match failure {
        Failure::Machine(why) | Failure::Usage(why) => {
            last_line(&why).unwrap_or_default().to_owned()
        }
        Failure::Refused => String::new(),
    })?;
    let manifest: Value = serde_json::from_str(&answer).unwrap_or_default();
    let digest = manifest["digest"].as_str().unwrap_or_default();
    let pinned = format!("{}@{digest}", written.without_digest()).parse();
    pinned.map_err(|_| format!("`docker buildx imagetools inspect {tag}` shows no SHA-256 digest"))
}
