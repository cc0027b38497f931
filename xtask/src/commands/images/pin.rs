//! `images --pin`: writes the digest behind each tag into `spec/images.toml`.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::literal::Image;

use crate::backend::registry;
use crate::repo::pin_file::{PATH, PinFile};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::remote::map_limited;

/// Registries limit the rate of requests.
const MAX_CONCURRENT_REQUESTS: usize = 4;

pub(super) fn run(workspace: &Workspace, clusters: &[Compiled]) -> Result<(), Failure> {
    let file = PinFile::read(workspace)?;
    registry::ensure_buildx()?;
    let sources = sources(clusters);
    let entries = file.entries.iter();
    let entries: Vec<_> = entries
        .filter(|entry| sources.contains_key(&entry.image))
        .collect();
    let answers = map_limited(MAX_CONCURRENT_REQUESTS, &entries, |entry| {
        let each = sources[&entry.image].iter();
        let each = each.map(|source| registry::pin_digest(&entry.image, source));
        let mut found = each.collect::<Result<BTreeSet<Image>, String>>()?;
        found.pop_first().filter(|_| found.is_empty()).ok_or_else(|| {
            "its registry and its mirrors have different digests; `skopeo copy --all` keeps them".to_owned()
        })
    });
    let (mut edits, mut errors) = (Vec::new(), String::new());
    for (entry, answer) in entries.into_iter().zip(answers) {
        match answer {
            Ok(image) => edits.push((entry, image)),
            Err(why) => errors += &format!("  {} = \"{}\": {why}\n", entry.name, entry.image),
        }
    }
    if !errors.is_empty() {
        return Err(Failure::Machine(format!(
            "{PATH} was not changed, because these images cannot be pinned:\n{errors}check their tags; a private registry needs `docker login REGISTRY`"
        )));
    }
    file.write(edits)
}

/// The images that hosts pull, to run them or to build on them: each as it is written, with its names at the sites.
fn sources(clusters: &[Compiled]) -> BTreeMap<&Image, BTreeSet<&Image>> {
    let mut sources = BTreeMap::<_, BTreeSet<_>>::new();
    for plan in clusters.iter().flat_map(|cluster| cluster.plans.values()) {
        let pulled = plan
            .workloads
            .iter()
            .flat_map(|workload| match &workload.build {
                Some(build) => build.base_images(),
                None => vec![workload.image.clone()],
            });
        let pulled: BTreeSet<Image> = pulled.collect();
        for pin in plan.inventory.images() {
            if pulled.contains(&pin.image) {
                sources.entry(&pin.written).or_default().insert(&pin.image);
            }
        }
    }
    sources
}
