//! `explain`: prints the text of a rule; or the readers of a generated file, the cost of changing it, and the lines of
//! `spec/` that it comes from.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use clap::Args;
use lurus_spec::check::loss::failover_time::explain_failover;
use lurus_spec::component::Cluster;
use lurus_spec::file_tree::{File, TextImpact, TreePath};
use lurus_spec::model::SettingRecord;
use lurus_spec::plan::internal::DerivedValue;
use lurus_spec::plan::{Cost, Member, Plan, Workload};
use lurus_spec::report::nearest;
use serde_json::json;

use crate::changes::key_costs::key_cost;
use crate::repo::description::{self, Warnings, rules};
use crate::repo::workspace::Workspace;
use crate::system::format::{Format, json_lines};
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{HEADING, WIDTH, print, wrap};

/// Explain a rule, the failover times, or where a generated file comes from
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask explain                  list all rules
  cargo xtask explain L0204            what the rule requires, why, and how to fix a violation
  cargo xtask explain failover         how long each store pauses when a host is lost
  cargo xtask explain generated/shop/local/docker-compose.yml:12
                                       which service reads the line, what changing it costs,
                                       and where in spec/ it comes from")]
pub(crate) struct Arguments {
    /// The code of a rule, `failover`, or a generated file with an optional line number
    #[arg(value_name = "CODE | failover | FILE[:LINE]")]
    what: Option<String>,
    /// The format; `json` prints a line for each rule of the list
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(conflicts_with = "what")]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let text = match &arguments.what {
        None => list(workspace, arguments.message_format),
        Some(what) if what == "failover" => failover(workspace)?,
        // A rule's code contains neither character, and every generated file contains at least one of them.
        Some(what) if what.contains(['/', '.']) => explain_file(workspace, what)?,
        Some(code) => explain_rule(workspace, code)?,
    };
    print(&text)?;
    Ok(Verdict::Success)
}

fn list(workspace: &Workspace, format: Format) -> String {
    let rules = rules(workspace).into_iter();
    match format {
        Format::Human => rules
            .map(|rule| format!("{HEADING}{}{HEADING:#}  {}\n", rule.code, rule.ensures))
            .collect(),
        Format::Json => json_lines(rules.map(|rule| {
            json!({
                "code": rule.code,
                "summary": rule.ensures,
                "explanation": rule.explain,
                "source": rule.source,
            })
        })),
    }
}

const NEVER_COUNTED: &str = "No sum counts requests that were under way on the lost host, the edge's checks of instances, DNS, \
    managed services, your own components, or overloaded hosts. The times do not apply on K3S.";

fn failover(workspace: &Workspace) -> Result<String, Failure> {
    description::compiled(workspace, None, Warnings::Hidden)?;
    let mut out = String::new();
    for cluster in description::clusters(workspace, None)? {
        let mut sums = explain_failover(&cluster);
        if sums.is_empty() {
            sums += "no store fails over\n";
        }
        out += &format!("{HEADING}{}{HEADING:#}\n{sums}\n", cluster.name.value);
    }
    Ok(out + &wrap(NEVER_COUNTED, "", WIDTH))
}

fn explain_rule(workspace: &Workspace, code: &str) -> Result<String, Failure> {
    let rules = rules(workspace);
    let mut known = rules.iter();
    let Some(rule) = known.find(|rule| rule.code.eq_ignore_ascii_case(code)) else {
        let near = nearest(code, rules.iter().map(|rule| rule.code));
        let hint = near.map_or_default(|near| format!("did you mean {near}? "));
        return Err(Failure::Usage(format!(
            "there is no rule `{code}`; {hint}`cargo xtask explain` lists every rule"
        )));
    };
    Ok(format!(
        "{HEADING}{}{HEADING:#}\n{}\n{}\n{HEADING}source{HEADING:#}\n{}",
        rule.code,
        wrap(rule.ensures, "", WIDTH),
        wrap(rule.explain, "", WIDTH),
        wrap(rule.source, "", WIDTH)
    ))
}

/// A place in a generated file.
struct FileLocation {
    path: TreePath,
    line: Option<usize>,
}

fn explain_file(workspace: &Workspace, what: &str) -> Result<String, Failure> {
    let place = resolve_path(workspace, what)?;
    let mut parts = place.path.as_str().split('/');
    let cluster = parts.next().unwrap_or_default();
    let target = parts.next().unwrap_or_default();
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden)?;
    let [compiled] = description.compiled.as_slice() else {
        return Err(Failure::Refused);
    };
    let Some(file) = compiled.tree.get(&place.path) else {
        let paths = compiled.tree.iter().map(|(path, _)| path.as_str());
        let near = nearest(place.path.as_str(), paths);
        let hint = near.map_or_default(|near| format!("; did you mean {near}?"));
        let path = &place.path;
        return Err(Failure::Usage(format!("`gen` writes no file {path}{hint}")));
    };
    let clusters = description::clusters(workspace, Some(cluster))?;
    let mut line = None;
    let mut title = place.path.to_string();
    if let Some(number) = place.line {
        line = file.text.lines().nth(number - 1);
        if line.is_none() {
            let all = file.text.lines().count();
            return Err(Failure::Usage(format!(
                "{title} has {all} lines, so there is no line {number}"
            )));
        }
        title += &format!(":{number}");
    }
    let mut out = format!("{HEADING}{title}{HEADING:#}\n");
    if let Some(line) = line {
        out += &format!("  | {}\n", line.trim_end());
    }
    match compiled.plans.get(target) {
        None => out += "this file is for people; no workload reads it\n",
        Some(plan) => {
            for cluster in &clusters {
                out += &readers(cluster, plan, file, &place, line);
            }
        }
    }
    Ok(out)
}

/// The path in the tree. It may be typed relative to the current folder, to the root of the workspace or to the generated
/// directory.
fn resolve_path(workspace: &Workspace, what: &str) -> Result<FileLocation, Failure> {
    let (path, line) = match what.rsplit_once(':') {
        Some((path, line)) => match line.parse() {
            Ok(line) if line > 0 => (path, Some(line)),
            Ok(_) | Err(_) => {
                return Err(Failure::Usage(format!(
                    "`{line}` in `{what}` is not a line number: lines are counted from 1"
                )));
            }
        },
        None => (what, None),
    };
    let path = Utf8Path::new(path);
    let from_here = camino::absolute_utf8(path).unwrap_or_default();
    let from_root = workspace.root.join(path);
    let mut absolute = [&from_here, &from_root].into_iter();
    let inside = absolute.find_map(|path| path.strip_prefix(&workspace.generated).ok());
    match TreePath::new(inside.unwrap_or(path).as_str()) {
        Ok(path) => Ok(FileLocation { path, line }),
        Err(_) => Err(Failure::Usage(format!(
            "`{what}` is not a file that `gen` writes: give one below {}, or the code of a rule",
            workspace.display_path(&workspace.generated)
        ))),
    }
}

/// The readers of the file or the line, the cost of changing it, and the settings that it comes from.
fn readers(
    cluster: &Cluster,
    plan: &Plan,
    file: &File,
    place: &FileLocation,
    line: Option<&str>,
) -> String {
    let service = place
        .line
        .and_then(|number| service_at(&file.text, number))
        .filter(|name| file.impact.workloads.contains(*name));
    let members: Vec<(&Workload, &Member)> = file
        .impact
        .workloads
        .iter()
        .filter(|name| service.is_none_or(|service| service == name.as_str()))
        .filter_map(|name| plan.member(&name.parse().ok()?))
        .collect();
    if members.is_empty() {
        return format!(
            "no workload reads it; changing it costs {}\n",
            file.impact.cost
        );
    }
    let key = place.line.and_then(|number| key_at(&file.text, number));
    let key = key.as_deref();
    let key_specific_cost = key.and_then(|key| key_cost(key, &file.impact.keys));
    let cost = key_specific_cost.unwrap_or(&file.impact.cost);
    let mut out = format!("changing it costs: {cost}\n");
    let within = key.and_then(|key| text_at(key, &file.impact.embedded_files));
    if let Some((name, more)) = within.filter(|(_, more)| *more > cost) {
        out += &format!("  in addition, for {name}, its component requires: {more}\n");
    }
    if place.line.is_none() && !file.impact.keys.is_empty() {
        out += &format!(
            "  some of its keys have other costs: add a line number, for example {}:20\n",
            place.path
        );
    }
    out += "read by:\n";
    for (workload, member) in &members {
        out += &format!(
            "  {} on {}, {}\n",
            member.name, member.host, workload.summary
        );
    }
    let names: BTreeSet<_> = members.iter().map(|(workload, _)| &workload.name).collect();
    for workload in names.into_iter().filter_map(|name| plan.workload(name)) {
        out += &derivation(
            &workload.internal.derived_values,
            line.unwrap_or(&file.text),
        );
    }
    let components = members.iter().map(|(workload, _)| &workload.component);
    for name in components.collect::<BTreeSet<_>>() {
        let mut described = cluster.components.iter();
        if let Some(component) = described.find(|one| &one.meta().name.value == name) {
            out += &format!(
                "comes from component {name} ({}), {}\n",
                component.kind(),
                component.meta().name.origin
            );
        }
        out += &settings(plan.settings.get(name).map_or(&[], Vec::as_slice), line);
    }
    out
}

/// How the derived values in a text come about, and those from which they follow.
fn derivation(all: &[DerivedValue], text: &str) -> String {
    let is_set = |key: &str| {
        let mut rests = text
            .lines()
            .filter_map(|line| line.trim_start().strip_prefix(key));
        rests.any(|rest| rest.starts_with([' ', ':', '=']))
    };
    let set: Vec<&DerivedValue> = all.iter().filter(|derived| is_set(derived.key)).collect();
    let is_source = |other: &&DerivedValue| {
        !is_set(other.key) && set.iter().any(|derived| derived.from.contains(&other.key))
    };
    let visible = set.iter().copied().chain(all.iter().filter(is_source));
    let lines: String = visible
        .map(|derived| format!("  {} = {}: {}\n", derived.key, derived.value, derived.why))
        .collect();
    match lines.is_empty() {
        true => lines,
        false => format!("derived:\n{lines}"),
    }
}

/// The settings whose option or value appears in the line; all settings if none does.
fn settings(settings: &[SettingRecord], line: Option<&str>) -> String {
    let is_named = |setting: &&SettingRecord| line.is_some_and(|line| names(line, setting));
    let mut visible: Vec<&SettingRecord> = settings.iter().filter(is_named).collect();
    if visible.is_empty() {
        visible = settings.iter().collect();
    }
    let lines = visible.iter().map(|setting| {
        let (option, value) = (&setting.option, &setting.value);
        format!("  {option} = {value}, {}\n", setting.origin)
    });
    lines.collect()
}

fn names(line: &str, setting: &SettingRecord) -> bool {
    let mut words = line.split(|c: char| !(c.is_ascii_alphanumeric() || "_-.".contains(c)));
    words.any(|word| !word.is_empty() && (word == setting.option || word == setting.value))
}

/// The service of a compose file to which a line (counted from 1) belongs.
fn service_at(text: &str, line: usize) -> Option<&str> {
    let lines: Vec<&str> = text.lines().take(line).collect();
    let section = lines
        .iter()
        .rposition(|line| line.starts_with(|c: char| c.is_ascii_alphabetic()))?;
    if lines[section] != "services:" {
        return None;
    }
    lines[section..].iter().rev().find_map(|line| {
        let name = line.strip_circumfix("  ", ':')?;
        (!name.starts_with(' ')).then(|| name.trim_matches('"'))
    })
}

/// The path of the YAML key in a line (counted from 1), with the maps that contain it. For an item of a list, the path of
/// the list.
fn key_at(text: &str, line: usize) -> Option<String> {
    let lines: Vec<&str> = text.lines().take(line).collect();
    let mut inside = usize::MAX;
    let mut keys = Vec::new();
    for line in lines.into_iter().rev() {
        let entry = line.trim_start();
        let indent = line.len() - entry.len();
        let key = entry.split_once(':').map(|(key, _)| key.trim_matches('"'));
        let Some(key) = key.filter(|_| indent < inside && !entry.starts_with(['#', '-'])) else {
            continue;
        };
        keys.push(key);
        inside = indent;
    }
    keys.reverse();
    (!keys.is_empty()).then(|| keys.join("."))
}

/// The file that is embedded as the value of a key of `data`, and the cost of changing this key of it.
fn text_at<'k>(key: &str, texts: &'k BTreeMap<String, TextImpact>) -> Option<(&'k str, &'k Cost)> {
    let inside = key.strip_prefix("data.")?;
    texts.iter().find_map(|(name, text)| {
        let rest = inside.strip_prefix(name.as_str())?;
        let specific_cost = match rest.strip_prefix('.') {
            Some(rest) => key_cost(rest, &text.keys),
            None if rest.is_empty() => None,
            None => return None,
        };
        Some((text.name.as_str(), specific_cost.unwrap_or(&text.cost)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_in_another_one_keeps_its_costs() {
        let text = TextImpact {
            name: "a.yml".to_owned(),
            cost: Cost::Restart,
            keys: [("store.ttl".to_owned(), Cost::Procedure("tell it".into()))].into(),
        };
        let texts = [("a-1.x.a.yml".to_owned(), text)].into();
        let check = |key: &str, expected: Option<&str>| {
            let said = text_at(key, &texts).map(|(name, cost)| format!("{name}: {cost}"));
            assert_eq!(said.as_deref(), expected, "{key}");
        };
        let procedure = "a.yml: procedure: tell it";
        check("data.a-1.x.a.yml.store.ttl", Some(procedure));
        check("data.a-1.x.a.yml.store", Some("a.yml: restart"));
        check("data.a-1.x.a.yml", Some("a.yml: restart"));
        check("data.a-1.x.a.ymls", None);
        check("spec.a-1.x.a.yml", None);
    }

    #[test]
    fn a_key_is_known_by_the_maps_that_it_is_in() {
        let text = "# header: x\na:\n  b:\n    c: 1\n  d:\n    - \"x: y\"\n    - z\ne: 2\n";
        let keys = (1..=8).map(|line| key_at(text, line));
        let keys: Vec<String> = keys.map(Option::unwrap_or_default).collect();
        assert_eq!(keys, ["", "a", "a.b", "a.b.c", "a.d", "a.d", "a.d", "e"]);
    }

    #[test]
    fn a_derived_value_is_traced_to_its_host() {
        let plan = &crate::fixture::template::TEMPLATE.compiled[0].plans["hosts"];
        let all = &plan
            .workload(&"pg".parse().unwrap())
            .unwrap()
            .internal
            .derived_values;
        assert_eq!(
            derivation(all, "    max_wal_size: \"8192MB\""),
            "derived:\n  max_wal_size = 8192MB: 1/5 of the disk, from 256MiB to 32GiB\n  \
             disk = 40GiB: 50% above 20GiB of the 100GiB of node-1, the host with the smallest disk\n"
        );
        assert_eq!(derivation(all, "    max_wal_senders: 10"), "");
    }

    const COMPOSE: &str = "# header\nname: x\nservices:\n  a-1:\n    image: y\n    labels:\n      k: v\n  b-1:\n    image: z\nvolumes:\n  a-1-data: {}\n";

    #[test]
    fn a_line_belongs_to_the_service_above_it() {
        let services = [2, 3, 4, 7, 8, 9, 11].map(|line| service_at(COMPOSE, line));
        let services = services.map(Option::unwrap_or_default);
        assert_eq!(services, ["", "", "a-1", "a-1", "b-1", "b-1", ""]);
    }
}
