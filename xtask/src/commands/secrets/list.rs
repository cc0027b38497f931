//! `secrets list`: the secrets of a cluster, without their values.

use clap::Args;
use serde_json::json;

use crate::repo::workspace::Workspace;
use crate::secrets::list::{ListedSecret, State, list};
use crate::secrets::{Scope, compile_cluster};
use crate::system::format::{Format, json_lines};
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{align_columns, eprint, print};

/// List a cluster's passwords, keys and tokens, without their values
#[derive(Args)]
#[command(
    override_usage = "cargo xtask secrets list [OPTIONS] <CLUSTER>",
    after_help = "\
Examples:
  cargo xtask secrets list shop
  cargo xtask secrets list shop --on local

Each secret is `set`, `missing` or `rotating` in this clone, or in its sealed secrets, which need a
reader's key. No host is asked, and nothing is changed."
)]
pub(super) struct Arguments {
    /// The cluster's name
    pub(super) cluster: Option<String>,
    /// The target; hosts and k3s share their secrets
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Hosts)]
    on: On,
    /// The format; `json` prints a line for each secret
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
}

pub(super) fn run(
    workspace: &Workspace,
    cluster: &str,
    arguments: &Arguments,
) -> Result<Verdict, Failure> {
    let on = arguments.on.name();
    for compiled in &compile_cluster(workspace, cluster)?.compiled {
        if !compiled.plans.contains_key(on) {
            return Err(Failure::Usage(format!(
                "{cluster} is not described for {on}: name its target with `--on`"
            )));
        }
        let secrets = list(workspace, compiled, Scope::of(on))?;
        let rows = secrets.iter().map(cells);
        print(&match arguments.message_format {
            Format::Human => {
                let rows: String = rows.map(|row| row.join("\t") + "\n").collect();
                align_columns(&format!("NAME\tSTATE\tSOURCE\tOWNER\tPURPOSE\n{rows}"))
            }
            Format::Json => json_lines(rows.map(|[name, state, source, owner, purpose]| {
                json!({"name": name, "state": state, "source": source, "owner": owner, "purpose": purpose})
            })),
        })?;
        if secrets.iter().any(|one| one.state == State::Missing) {
            eprint(&format!(
                "`cargo xtask secrets {cluster} --on {on}` creates the missing ones, or says where to get them\n"
            ));
        }
    }
    Ok(Verdict::Success)
}

fn cells(listed: &ListedSecret<'_>) -> [String; 5] {
    let state = match listed.state {
        State::Set => "set",
        State::Missing => "missing",
        State::Rotating => "rotating",
    };
    let source = match listed.secret.given {
        Some(_) => "third-party",
        None => "generated",
    };
    let purpose = listed.secret.purpose.to_string();
    let purpose = Vec::from_iter(purpose.split_whitespace()).join(" ");
    let (name, owner) = (listed.variable.as_str(), listed.secret.owner.as_str());
    [name, state, source, owner, purpose.as_str()].map(str::to_owned)
}
