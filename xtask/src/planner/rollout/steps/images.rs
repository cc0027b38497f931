//! The stages in which hosts get the images that they lack.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::Builder;
use crate::backend::image_check;
use crate::observe::facts::HostFacts;
use crate::step::{Action, Stage, Step};

/// An image with a Dockerfile.
#[derive(Default)]
struct BuiltImage<'d> {
    /// Whether the Dockerfile has changed.
    is_new: bool,
    /// The hosts that need it, each with a member that does.
    members: Vec<(&'d str, &'d str)>,
}

impl Builder<'_> {
    /// Brings the images of members that restart to the hosts that lack them: those that had Docker before, or the others. What
    /// has a Dockerfile is built on one host of each architecture, and the others get it from there:
    /// the same Dockerfile gives something else an hour later.
    pub(in crate::planner::rollout) fn distribute_images(&mut self, had_engine: bool) {
        // By host and image, one member that has it.
        let mut pulled: BTreeMap<&str, BTreeMap<String, &str>> = BTreeMap::new();
        let mut loaded: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        let mut built: BTreeMap<(String, &str), BuiltImage<'_>> = BTreeMap::new();
        let mut starting: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for turn in self.batches() {
            let rebuilds = turn.rebuilds_images;
            for (host, members) in &turn.hosts {
                let facts = self.hosts.get(host.as_str()).copied();
                if facts.is_some_and(|facts| facts.has_docker) != had_engine {
                    continue;
                }
                let architecture = facts.map_or("", HostFacts::architecture);
                for name in members {
                    starting.entry(host).or_default().push(name);
                    let Some((workload, _)) = self.member(name) else {
                        continue;
                    };
                    let image = workload.image.to_string();
                    if !rebuilds && facts.is_some_and(|facts| facts.has_current_image(&image)) {
                        continue;
                    }
                    if let Some(saved) = self.planner.images.get(&image, architecture) {
                        let line = shell_line(&[
                            "loaded",
                            &image,
                            &saved.id,
                            saved.file.as_str(),
                            host,
                            &self.record_image_command(host, &image),
                        ]);
                        loaded.entry(host).or_default().insert(line);
                    } else if workload.required_build().is_some() {
                        let built = built.entry((image, architecture)).or_default();
                        built.is_new |= rebuilds;
                        built.members.push((host, name));
                    } else {
                        pulled.entry(host).or_default().entry(image).or_insert(name);
                    }
                }
            }
        }
        let loaded = loaded.into_iter().map(|(host, lines)| {
            Step::new(
                Action::LoadImages(host.to_string()),
                lines.into_iter().collect(),
            )
        });
        let pulled = pulled.into_iter().map(|(host, members)| {
            Step::new(
                Action::PullImages(host.to_string()),
                vec![Hosts::prepare_images(
                    self.plan,
                    host,
                    &Vec::from_iter(members.into_values()),
                )],
            )
        });
        let mut steps: Vec<Step> = loaded.chain(pulled).collect();
        let mut copies = Vec::new();
        for ((image, architecture), BuiltImage { is_new, members }) in built {
            let mut hosts = self.hosts.iter();
            let owner = hosts.find(|(_, facts)| {
                !is_new && facts.architecture() == architecture && facts.has_current_image(&image)
            });
            let source = match (owner, members.first()) {
                (Some((host, _)), _) => *host,
                (None, Some((host, member))) => {
                    let (action, line) = match is_new {
                        true => (
                            Action::BuildImage(host.to_string(), image.clone()),
                            Hosts::rebuild_image(self.plan, host, member),
                        ),
                        false => (
                            Action::EnsureImage(host.to_string(), image.clone()),
                            Hosts::prepare_images(self.plan, host, &[member]),
                        ),
                    };
                    steps.push(Step::new(action, vec![line]));
                    host
                }
                (None, None) => continue,
            };
            let others: BTreeSet<&str> = members.iter().map(|(host, _)| *host).collect();
            let others = others.into_iter().filter(|host| *host != source);
            copies.extend(others.map(|host| {
                Step::new(
                    Action::CopyImage(image.clone(), source.to_string(), host.to_string()),
                    vec![shell_line(&[
                        "copied",
                        &image,
                        source,
                        host,
                        &self.record_image_command(host, &image),
                    ])],
                )
            }));
        }
        self.stages.push(Stage::of(steps));
        self.stages.push(Stage::of(copies));
        let checks = starting
            .iter()
            .filter_map(|(host, members)| image_check::host_step(self.plan, host, members));
        self.stages.push(Stage::of(checks.collect()));
    }

    /// The command that tells a host that a rollout has brought this image.
    fn record_image_command(&self, host: &str, image: &str) -> String {
        Hosts::run_rollout_step(self.plan, host, &format!("note-image {image}"))
    }
}
