//! The cases of one operation, and an operator who gets out of each by what the commands print.

use std::collections::BTreeSet;

use super::commands::{CommandError, Terminal};
use super::commit::Commit;
use super::simulated_cluster::SimulatedCluster;

pub(super) const ROLLOUT: &str = "rollout shop";
/// How many cases of a rollout run without `PLAN_CASES`.
const SAMPLE_SIZE: usize = 2;
/// As in the sequence test.
const MAX_COMMANDS: usize = 3;

/// What happens once the command has been cut.
#[derive(Clone, Copy, Debug)]
enum Event<'a> {
    Repeated,
    Reverted,
    HostReturns(&'a str),
    HostLost(&'a str),
}

/// Panics with all cases that do not converge. Returns the state after the undisturbed command.
pub(super) fn explore(
    start: &SimulatedCluster,
    commit: &'static Commit,
    line: &str,
) -> SimulatedCluster {
    let mut operator = Operator::new();
    let cuts = operator.terminal.interruption_states(start, commit, line);
    let end = &cuts[cuts.len() - 1].1;
    let goal = match line.starts_with("maintenance") && !line.ends_with("--end") {
        true => end.facts(),
        false => SimulatedCluster::deployed(commit).facts(),
    };
    ensure_same_facts(&end.facts(), &goal).unwrap();

    let mut deployed = start.hosts.values().filter_map(|host| host.home);
    let previous = deployed.find(|other| *other != commit);
    operator.moves_majority = previous.is_some_and(|previous| {
        let names = previous.hosts.keys();
        let leaving = names.filter(|name| !commit.hosts.contains_key(*name));
        previous.hosts.len() == commit.hosts.len() && leaving.count() * 2 > commit.hosts.len()
    });
    let mut events = vec![Event::Repeated];
    events.extend(previous.map(|_| Event::Reverted));
    for host in end.hosts.keys() {
        events.extend([Event::HostReturns(host), Event::HostLost(host)]);
    }
    let cases = cuts
        .iter()
        .flat_map(|cut| events.iter().map(move |event| (cut, *event)));
    let (slow, quick): (Vec<_>, Vec<_>) =
        cases.partition(|(_, event)| line == ROLLOUT || matches!(event, Event::HostLost(_)));
    println!("`{line}` has {} cases", slow.len() + quick.len());

    let mut faults = Vec::new();
    for ((title, cut), event) in quick.into_iter().chain(sample(&slow)) {
        let result = match previous.filter(|_| matches!(event, Event::Reverted)) {
            Some(previous) => operator.revert(cut, commit, previous, &start.facts()),
            None => operator.converge(cut, commit, line, event, &goal),
        };
        let typed = std::mem::take(&mut operator.typed_lines).join("; ");
        if let Err(CommandError::Refused(why) | CommandError::Fault(why)) = result {
            faults.push(format!("after \"{title}\", {event:?}, {typed}:\n    {why}"));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    end.clone()
}

/// Spread over all cases. A larger sample has those of a smaller one.
pub(super) fn sample<T: Copy>(cases: &[T]) -> impl Iterator<Item = T> {
    /// It shares no factor with their number, so its multiples reach each case once.
    const PRIME: usize = 1_000_003;
    let size = match std::env::var("PLAN_CASES").as_deref() {
        Ok("all") => cases.len(),
        Ok(size) => size.parse().expect("PLAN_CASES is a number, or `all`"),
        Err(_) => SAMPLE_SIZE,
    };
    (1..=size.min(cases.len())).map(|number| cases[number * PRIME % cases.len()])
}

pub(super) fn ensure_same_facts(
    found: &BTreeSet<String>,
    goal: &BTreeSet<String>,
) -> Result<(), CommandError> {
    let problems = found.difference(goal).map(|fact| format!("still: {fact}"));
    let missing = goal.difference(found).map(|fact| format!("not: {fact}"));
    match Vec::from_iter(problems.chain(missing)).join(", ") {
        text if text.is_empty() => Ok(()),
        text => Err(CommandError::Fault(text)),
    }
}

pub(super) struct Operator {
    terminal: Terminal,
    /// The lines of this case.
    typed_lines: Vec<String>,
    /// If the host that stays is then lost, the move stops the last instances, and has to say so.
    moves_majority: bool,
}

impl Operator {
    pub(super) fn new() -> Self {
        Self {
            terminal: Terminal::new(),
            typed_lines: Vec::new(),
            moves_majority: false,
        }
    }

    /// A refusal may ask for a switchover, which needs the members of the reverted `commit`.
    fn revert(
        &mut self,
        cut: &SimulatedCluster,
        commit: &'static Commit,
        previous: &'static Commit,
        goal: &BTreeSet<String>,
    ) -> Result<(), CommandError> {
        let world = &mut cut.clone();
        if let Err(CommandError::Refused(text)) =
            self.terminal.run(&mut cut.clone(), previous, ROLLOUT)
            && let Some(command) = advice(&text, world, previous)
            && command.starts_with("switchover ")
        {
            self.follow_advice(world, commit, ROLLOUT)?;
            self.type_line(world, commit, command)?;
        }
        self.converge(world, previous, ROLLOUT, Event::Reverted, goal)
    }

    /// The manual says that an interrupted command is repeated, and that a replaced host needs a rollout.
    fn converge(
        &mut self,
        cut: &SimulatedCluster,
        commit: &'static Commit,
        line: &str,
        event: Event<'_>,
        goal: &BTreeSet<String>,
    ) -> Result<(), CommandError> {
        let world = &mut cut.clone();
        if let Event::HostReturns(host) | Event::HostLost(host) = event {
            world.power_off(host);
            // A refusal may ask for the host, and the command then has to work once that is back.
            let has_run = match self.follow_advice(world, commit, line) {
                Err(CommandError::Refused(_)) => false,
                result => result.map(|()| true)?,
            };
            self.typed_lines.push("later".to_owned());
            match (event, commit.hosts.contains_key(host)) {
                (Event::HostLost(_), true) => {
                    world.replace_host(host);
                    match self.follow_advice(world, commit, ROLLOUT) {
                        Err(CommandError::Refused(text))
                            if self.moves_majority
                                && text.contains("accept the outage with `--anyway=outage`") =>
                        {
                            self.follow_advice(world, commit, &format!("{ROLLOUT} --anyway"))?;
                        }
                        result => result?,
                    }
                }
                (Event::HostLost(_), false) => {}
                // The operator was told to keep a former host off.
                (_, false) if has_run => {}
                _ => world.power_on(host),
            }
        }
        self.follow_advice(world, commit, line)?;
        ensure_same_facts(&world.facts(), goal)?;
        match line == ROLLOUT {
            true => self.terminal.ensure_nothing_to_do(world, commit),
            false => Ok(()),
        }
    }

    /// Types a line, and what its refusals advise. It never takes `--anyway`.
    pub(super) fn follow_advice(
        &mut self,
        world: &mut SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> Result<(), CommandError> {
        let mut line = line.to_owned();
        for _ in 0..=MAX_COMMANDS {
            let refusal = match self.type_line(world, commit, &line) {
                Err(CommandError::Refused(text)) => text,
                // It has asked for a restore and another rollout.
                Ok(())
                    if world.hosts.values().any(|host| host.guard.is_some())
                        && line.contains(" --start-empty") =>
                {
                    return self.follow_advice(world, commit, &line.replace(" --start-empty", ""));
                }
                result => return result,
            };
            match advice(&refusal, world, commit) {
                Some(flag) if flag.starts_with("--") => line = format!("{line} {flag}"),
                Some(command) => self.type_line(world, commit, command)?,
                None => return Err(CommandError::Refused(refusal)),
            }
        }
        Err(CommandError::Fault(
            "the advice leads in a circle".to_owned(),
        ))
    }

    fn type_line(
        &mut self,
        world: &mut SimulatedCluster,
        commit: &'static Commit,
        line: &str,
    ) -> Result<(), CommandError> {
        self.typed_lines.push(format!("`{line}`"));
        self.terminal.run(world, commit, line)
    }
}

/// The first command or flag of a refusal that would change the cluster.
fn advice<'t>(refusal: &'t str, world: &SimulatedCluster, commit: &Commit) -> Option<&'t str> {
    let may_return = world
        .powered_off_hosts
        .keys()
        .any(|host| commit.hosts.contains_key(host));
    // Advice to start empty is wrong while any host has the data.
    let is_lost = world
        .cluster
        .get("pg")
        .is_some_and(|pg| pg.with_data.is_empty());
    let mut quoted = refusal.split('`').skip(1).step_by(2);
    quoted.find_map(|text| {
        let Some(command) = text.strip_prefix("cargo xtask ") else {
            let is_taken = text.starts_with("--without ") || text == "--start-empty" && is_lost;
            return is_taken.then_some(text);
        };
        match command.split(' ').next()? {
            "status" | "logs" => None,
            // A recovery is for hosts that are lost for good.
            "run" | "restore" if may_return => None,
            _ => Some(command),
        }
    })
}
