//! `logs`: prints the logs of members, each line with the name of its member.

mod journal;

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, SyncSender};
use std::thread;

use clap::Args;
use jiff::{Timestamp, ZonedDateTime};
use lurus_spec::plan::{Kind, Member, Text, Workload};
use lurus_spec::targets::Access;
use lurus_spec::targets::hosts::journal::journal_tag;

use crate::operations::members::{ClusterTarget, RunningCluster, members_named};
use crate::operations::procedure::time;
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote::parallel_map;
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint, print};

/// Print the logs of all instances of a component, or of one
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask logs shop web                 the last lines of each instance
  cargo xtask logs shop web edge --follow   and new ones, until Ctrl-C
  cargo xtask logs shop web --since '2h ago'   on hosts, also of earlier releases
  cargo xtask logs shop pg-2 --lines 500 --on k3s

Each line begins with the name of its member. The access log of an edge follows its other lines.
The exit code is 1 if a log could not be read.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// Components or members
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    /// Keep printing new lines, until the members stop
    #[arg(long, short)]
    follow: bool,
    /// How many earlier lines of each member
    #[arg(long, short = 'n', value_name = "COUNT", default_value_t = 50)]
    lines: u32,
    /// All lines from this time on, such as `2h`, "2 days ago" or "14:05 UTC"
    #[arg(long, value_name = "TIME", conflicts_with = "lines", value_parser = parse_since)]
    since: Option<Timestamp>,
}

fn parse_since(text: &str) -> Result<Timestamp, String> {
    let now = ZonedDateTime::now();
    let time = time::parse_past_time(&format!("{text} ago"), &now)
        .or_else(|_| time::parse_past_time(text, &now));
    time.map(|(time, _)| time)
}

/// The log of one member.
struct Log<'a> {
    member: &'a str,
    /// What each of its lines begins with.
    prefix: String,
    command: String,
    /// Whether that prints entries of the journal, and not text.
    is_journal: bool,
    /// Whether that runs until its input closes.
    needs_input: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let mut members: Vec<(&Workload, &Member)> = Vec::new();
    for name in &arguments.names {
        for (workload, member) in members_named(&cluster.plan, name)? {
            if members.iter().all(|(_, known)| *known != member) {
                members.push((workload, member));
            }
        }
    }
    let lengths = members.iter().map(|(_, member)| member.name.as_str().len());
    let width = lengths.max().unwrap_or(0);
    let logs = members
        .iter()
        .map(|(workload, member)| log_of(&cluster, arguments, workload, member, width));
    let mut logs: Vec<Log<'_>> = logs.collect::<Result<_, Failure>>()?;
    let mut both = members.iter().zip(&logs);
    if arguments.since.is_some()
        && both.any(|((workload, _), log)| workload.kind == Kind::Service && !log.is_journal)
    {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} these logs begin with the current containers; only the journal of hosts keeps them across releases, unless the cluster has `.journal(\"0B\")`\n"
        ));
    }
    for (workload, member) in &members {
        logs.extend(access_log_of(&cluster, arguments, workload, member, width));
    }
    if arguments.follow {
        return relay_lines(&cluster, &logs, true).map(Verdict::ok_if);
    }
    if arguments.since.is_none() {
        return dump(&cluster, &logs);
    }
    // One at a time, because each may be larger than this machine's memory.
    let mut unread = Vec::new();
    for log in logs.chunks(1) {
        unread.extend((!relay_lines(&cluster, log, false)?).then_some(log[0].member));
    }
    verdict(&cluster, &unread)
}

fn log_of<'a>(
    cluster: &RunningCluster,
    arguments: &Arguments,
    workload: &Workload,
    member: &'a Member,
    width: usize,
) -> Result<Log<'a>, Failure> {
    let (plan, on, name) = (&cluster.plan, cluster.target, member.name.as_str());
    let Arguments { since, follow, .. } = *arguments;
    let tag = journal_tag(plan, workload, member).filter(|_| on == On::Hosts);
    let is_journal = tag.is_some() && since.is_some();
    let last = |lines| {
        let line = on
            .target()
            .access(plan, member, Access::Log { lines, follow });
        line.ok_or_else(|| Failure::Usage(format!("{name} keeps no log on {}", on.name())))
    };
    let line = match (since, tag) {
        (None, _) => last(arguments.lines)?,
        (Some(time), Some(tag)) => journal::line(member.host.as_str(), &tag, time, follow),
        (Some(time), None) => {
            let option = match on {
                On::K3s => format!("--since-time={}", time.strftime("%FT%TZ")),
                On::Hosts if matches!(workload.kind, Kind::Scheduled(_)) => {
                    format!("--since=@{}", time.as_second())
                }
                On::Hosts | On::Local => format!("--since={}", time.as_second()),
            };
            format!("{} {option}", last(i32::MAX.unsigned_abs())?)
        }
    };
    Ok(Log {
        member: name,
        prefix: format!("{name:width$} | "),
        command: format!("exec 2>&1\n{line}"),
        is_journal,
        needs_input: false,
    })
}

/// The file to which a member logs requests. The log of a member that is down matters most, so that is no failure here.
fn access_log_of<'a>(
    cluster: &RunningCluster,
    arguments: &Arguments,
    workload: &Workload,
    member: &'a Member,
    width: usize,
) -> Option<Log<'a>> {
    let (plan, name) = (&cluster.plan, member.name.as_str());
    let since = arguments
        .since
        .map(|time| time.strftime("%FT%T").to_string());
    let args = [
        "sh",
        "-c",
        include_str!("logs/access.sh"),
        "sh",
        workload.internal.access_log.as_deref()?,
        &arguments.lines.to_string(),
        &since.unwrap_or_default(),
        if arguments.follow { "follow" } else { "" },
    ]
    .map(Text::literal);
    let exec = Access::Exec {
        argv: &args,
        terminal: false,
    };
    let line = cluster.target.target().access(plan, member, exec)?;
    Some(Log {
        member: name,
        prefix: format!("{name:width$} | "),
        command: format!("exec 2>&1\n{line} || echo '-- its access log cannot be read now --'"),
        is_journal: false,
        needs_input: arguments.follow,
    })
}

/// Prints the logs, member by member.
fn dump(cluster: &RunningCluster, logs: &[Log<'_>]) -> Result<Verdict, Failure> {
    let outputs = parallel_map(logs, |log| cluster.shell(&log.command).output());
    let mut unread = Vec::new();
    for (log, output) in logs.iter().zip(outputs) {
        let output = output?;
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            print(&format!("{}{line}\n", log.prefix))?;
        }
        unread.extend((!output.status.success()).then_some(log.member));
    }
    verdict(cluster, &unread)
}

fn verdict(cluster: &RunningCluster, unread: &[&str]) -> Result<Verdict, Failure> {
    match unread.is_empty() {
        true => Ok(Verdict::Success),
        false => Err(Failure::Machine(format!(
            "cannot read the log of {}: see its lines above{}",
            unread.join(", "),
            cluster.target.other_target_hint()
        ))),
    }
}

/// What a followed log yields.
enum Event {
    Line(String),
    End(io::Result<bool>),
}

/// Prints the lines of all logs as they arrive, and returns whether all could be read.
fn relay_lines(cluster: &RunningCluster, logs: &[Log<'_>], follows: bool) -> Result<bool, Failure> {
    let (sender, events) = mpsc::sync_channel(1024);
    for (at, log) in logs.iter().enumerate() {
        let (mut shell, sender) = (cluster.shell(&log.command), sender.clone());
        shell.stdin(match log.needs_input {
            true => Stdio::piped(),
            false => Stdio::null(),
        });
        let reader = log.is_journal.then(journal::Reader::default);
        // Not scoped: a silent log must not keep the command alive after its reader has left.
        thread::spawn(move || {
            let end = Event::End(stream(shell, reader, at, &sender));
            let _ = sender.send((at, end));
        });
    }
    drop(sender);
    let mut is_success = true;
    for (at, event) in events {
        let Log { member, prefix, .. } = &logs[at];
        match event {
            Event::Line(line) => match writeln!(anstream::stdout(), "{prefix}{line}") {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => break,
                written => written?,
            },
            Event::End(succeeded) if !follows => is_success &= succeeded?,
            Event::End(succeeded) => {
                is_success &= succeeded?;
                eprint(&format!(
                    "{WARNING}warning:{WARNING:#} the log of {member} has ended: it stopped, was replaced or cannot be reached\n"
                ));
            }
        }
    }
    Ok(is_success)
}

/// Sends the lines that a shell prints, and returns whether it succeeded.
fn stream(
    mut shell: Command,
    mut reader: Option<journal::Reader>,
    at: usize,
    sender: &SyncSender<(usize, Event)>,
) -> io::Result<bool> {
    let mut child = shell.stdout(Stdio::piped()).spawn()?;
    let output = child.stdout.take().expect("it is piped");
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy_owned(line);
        let lines = match &mut reader {
            Some(reader) => reader.lines(&line),
            None => vec![line],
        };
        if lines
            .into_iter()
            .any(|line| sender.send((at, Event::Line(line))).is_err())
        {
            break;
        }
    }
    Ok(child.wait()?.success())
}
