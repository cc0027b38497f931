//! `run`: any procedure that a component declares, such as those of a team's own components.

use clap::Args;
use lurus_spec::plan::Plan;
use serde_json::json;

use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::operations::procedure::{Approval, Request, Run};
use crate::repo::workspace::Workspace;
use crate::system::format::{Format, json_lines};
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::print;

/// Run a procedure from a component's runbook
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask run shop                 list the procedures, with their parameters
  cargo xtask run shop rebuild pg-2    copy the primary's data to this replica again")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// The procedure [default: list them]
    procedure: Option<String>,
    /// Its component or member [default: the only one that has it]
    component: Option<String>,
    /// The value of a parameter. May be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, requires = "procedure")]
    set: Vec<(String, String)>,
    /// Go on if a step fails that is only a precaution
    #[arg(long)]
    anyway: bool,
    /// The format; `json` prints a line for each procedure of the list
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(conflicts_with = "procedure")]
    message_format: Format,
    #[command(flatten)]
    approval: Approval,
}

fn assignment(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let Some(verb) = &arguments.procedure else {
        print(&list(&cluster.plan, arguments.message_format))?;
        return Ok(Verdict::Success);
    };
    let mut request = Request::new("run", verb, &cluster, arguments.component.as_deref());
    for (name, value) in &arguments.set {
        request = request.option(name, Some(value));
    }
    Run::new(workspace, &cluster, &request)?
        .execute(&arguments.approval.with_anyway(arguments.anyway))
}

fn list(plan: &Plan, format: Format) -> String {
    let procedures = plan
        .automations()
        .filter_map(|(component, own)| Some((component, own, own.usage(plan.folder.as_str())?)));
    match format {
        Format::Human => procedures.map(|(.., usage)| usage + "\n").collect(),
        Format::Json => json_lines(procedures.map(|(component, own, usage)| {
            json!({
                "procedure": own.verb,
                "component": component.as_str(),
                "subject": own.subject,
                "usage": usage,
            })
        })),
    }
}
