//! `logs`: prints the logs of members, each line with the name of its member.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, SyncSender};
use std::thread;

use clap::Args;
use lurus_spec::targets::Access;

use crate::members::{Running, Where, named};
use crate::outcome::{Failure, Verdict};
use crate::remote::each;
use crate::terminal::{WARNING, eprint, print};
use crate::workspace::Workspace;

/// Print the logs of all instances of a component, or of one
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask logs shop web                 the last lines of each instance
  cargo xtask logs shop web edge --follow   and new ones, until Ctrl-C
  cargo xtask logs shop pg-2 --lines 500 --on k3s

Each line begins with the name of its member. The exit code is 1 if a log could not be read.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: Where,
    /// Components or members
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    /// Keep printing new lines, until the members stop
    #[arg(long, short)]
    follow: bool,
    /// How many earlier lines of each member
    #[arg(long, short = 'n', value_name = "COUNT", default_value_t = 50)]
    lines: u32,
}

/// The log of one member.
struct Log<'a> {
    member: &'a str,
    /// What each of its lines begins with.
    prefix: String,
    line: String,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = Running::open(workspace, &arguments.place)?;
    let mut members = Vec::new();
    for name in &arguments.names {
        for (_, member) in named(&cluster.plan, name)? {
            if !members.contains(&member) {
                members.push(member);
            }
        }
    }
    let lengths = members.iter().map(|member| member.name.as_str().len());
    let width = lengths.max().unwrap_or(0);
    let access = Access::Log {
        lines: arguments.lines,
        follow: arguments.follow,
    };
    let logs = members.iter().map(|member| {
        let (name, on) = (member.name.as_str(), cluster.on);
        let Some(line) = on.target().access(&cluster.plan, member, access) else {
            let on = on.name();
            return Err(Failure::Usage(format!("{name} keeps no log on {on}")));
        };
        Ok(Log {
            member: name,
            prefix: format!("{name:width$} | "),
            line: format!("exec 2>&1\n{line}"),
        })
    });
    let logs: Vec<Log<'_>> = logs.collect::<Result<_, Failure>>()?;
    match arguments.follow {
        true => follow(&cluster, &logs),
        false => dump(&cluster, &logs),
    }
}

/// Prints the logs, member by member.
fn dump(cluster: &Running, logs: &[Log<'_>]) -> Result<Verdict, Failure> {
    let outputs = each(logs, |log| cluster.shell(&log.line).output());
    let mut unread = Vec::new();
    for (log, output) in logs.iter().zip(outputs) {
        let output = output?;
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            print(&format!("{}{line}\n", log.prefix))?;
        }
        unread.extend((!output.status.success()).then_some(log.member));
    }
    match unread.is_empty() {
        true => Ok(Verdict::Fine),
        false => Err(Failure::Machine(format!(
            "cannot read the log of {}: see its lines above{}",
            unread.join(", "),
            cluster.other_target()
        ))),
    }
}

/// What a followed log yields.
enum Event {
    Line(String),
    End(io::Result<bool>),
}

/// Prints the lines of all logs as they arrive.
fn follow(cluster: &Running, logs: &[Log<'_>]) -> Result<Verdict, Failure> {
    let (sender, events) = mpsc::sync_channel(1024);
    for (at, log) in logs.iter().enumerate() {
        let (shell, sender) = (cluster.shell(&log.line), sender.clone());
        // Not scoped: a silent log must not keep the command alive after its reader has left.
        thread::spawn(move || {
            let end = Event::End(stream(shell, at, &sender));
            let _ = sender.send((at, end));
        });
    }
    drop(sender);
    let mut is_fine = true;
    for (at, event) in events {
        let Log { member, prefix, .. } = &logs[at];
        match event {
            Event::Line(line) => match writeln!(anstream::stdout(), "{prefix}{line}") {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => break,
                written => written?,
            },
            Event::End(succeeded) => {
                is_fine &= succeeded?;
                eprint(&format!(
                    "{WARNING}warning:{WARNING:#} the log of {member} has ended: it stopped, was replaced or cannot be reached\n"
                ));
            }
        }
    }
    Ok(Verdict::fine_if(is_fine))
}

/// Sends the lines that a shell prints, and returns whether it succeeded.
fn stream(mut shell: Command, at: usize, sender: &SyncSender<(usize, Event)>) -> io::Result<bool> {
    let mut child = shell.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let output = child.stdout.take().expect("it is piped");
    for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line).into_owned();
        if sender.send((at, Event::Line(line))).is_err() {
            break;
        }
    }
    Ok(child.wait()?.success())
}
