//! Finds members that run different contents under one tag, because their hosts pulled or built it at different times.

use std::collections::BTreeMap;

use lurus_spec::plan::Plan;

use super::{Finding, Kind, abbreviate, rollout_command};
use crate::observe::hosts::Observed;
use crate::system::remote::last_line;

pub(super) fn compare(plan: &Plan, observed: &Observed) -> Vec<Finding> {
    let hosts = || observed.hosts.values();
    // A rollout replaces a rebuilt image one member at a time.
    let is_rolling = hosts().any(|facts| facts.marks.contains("before"));
    if is_rolling || observed.hosts.len() < 2 {
        return Vec::new();
    }
    let lines = hosts().filter_map(|facts| facts.replies.output("contents").ok());
    let lines = lines.flat_map(str::lines);
    let findings = inconsistent_images(lines)
        .into_iter()
        .filter_map(|(image, members)| {
            let workload = plan
                .workloads
                .iter()
                .find(|it| it.image.to_string() == image)?;
            let pin = match workload.build {
                Some(_) => "--push REGISTRY/PATH",
                None => "--pin",
            };
            let pin = vec![
                format!("cargo xtask images {pin}"),
                "cargo xtask gen".to_owned(),
            ];
            Some(Finding {
                subject: None,
                kind: Kind::Drifted,
                message: format!("{image} has different contents in {members}"),
                fix_commands: [pin, rollout_command(plan)].concat(),
            })
        });
    let unknown = observed.hosts.iter().filter_map(|(host, facts)| {
        let why = last_line(facts.replies.get("contents")?.err()?).unwrap_or("no answer");
        facts.docker_error.is_none().then(|| Finding {
            subject: None,
            kind: Kind::Unknown,
            message: format!("cannot compare the images on {host}: {why}"),
            fix_commands: Vec::new(),
        })
    });
    findings.chain(unknown).collect()
}

/// Each such image, with its members by content. The lines are those of `contents` in `host.sh`.
fn inconsistent_images<'l>(lines: impl Iterator<Item = &'l str>) -> Vec<(&'l str, String)> {
    let mut images = BTreeMap::<_, Vec<_>>::new();
    for line in lines {
        let fields = Vec::from_iter(line.split_whitespace());
        if let [member, image, architecture, layers, ..] = fields[..] {
            let members = images.entry((image, architecture)).or_default();
            members.push((member, layers, fields.get(4).copied()));
        }
    }
    let mixed = images.into_iter().filter_map(|((image, _), members)| {
        // Two builds never have the same layers, even if they have installed the same.
        let by_packages = members.iter().all(|(_, _, packages)| packages.is_some());
        let mut contents = BTreeMap::<_, Vec<_>>::new();
        for (member, layers, packages) in members {
            let content = packages.filter(|_| by_packages).unwrap_or(layers);
            contents.entry(content).or_default().push(member);
        }
        let groups = Vec::from_iter(contents.values().map(|members| abbreviate(members)));
        (groups.len() > 1).then(|| (image, groups.join(" than in ")))
    });
    mixed.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separate_builds_are_compared_by_their_packages() {
        let differs =
            |other| !inconsistent_images(["pg-1 pg:1 amd64 a 7", other].into_iter()).is_empty();
        assert!(!differs("pg-2 pg:1 amd64 b 7"));
        assert!(differs("pg-2 pg:1 amd64 b 8"));
        assert!(!differs("pg-2 pg:1 amd64 a "));
        assert!(differs("pg-2 pg:1 amd64 b "));
    }

    #[test]
    fn only_members_with_one_tag_and_architecture_are_compared() {
        let lines = [
            "pg-1 pg:1 amd64 a,b",
            "pg-2 pg:1 amd64 a,c",
            "pg-3 pg:1 amd64 a,b",
            "web-1 web:1 amd64 d",
            "web-2 web:1 arm64 e",
            "web-3 web:2 amd64 f",
        ];
        let expected = ("pg:1", "pg-1, pg-3 than in pg-2".to_owned());
        assert_eq!(inconsistent_images(lines.into_iter()), [expected]);
    }
}
