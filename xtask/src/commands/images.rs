//! `images`: what a cluster runs, with platforms and sizes, and a folder of these images for hosts that reach no registry.
//!
//! In: the plans of a cluster, and Docker on this machine. Out: a table, or a file for each image, whose name says which one it has.
//! `rollout --images` reads such a folder.

mod pin;
mod push;

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use camino::{Utf8Path, Utf8PathBuf};
use clap::Args;
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::literal::Mirror;
use serde_json::{Value, json};

use crate::backend::docker::{ensure_available, query};
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::system::format::{Format, json_lines};
use crate::system::images::{SavedImages, build, file_name, short_id};
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote::parallel_map;
use crate::system::terminal::{ERROR, HEADING, SUCCESS, align_columns, eprint, pluralize, print};

/// List the images of a cluster with their platforms and sizes, pin their digests, push the built ones, or save them for hosts that cannot reach a registry
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask images shop                    every image, including those built from a Dockerfile
  cargo xtask images shop --save images      save them in the folder `images`
  cargo xtask rollout shop --images images
  cargo xtask images --pin                   write the digest behind each tag into spec/images.toml
  cargo xtask images --push ghcr.io/acme     build the Dockerfiles once, for all hosts

Sizes are as on this machine; for an image that is not here, the download size is shown.")]
pub(crate) struct Arguments {
    /// The cluster's name
    #[arg(required_unless_present_any = ["pin", "push"])]
    cluster: Option<String>,
    /// Write the current digest of each image that any cluster pulls into spec/images.toml
    #[arg(long, conflicts_with_all = ["cluster", "save", "platform"])]
    pin: bool,
    /// Build each Dockerfile that has no pin yet, push it below this path, and pin its digest
    #[arg(long, value_name = "REGISTRY/PATH", conflicts_with_all = ["cluster", "save", "pin"])]
    push: Option<Mirror>,
    /// Pull or build every image, and write each to a file in this folder
    #[arg(long, value_name = "FOLDER")]
    save: Option<Utf8PathBuf>,
    /// The platform of the hosts, if it is not that of this machine; one folder can hold several. --push takes several with commas, and defaults to linux/amd64
    #[arg(long, value_name = "PLATFORM", value_parser = parse_platform)]
    platform: Option<String>,
    /// The format; `json` prints a line for each image of the list
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(conflicts_with_all = ["pin", "push", "save"])]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = arguments.cluster.as_deref();
    let description = description::compiled(workspace, cluster, Warnings::Hidden)?;
    let platforms = arguments.platform.as_deref().unwrap_or("linux/amd64");
    if let Some(to) = &arguments.push {
        return push::run(workspace, &description.compiled, to, platforms)
            .map(|()| Verdict::Success);
    }
    if platforms.contains(',') {
        let why = "only --push takes several platforms: repeat the command for each";
        return Err(Failure::Usage(why.to_owned()));
    }
    let Some(cluster) = cluster.filter(|_| !arguments.pin) else {
        return pin::run(workspace, &description.compiled).map(|()| Verdict::Success);
    };
    ensure_available()?;
    let platform = match &arguments.platform {
        Some(platform) => platform.clone(),
        None => query(&["version", "--format", "{{.Server.Os}}/{{.Server.Arch}}"])?
            .trim()
            .to_owned(),
    };
    let images: BTreeMap<String, Option<&str>> = description
        .compiled
        .iter()
        .flat_map(required_images)
        .collect();
    if let Some(folder) = &arguments.save {
        return save(workspace, cluster, &images, &platform, folder);
    }
    let names: Vec<(&String, &Option<&str>)> = images.iter().collect();
    let found = parallel_map(&names, |(image, dockerfile)| {
        find_image(image, dockerfile.is_some(), &platform)
    });
    let rows: Vec<(&str, ImageLocation)> = names
        .iter()
        .map(|(image, _)| image.as_str())
        .zip(found)
        .collect();
    print(&match arguments.message_format {
        Format::Human => table(cluster, &platform, &rows),
        Format::Json => json_lines(
            rows.iter()
                .map(|(image, found)| found.json(image, &platform)),
        ),
    })?;
    let is_present =
        |(_, found): &(&str, ImageLocation)| !matches!(found, ImageLocation::Unavailable(_));
    Ok(Verdict::ok_if(rows.iter().all(is_present)))
}

/// Accepts what the engine calls a platform.
fn parse_platform(text: &str) -> Result<String, String> {
    match text
        .split(',')
        .all(|one| (1..=2).contains(&one.matches('/').count()))
    {
        true => Ok(text.to_owned()),
        false => {
            Err("write an operating system and an architecture, such as linux/arm64".to_owned())
        }
    }
}

/// The images of a cluster on all of its targets, each with its recipe if it is built.
fn required_images(compiled: &Compiled) -> BTreeMap<String, Option<&str>> {
    let workloads = compiled.plans.values().flat_map(|plan| &plan.workloads);
    let images = workloads.map(|workload| {
        let dockerfile = workload
            .required_build()
            .map(|build| build.dockerfile.as_str());
        (workload.image.to_string(), dockerfile)
    });
    images.collect()
}

/// Where an image is, with its size in bytes.
enum ImageLocation {
    Local(u64),
    /// The engine has to get it first.
    Registry(u64),
    /// It is not built yet.
    Dockerfile,
    /// The reason why it cannot be had.
    Unavailable(String),
}

impl ImageLocation {
    fn json(&self, image: &str, platform: &str) -> Value {
        let (state, bytes, error) = match self {
            Self::Local(size) => ("present", Some(size), None),
            Self::Registry(size) => ("to-download", Some(size), None),
            Self::Dockerfile => ("to-build", None, None),
            Self::Unavailable(why) => ("not-found", None, Some(why)),
        };
        json!({"image": image, "platform": platform, "state": state, "bytes": bytes, "error": error})
    }
}

/// Looks for an image on the engine, and then in its registry.
fn find_image(image: &str, is_built: bool, platform: &str) -> ImageLocation {
    if let Some(found) = local_image(image, platform) {
        return ImageLocation::Local(found.size);
    }
    if is_built {
        return ImageLocation::Dockerfile;
    }
    match query(&["manifest", "inspect", "--verbose", image]) {
        Ok(manifests) => match download_size(&manifests, platform) {
            Some(size) => ImageLocation::Registry(size),
            None => ImageLocation::Unavailable(format!("its registry has none for {platform}")),
        },
        Err(Failure::Machine(why) | Failure::Usage(why)) => {
            let why = why.lines().last().unwrap_or_default();
            ImageLocation::Unavailable(why.trim().to_owned())
        }
        Err(Failure::Refused) => ImageLocation::Unavailable(String::new()),
    }
}

/// An image on the engine.
#[derive(Debug, PartialEq, Eq)]
struct LocalImage {
    size: u64,
    id: String,
    /// Whether the engine takes `--platform` to inspect and save it.
    supports_platform: bool,
}

/// The image that the engine has for this platform.
fn local_image(image: &str, platform: &str) -> Option<LocalImage> {
    inspect(image, platform, &|arguments| query(arguments).ok())
}

/// An engine that keeps several platforms of an image shows its own, unless it is asked for another. Before Docker 28.1, it refuses
/// that option.
fn inspect(
    image: &str,
    platform: &str,
    docker: &dyn Fn(&[&str]) -> Option<String>,
) -> Option<LocalImage> {
    let format = "{{.Os}}/{{.Architecture}} {{.Size}} {{.Id}}";
    let ask = |option: &[&str]| {
        docker(&[&["image", "inspect", "--format", format], option, &[image]].concat())
    };
    let named = ask(&["--platform", platform]);
    let supports_platform = named.is_some();
    let answer = named.or_else(|| ask(&[]))?;
    let mut fields = answer.split_whitespace();
    if !matches_platform(fields.next()?, platform) {
        return None;
    }
    Some(LocalImage {
        size: fields.next()?.parse().ok()?,
        id: fields.next()?.to_owned(),
        supports_platform,
    })
}

/// Whether a system and a processor are those of a platform, which may also name a variant of the processor.
fn matches_platform(own: &str, platform: &str) -> bool {
    let rest = platform.strip_prefix(own);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The size of what is downloaded for a platform, from the manifests of an image.
fn download_size(manifests: &str, platform: &str) -> Option<u64> {
    let manifests: Value = serde_json::from_str(manifests).ok()?;
    let all = manifests.as_array().map(Vec::as_slice);
    let all = all.unwrap_or(std::slice::from_ref(&manifests));
    let fits = |manifest: &&Value| {
        let image_platform = &manifest["Descriptor"]["platform"];
        let part = |name: &str| image_platform[name].as_str().unwrap_or_default();
        matches_platform(
            &format!("{}/{}", part("os"), part("architecture")),
            platform,
        )
    };
    let manifest = all.iter().find(fits)?;
    let content = ["OCIManifest", "SchemaV2Manifest"];
    let content = content
        .iter()
        .find_map(|name| manifest[*name].as_object())?;
    let layers = content["layers"].as_array()?;
    layers.iter().map(|layer| layer["size"].as_u64()).sum()
}

fn table(cluster: &str, platform: &str, rows: &[(&str, ImageLocation)]) -> String {
    let mut out = format!(
        "{HEADING}{cluster}{HEADING:#} runs {} for {platform}\n",
        pluralize(rows.len(), "image")
    );
    for (image, found) in rows {
        let (size, note) = match found {
            ImageLocation::Local(size) => (mebibytes(*size), String::new()),
            ImageLocation::Registry(size) => (mebibytes(*size), "  to download".to_owned()),
            ImageLocation::Dockerfile => (String::new(), "  to build".to_owned()),
            ImageLocation::Unavailable(why) => {
                (String::new(), format!("  {ERROR}not found:{ERROR:#} {why}"))
            }
        };
        out += &format!("  {image}\t{size:>9}{note}\n");
    }
    align_columns(&out)
}

fn mebibytes(bytes: u64) -> String {
    format!("{} MiB", bytes.div_ceil(1 << 20))
}

/// Gets every image, and writes it to the folder. Files that have it already stay.
fn save(
    workspace: &Workspace,
    cluster: &str,
    images: &BTreeMap<String, Option<&str>>,
    platform: &str,
    folder: &Utf8Path,
) -> Result<Verdict, Failure> {
    // The engine that loads an image knows its tag and not its digest, so no member would find it.
    let pinned: Vec<&str> = images
        .keys()
        .map(String::as_str)
        .filter(|image| image.contains('@'))
        .collect();
    if !pinned.is_empty() {
        return Err(Failure::Machine(format!(
            "an image that is pinned by its digest cannot be saved to a file, because `docker load` drops the digest: remove `@sha256:…` from {} in spec/images.toml, or copy the images to a registry that the hosts reach",
            pinned.join(", ")
        )));
    }
    fs::create_dir_all(folder)?;
    let recipes = images.iter().filter_map(|(image, dockerfile)| {
        let dockerfile = (*dockerfile)?;
        Some((image.as_str(), dockerfile))
    });
    build(&recipes.collect(), Some(platform))?;
    let mut missing = Vec::new();
    for (image, dockerfile) in images {
        if dockerfile.is_none() && local_image(image, platform).is_none() {
            eprint(&format!("pulling {image}\n"));
            let mut pull = Command::new("docker");
            pull.args(["pull", "--quiet", "--platform", platform, image]);
            if !pull
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .status()?
                .success()
            {
                missing.push(image.as_str());
            }
        }
    }
    if !missing.is_empty() {
        return Err(Failure::Machine(format!(
            "{} cannot be pulled; the reason is printed above",
            missing.join(", ")
        )));
    }
    let saved_images = SavedImages::read(folder)?;
    let architecture = platform.split('/').nth(1).unwrap_or(platform);
    for image in images.keys() {
        let Some(found) = local_image(image, platform) else {
            return Err(Failure::Machine(format!(
                "Docker does not show {image} for {platform}: if it also has the image for this machine, run `docker image rm {image}` and repeat the command, or update to Docker 28.1"
            )));
        };
        let file = folder.join(file_name(image, short_id(&found.id), architecture));
        let before = saved_images.get(image, architecture);
        if let Some(before) = before.filter(|before| before.id == short_id(&found.id)) {
            // COMPAT(0.2.0): the name may lack the architecture.
            fs::rename(&before.file, &file)?;
            continue;
        }
        eprint(&format!("saving {image}\n"));
        let part = folder.join("part");
        let mut save = Command::new("docker");
        save.args(["save", "--output", part.as_str()]);
        if found.supports_platform {
            save.args(["--platform", platform]);
        }
        save.arg(image);
        if !save.stdin(Stdio::null()).status()?.success() {
            return Err(Failure::Machine(format!(
                "{image} cannot be saved; the reason is printed above"
            )));
        }
        fs::rename(&part, &file)?;
        if let Some(before) = before {
            fs::remove_file(&before.file)?;
        }
    }
    let folder = workspace.display_path(folder);
    print(&format!(
        "{SUCCESS}saved:{SUCCESS:#} {} for {platform} in {folder}; `cargo xtask rollout {cluster} --images {folder}` copies them to the hosts\n",
        pluralize(images.len(), "image")
    ))?;
    Ok(Verdict::Success)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arm_laptop_finds_the_image_for_its_hosts() {
        let is_named = |args: &[&str]| args.ends_with(&["--platform", "linux/amd64", "a:1"]);
        let both = |args: &[&str]| match is_named(args) {
            true => Some("linux/amd64 2 theirs".to_owned()),
            false => Some("linux/arm64 1 own".to_owned()),
        };
        let found = inspect("a:1", "linux/amd64", &both).unwrap();
        assert_eq!(
            (found.id.as_str(), found.supports_platform),
            ("theirs", true)
        );
        let older = |args: &[&str]| {
            (!args.contains(&"--platform")).then(|| "linux/amd64 2 theirs".to_owned())
        };
        let found = inspect("a:1", "linux/amd64", &older).unwrap();
        assert_eq!(
            (found.id.as_str(), found.supports_platform),
            ("theirs", false)
        );
        assert_eq!(inspect("a:1", "linux/arm64", &older), None);
    }

    #[test]
    fn a_download_is_counted_for_one_platform() {
        let manifest = |architecture: &str, size: u64| {
            json!({
                "Descriptor": {"platform": {"os": "linux", "architecture": architecture}},
                "OCIManifest": {"config": {"size": 9}, "layers": [{"size": size}, {"size": 1}]},
            })
        };
        let both = json!([manifest("amd64", 10), manifest("arm64", 20)]).to_string();
        assert_eq!(download_size(&both, "linux/arm64/v8"), Some(21));
        assert_eq!(download_size(&both, "linux/arm"), None);
        let one = manifest("amd64", 10).to_string();
        assert_eq!(download_size(&one, "linux/amd64"), Some(11));
    }

    #[test]
    fn an_image_that_cannot_be_had_is_named() {
        let rows = [
            ("a:1", ImageLocation::Local(1 << 20)),
            ("long:1", ImageLocation::Unavailable("denied".to_owned())),
        ];
        let text = anstream::adapter::strip_str(&table("shop", "linux/amd64", &rows)).to_string();
        let expected = "shop runs 2 images for linux/amd64\n  a:1         1 MiB\n  long:1             not found: denied\n";
        assert_eq!(text, expected);
        let [present, missing] = rows.map(|(image, found)| found.json(image, "linux/amd64"));
        assert_eq!(present["bytes"], 1 << 20);
        assert_eq!(missing["state"], "not-found");
        assert_eq!(missing["error"], "denied");
    }
}
