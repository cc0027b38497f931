//! A step of a list: `OPERATION [, DISTURBANCE at MOMENT [; DISTURBANCE at MOMENT]…]`.

use anyhow::{Context as _, Result, bail, ensure};
use clap::{Parser, ValueEnum};

#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) text: String,
    pub(crate) operation: Operation,
    pub(crate) disturbances: Vec<(Disturbance, Trigger)>,
}

/// What the operator wants. A HOST is its place in the inventory, from 1, or `primary` or `standby`.
#[derive(Clone, Debug, PartialEq, Parser)]
#[command(no_binary_name = true, disable_help_subcommand = true)]
pub(crate) enum Operation {
    /// Deploy the cluster onto three new hosts
    Start,
    /// The same with the last release of Lurus
    StartReleased,
    /// The same with that release's default encryption, which is none
    StartPlaintext,
    /// Deploy it with the last release, and with PgBouncer between the application and PostgreSQL
    StartPooled,
    /// Deploy it onto one host, which has a public and a private interface, as all later ones
    StartRented,
    /// Deploy it onto one host, with uploads, an off-site copy and unsealed secrets
    StartAlone,
    /// Deploy the light cluster onto three new hosts. Its `primary` is the host with the virtual IP
    StartLight,
    /// The same with the last release
    StartLightReleased,
    /// Roll out this version of Lurus, from a clone that has only a key
    Upgrade,
    /// The same, with `Encryption::Off` written out
    UpgradePlaintext,
    /// Release the application, with a migration
    Release,
    /// Release a version that never becomes ready, and revert it
    BadRelease,
    /// Change options of PostgreSQL and Redis; limits fall and rise in turn
    Options,
    /// Keep backups two days less: `gen` refuses, it is allowed, and another commit follows before the rollout
    ShorterBackups,
    /// Take PostgreSQL from Debian 12 to 13. A list with this step starts on 12, and a `restore` that follows returns to the time before
    Debian,
    /// Give the light cluster the pins of HAProxy and NATS. A list with this step starts on older ones
    Pins,
    /// Revert the last change of the description
    Revert,
    /// Add two hosts, with members of etcd and PostgreSQL. The light cluster gets servers of NATS and Consul, and more Redis replicas
    Grow,
    /// Remove these hosts
    Shrink,
    /// Keep only pg-1 of PostgreSQL, after `fail-back`
    Single,
    /// Replace HOST with an empty machine at its address
    Replace { host: String },
    /// Replace HOST with one at a new address, while it runs
    Move { host: String },
    /// Lose all hosts but HOST for good, and replace them
    Survive { host: String },
    /// Stop the light cluster's stores on the first two hosts, see that `quorum-recovery` refuses, and start them again
    StoppedMajority,
    /// Stop a replica of Redis Cluster while it writes its first AOF, and start it again
    EarlyStop,
    /// Give Redis Cluster and NATS of the light cluster three hosts of their own
    Separate,
    /// Cut the power of each host once the cluster has healed from the one before, and type no command
    PowerCuts {
        #[arg(required = true)]
        hosts: Vec<String>,
    },
    /// Restart the PostgreSQL members so quickly that two of them miss the timeline of the third, and type no command
    HastyRestarts { rounds: u32 },
    /// The same once, but Patroni's store forgets that timeline; then follow the advice of `status`
    TimelineTwice,
    /// Run busy loops on all hosts for a while
    Starve,
    /// Stop Docker's daemon on all hosts for a while
    StopDocker,
    /// Let the PostgreSQL member on HOST clone the primary again
    Reclone { host: String },
    /// Restore a table beside the live one, as it was after the first step
    Recall,
    /// Rotate a secret by its name, or all `passwords`, the `certificates` or the `ca`
    Rotate { what: String },
    /// Restart a component
    Restart { component: String },
    /// Reboot HOST, or `all`
    Reboot { host: String },
    /// Make a standby the primary
    Switchover,
    /// Make pg-1 the primary
    FailBack,
    /// Back up PostgreSQL
    Backup,
    /// Take a `table`, the `database` or the whole `store` back by a few seconds
    Restore { scope: Scope },
    /// Copy the database to staging, scrubbed
    Copy,
    /// Type no command
    Idle,
    /// Restore the site onto empty hosts, and compare it with the aged one
    Rebuild,
    /// Grow the database to this size
    Fill { megabytes: u64 },
    /// Erase the host of `start-alone`, and restore the site from a fresh clone
    Destroy,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
pub(crate) enum Scope {
    Table,
    Database,
    Store,
}

/// What goes wrong.
#[derive(Clone, Debug, PartialEq, Parser)]
#[command(no_binary_name = true, disable_help_subcommand = true)]
pub(crate) enum Disturbance {
    /// The command gets SIGKILL
    Killed,
    /// An ssh call runs, but its answer is lost
    LostAnswer,
    /// HOST loses power, and boots once the command has ended
    HostReturns { host: String },
    /// HOST loses power, and an empty machine later takes its address
    HostLost { host: String },
    /// PostgreSQL on HOST is frozen until the command has ended
    Frozen { host: String },
    /// The instances on these hosts answer 503 until they are replaced, or the command has ended
    Unready {
        #[arg(required = true)]
        hosts: Vec<String>,
    },
    /// The command is killed, and a new clone on another laptop continues
    OtherClone,
    /// The command gets Ctrl-C, and its change is reverted
    Reverted,
    /// Somebody removes the etcd member of HOST by hand
    EtcdRemoved { host: String },
    /// A transaction stays idle until the command has ended, with a lock that the migration of a `release` needs
    IdleTransaction,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Trigger {
    /// Before the command, long enough for the cluster to react.
    Start,
    /// When this share of the command's stages has begun.
    Percent(usize),
    /// When a stage begins whose title has this text.
    Title(String),
    /// At each further stage, or for lost answers at each kind of call, while the command is repeated.
    EachStage,
    /// After the command.
    End,
}

pub(crate) fn parse_list(text: &str) -> Result<Vec<Step>> {
    let (mut steps, mut errors) = (Vec::new(), Vec::new());
    let text = text.trim_start_matches('\u{feff}');
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        match Step::parse(line) {
            Ok(step) => steps.push(step),
            Err(why) => errors.push(format!("line {number}, `{line}`: {why}")),
        }
    }
    ensure!(errors.is_empty(), "{}", errors.join("\n"));
    ensure!(!steps.is_empty(), "the list has no step");
    Ok(steps)
}

impl Step {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let (operation, disturbances) = split(text);
        let operation: Operation = parse_words(operation)?;
        let disturbances: Vec<_> = disturbances
            .into_iter()
            .map(parse_disturbance)
            .collect::<Result<_>>()?;
        for (place, (disturbance, moment)) in disturbances.iter().enumerate() {
            operation.check_disturbance(disturbance, moment)?;
            let fits = match moment {
                Trigger::Percent(_) | Trigger::Title(_) => true,
                Trigger::Start => place == 0,
                Trigger::EachStage | Trigger::End => disturbances.len() == 1,
            };
            ensure!(
                fits,
                "of several disturbances, the first may strike `at start`, and the others at a stage"
            );
        }
        let text = text.to_owned();
        Ok(Self {
            text,
            operation,
            disturbances,
        })
    }

    /// Whether it needs PostgreSQL, etcd or TLS.
    pub(crate) fn needs_template(&self) -> bool {
        use Disturbance::{EtcdRemoved, Frozen, IdleTransaction};
        use Operation::{
            Backup, Copy, Options, Rebuild, Recall, Reclone, Restore, Rotate, ShorterBackups,
            Switchover,
        };
        let mut disturbances = self.disturbances.iter();
        disturbances
            .any(|(what, _)| matches!(what, EtcdRemoved { .. } | Frozen { .. } | IdleTransaction))
            || [
                Backup,
                Copy,
                Operation::Debian,
                Operation::FailBack,
                Operation::Single,
                Options,
                Rebuild,
                Recall,
                ShorterBackups,
                Switchover,
            ]
            .contains(&self.operation)
            || matches!(
                self.operation,
                Reclone { .. } | Restore { .. } | Operation::Fill { .. } | Operation::Destroy
            )
            || matches!(&self.operation, Rotate { what } if what == "ca" || what == "certificates")
    }

    /// The operation with each disturbance, or with an empty one, without hosts and moments.
    pub(crate) fn pairs(&self) -> Vec<(String, String)> {
        let (operation, mut disturbances) = split(&self.text);
        if disturbances.is_empty() {
            disturbances.push("");
        }
        let has_kind = matches!(
            self.operation,
            Operation::Rotate { .. } | Operation::Restore { .. }
        );
        let first =
            |text: &str, count| Vec::from_iter(text.split_whitespace().take(count)).join(" ");
        let operation = first(operation, if has_kind { 2 } else { 1 });
        Vec::from_iter(
            disturbances
                .iter()
                .map(|text| (operation.clone(), first(text, 1))),
        )
    }
}

fn split(step: &str) -> (&str, Vec<&str>) {
    match step.split_once(',') {
        Some((operation, rest)) => (operation, rest.split(';').collect()),
        None => (step, Vec::new()),
    }
}

fn parse_words<T: Parser>(text: &str) -> Result<T> {
    T::try_parse_from(text.split_whitespace()).or_else(|error| {
        let error = error.to_string();
        let first = error.trim_start_matches("error: ").split("\n\n").next();
        bail!("{}; see `--help`", first.unwrap_or_default())
    })
}

fn parse_disturbance(text: &str) -> Result<(Disturbance, Trigger)> {
    let (what, when) = text
        .split_once(" at ")
        .context("add when it strikes, such as `at 50%`")?;
    let moment = match (when.trim(), when.trim().strip_suffix('%')) {
        ("start", _) => Trigger::Start,
        ("each", _) => Trigger::EachStage,
        ("end", _) => Trigger::End,
        (_, Some(number)) => match number.parse() {
            Ok(percent @ 0..=100) => Trigger::Percent(percent),
            _ => bail!("write a share from 0% to 100%"),
        },
        (title, None) => Trigger::Title(title.to_owned()),
    };
    Ok((parse_words(what)?, moment))
}

impl Operation {
    /// Whether it edits the description, and so can be reverted.
    pub(crate) fn is_edit(&self) -> bool {
        use Operation::{BadRelease, Grow, Move, Options, Release, Revert, Separate, Shrink};
        matches!(
            self,
            Release
                | BadRelease
                | Options
                | Revert
                | Grow
                | Shrink
                | Separate
                | Move { .. }
                | Operation::Single
        )
    }

    pub(crate) fn is_start(&self) -> bool {
        matches!(
            self,
            Self::Start
                | Self::StartReleased
                | Self::StartPlaintext
                | Self::StartPooled
                | Self::StartRented
                | Self::StartAlone
                | Self::StartLight
                | Self::StartLightReleased
        )
    }

    pub(crate) fn starts_light(&self) -> bool {
        matches!(self, Self::StartLight | Self::StartLightReleased)
    }

    fn check_disturbance(&self, disturbance: &Disturbance, moment: &Trigger) -> Result<()> {
        use Disturbance::{Killed, LostAnswer, OtherClone, Reverted};
        let needs_command = matches!(disturbance, Killed | LostAnswer | OtherClone | Reverted);
        if self.is_start()
            || matches!(
                self,
                Self::Rebuild
                    | Self::Destroy
                    | Self::Fill { .. }
                    | Self::Survive { .. }
                    | Self::StoppedMajority
                    | Self::EarlyStop
                    | Self::PowerCuts { .. }
                    | Self::HastyRestarts { .. }
                    | Self::TimelineTwice
                    | Self::Starve
                    | Self::StopDocker
            )
        {
            bail!("this operation takes no disturbance");
        } else if *self == Self::Idle && *moment != Trigger::Start {
            bail!("`idle` has no stages: write `at start`");
        } else if needs_command && *moment == Trigger::Start {
            bail!("no command runs `at start`: write `at 0%`");
        } else if *disturbance == Disturbance::IdleTransaction
            && (*self != Self::Release || *moment != Trigger::Start)
        {
            bail!("write `release, idle-transaction at start`");
        } else if *disturbance == Reverted && !self.is_edit() {
            bail!("only a change of the description can be reverted");
        } else if *moment == Trigger::EachStage && !matches!(disturbance, Killed | LostAnswer) {
            bail!("only `killed` and `lost-answer` strike `at each`");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_may_have_commas() {
        let step = Step::parse("rotate ca, host-lost standby at node-1, for new").unwrap();
        assert_eq!(step.pairs(), [("rotate ca".into(), "host-lost".into())]);
        let title = Trigger::Title("node-1, for new".into());
        assert_eq!(step.disturbances[0].1, title);
    }

    #[test]
    fn later_disturbances_strike_at_a_stage() {
        let step = Step::parse("grow, unready 1 at start; killed at 30%").unwrap();
        assert_eq!(step.pairs()[1], ("grow".into(), "killed".into()));
        assert!(Step::parse("grow, killed at 30%; unready 1 at start").is_err());
        assert!(Step::parse("grow, killed at each; other-clone at 30%").is_err());
    }

    #[test]
    fn all_mistakes_are_named_with_their_lines() {
        let list =
            "\u{feff}# a comment\nrelaese\nrelease\nbackup, reverted at 5%\nrelease, killed\n";
        let errors = parse_list(list).unwrap_err().to_string();
        let places = Vec::from_iter(errors.lines().map(|line| &line[..6]));
        assert_eq!(places, ["line 2", "line 4", "line 5"]);
    }
}
