//! `secrets`: creates, lists, shares, fetches and rotates the secrets of a cluster.

mod arguments;
mod list;
mod team;
mod yaml;

pub(crate) use self::arguments::Arguments;
use self::arguments::{Create, Fetch, Rotate, Verb};
use crate::operations::rotation::{Outage, rotate};
use crate::planner::rotation::certificates::Phase;
use crate::repo::description::clusters;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::secrets::{Unreachable, create, fetch};
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    match &arguments.verb {
        None => run_create(workspace, &arguments.create),
        Some(Verb::List(arguments)) => {
            let cluster = cluster_argument(workspace, "list", arguments.cluster.as_deref())?;
            list::run(workspace, cluster, arguments)
        }
        Some(Verb::Rotate(arguments)) => run_rotate(workspace, arguments),
        Some(Verb::Fetch(arguments)) => run_fetch(workspace, arguments),
        Some(Verb::Team(verb)) => verb.run(workspace),
    }
}

fn run_create(workspace: &Workspace, arguments: &Create) -> Result<Verdict, Failure> {
    let [cluster] = &arguments.words[..] else {
        let is_cluster = |word: &str| clusters(workspace, Some(word)).is_ok();
        return Err(Failure::Usage(suggest_command(arguments, is_cluster)));
    };
    if arguments.yaml {
        return yaml::run(workspace, cluster);
    }
    create(
        workspace,
        cluster,
        arguments.on,
        arguments.allow_danger,
        unreachable_hosts(arguments.ignore_unreachable),
    )
}

/// What to type instead of several words without a verb at their front. Only the word `rotate` leads to a rotation.
fn suggest_command(arguments: &Create, is_cluster: impl Fn(&str) -> bool) -> String {
    let mut args = Vec::from_iter(arguments.words.iter().map(String::as_str));
    let is_verb = |word: &&str| {
        ["list", "rotate", "fetch"].contains(word) || team::Verb::NAMES.contains(word)
    };
    let verb = args.iter().position(is_verb).map(|at| args.remove(at));
    let rest = args.join(" ");
    // Without it, the corrected command would go to the default target.
    let target = arguments
        .on
        .map_or_default(|on| format!(" --on {}", on.name()));
    match verb {
        Some(verb @ ("list" | "rotate")) => {
            format!("run `cargo xtask secrets {verb} {rest}{target}`")
        }
        Some(verb) => format!("run `cargo xtask secrets {verb} {rest}`"),
        None => {
            let cluster = args
                .into_iter()
                .find(|word| is_cluster(word))
                .unwrap_or("CLUSTER");
            format!(
                "`secrets` takes one cluster, after a verb of `cargo xtask secrets --help` or alone\n\
                 to create the missing secrets, run `cargo xtask secrets {cluster}{target}`\n\
                 to list them without their values, run `cargo xtask secrets list {cluster}{target}`"
            )
        }
    }
}

fn run_rotate(workspace: &Workspace, arguments: &Rotate) -> Result<Verdict, Failure> {
    let cluster = cluster_argument(workspace, "rotate", arguments.cluster.as_deref())?;
    let tls = arguments.certificates.then_some(Phase::Renew);
    let tls = tls.or(arguments.ca.then_some(Phase::TrustBoth));
    if let Some(first) = tls.filter(|_| !arguments.names.is_empty()) {
        return Err(Failure::Usage(format!(
            "run `cargo xtask secrets rotate CLUSTER {}`, without names of secrets",
            first.option()
        )));
    }
    rotate(
        workspace,
        cluster,
        &arguments.names,
        tls,
        arguments
            .on
            .or(workspace.default_target)
            .unwrap_or(On::Hosts),
        Outage {
            down_hosts: &arguments.without,
            waivers: arguments.anyway.waivers(arguments.yes),
        },
        &Consent::new(arguments.plan, arguments.yes),
    )
}

fn run_fetch(workspace: &Workspace, arguments: &Fetch) -> Result<Verdict, Failure> {
    let cluster = cluster_argument(workspace, "fetch", arguments.cluster.as_deref())?;
    fetch(
        workspace,
        cluster,
        unreachable_hosts(arguments.ignore_unreachable),
    )
}

/// The cluster after a verb. If it is missing, the verb itself may be the name of a cluster.
fn cluster_argument<'a>(
    workspace: &Workspace,
    verb: &str,
    cluster: Option<&'a str>,
) -> Result<&'a str, Failure> {
    cluster.ok_or_else(|| {
        let mut advice = format!("name the cluster: `cargo xtask secrets {verb} CLUSTER`");
        if clusters(workspace, Some(verb)).is_ok() {
            advice += &format!(
                "\nto create the secrets of the cluster `{verb}`, run `cargo xtask secrets -- {verb}`"
            );
        }
        Failure::Usage(advice)
    })
}

fn unreachable_hosts(is_ignored: bool) -> Unreachable {
    match is_ignored {
        true => Unreachable::Ignored,
        false => Unreachable::Refused,
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        arguments: Arguments,
    }

    fn without_verb(typed: &str) -> Create {
        let line = Line::try_parse_from(["secrets"].into_iter().chain(typed.split(' ')));
        let arguments = line.unwrap().arguments;
        assert!(arguments.verb.is_none(), "{typed}");
        arguments.create
    }

    #[test]
    fn a_cluster_may_have_the_name_of_a_verb() {
        for cluster in ["list", "rotate", "fetch", "seal", "set"] {
            assert_eq!(without_verb(&format!("-- {cluster}")).words, [cluster]);
        }
    }

    #[test]
    fn a_misplaced_verb_is_corrected() {
        for (typed, meant) in [
            ("--on local rotate shop", "rotate shop --on local"),
            ("shop rotate A B", "rotate shop A B"),
            ("shop list --on local", "list shop --on local"),
            ("shop A", "list shop"),
            ("show shop --on local", "list shop --on local"),
            ("shop shop-staging", "list shop"),
            ("show all", "list CLUSTER"),
            ("shop seal", "seal shop"),
        ] {
            let advice = suggest_command(&without_verb(typed), |word| word.starts_with("shop"));
            assert_eq!(advice.contains("rotate"), typed.contains("rotate"));
            assert!(
                advice.ends_with(&format!("`cargo xtask secrets {meant}`")),
                "{advice}"
            );
        }
    }
}
