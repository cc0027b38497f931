//! `secrets fetch`: copies the secrets that a cluster runs with from its hosts into this clone.
//!
//! All hosts are read and compared before anything is written. Nothing changes on a host, no secret is created, and no value is
//! printed or put on a command line.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Content, Plan, Platform as _, Tls};
use lurus_spec::targets::compose::parse_outputs;
use lurus_spec::targets::hosts::Hosts;

use super::advice::fetch_command;
use super::backup::Backup;
use super::distribute::write_copies;
use super::file::{read, write_private};
use super::guard::{self, unfinished_changes};
use super::hosts::{self, RunQuery, Unreachable};
use super::provided::{self, FOLDER};
use super::scope::{Scope, target_of};
use super::tls::{self, FetchedTls, Store};
use super::{copies, store};
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::remote::parallel_map;
use crate::system::terminal::{SUCCESS, WARNING, eprint, pluralize, print};

/// Something that hosts have, and on which all that have it must agree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Item {
    /// A secret, by the name of its variable.
    Secret(String),
    /// A file of a provided certificate: the names of both.
    Provided(String, String),
    /// The certificates that members trust.
    Ca,
    /// A certificate or key of a member: the names of both.
    Member(String, String),
}

impl Item {
    /// What a file in a host's folder is; `None` if it is not fetched.
    fn from_path(path: &str) -> Option<Self> {
        let is_known = |name: &str, file: &str| {
            name.parse::<Name>().is_ok() && [Content::CHAIN, Content::KEY].contains(&file)
        };
        match path.split('/').collect::<Vec<_>>()[..] {
            [FOLDER, Tls::FOLDER, _, "ca.crt"] => Some(Self::Ca),
            [FOLDER, Tls::FOLDER, name, file] if is_known(name, file) => {
                Some(Self::Member(name.to_owned(), file.to_owned()))
            }
            [FOLDER, name, file] if is_known(name, file) => {
                Some(Self::Provided(name.to_owned(), file.to_owned()))
            }
            _ => None,
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Secret(name) => name.clone(),
            Self::Ca => "the CA certificate".to_owned(),
            Self::Provided(name, file) | Self::Member(name, file) => format!("{file} of {name}"),
        }
    }
}

pub(super) fn fetch(
    workspace: &Workspace,
    compiled: &Compiled,
    unreachable: Unreachable,
    run_query: &RunQuery<'_>,
) -> Result<(), Failure> {
    let cluster = &compiled.name;
    let Some(plan) = compiled.plans.get(Hosts.name()) else {
        return Err(Failure::Usage(format!(
            "{cluster} is not described for hosts: copy its secrets from the machine that has them"
        )));
    };
    if let Some((what, command)) =
        unfinished_changes(workspace, compiled, Scope::Deployed)?.pop_first()
    {
        return Err(Failure::Machine(format!(
            "nothing was fetched, because the rotation of {what} is unfinished in this clone: first run `{command}`"
        )));
    }
    let hosts = hosts::host_names(plan);
    let (mut had, mut unresponsive) = (Vec::new(), BTreeMap::new());
    let answers = parallel_map(&hosts, |host| {
        read_host_items(compiled, plan, host, run_query)
    });
    for (host, answer) in hosts.into_iter().zip(answers) {
        match answer {
            Ok(items) => had.push((host, items)),
            Err(why) => drop(unresponsive.insert(host, why)),
        }
    }
    if !unresponsive.is_empty() && (unreachable == Unreachable::Refused || had.is_empty()) {
        let lines = unresponsive
            .iter()
            .map(|(host, why)| format!("\n  {host}: {why}"));
        let next_step = match had.is_empty() {
            true => String::new(),
            false => format!(
                "\nif they are down, run `{} --ignore-unreachable`",
                fetch_command(cluster)
            ),
        };
        return Err(Failure::Machine(format!(
            "nothing was fetched, because some hosts cannot be read:{}{next_step}",
            lines.collect::<String>()
        )));
    }
    let items = merge_host_items(cluster, had)?;
    ensure_complete(workspace, compiled, &items, unresponsive.into_keys())?;
    if items.is_empty() {
        return Err(Failure::Machine(format!(
            "no host has secrets of {cluster}; if it has never run, `cargo xtask secrets {cluster}` creates them"
        )));
    }
    write(workspace, compiled, plan, &items)
}

/// What a host has, or why that is not known.
fn read_host_items(
    compiled: &Compiled,
    plan: &Plan,
    host: &str,
    run_query: &RunQuery<'_>,
) -> Result<Vec<(Item, String)>, String> {
    // A line that fails without an error is explained by its last output, which must not be a secret.
    let line = Hosts::secret_files_query(plan, host);
    let answer = run_query(&format!(
        "{line} || {{ printf '\\nssh failed\\n'; exit 1; }}"
    ))?;
    let contents = parse_outputs(&answer)
        .remove("contents")
        .and_then(Result::ok);
    let contents = contents.ok_or("its files cannot be read")?;
    let (mut items, wanted) = (Vec::new(), copies::required_copies(compiled));
    for (hex, path) in contents.lines().filter_map(|line| line.split_once(' ')) {
        let text = || decode_hex(hex).ok_or_else(|| format!("its {path} is not UTF-8 text"));
        if let Some(item) = Item::from_path(path) {
            items.push((item, text()?));
        } else if path == ".env" {
            let (found, problems) = store::parse(&text()?);
            if let Some(problem) = problems.first() {
                return Err(format!("in its .env, {problem}"));
            }
            for (variable, line) in store::values(found) {
                let (name, value) = copies::parse_line(&wanted, &variable, &line);
                items.push((Item::Secret(name), value));
            }
        }
    }
    Ok(items)
}

/// The text with these bytes in hexadecimal.
fn decode_hex(hex: &str) -> Option<String> {
    let bytes = (0..hex.len()).step_by(2);
    let bytes = bytes.map(|at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok());
    String::from_utf8(bytes.collect::<Option<_>>()?).ok()
}

/// The union of what hosts have. Fails if they disagree.
fn merge_host_items(
    cluster: &Name,
    had: Vec<(&str, Vec<(Item, String)>)>,
) -> Result<BTreeMap<Item, String>, Failure> {
    let mut all: BTreeMap<Item, BTreeMap<String, BTreeSet<&str>>> = BTreeMap::new();
    for (host, items) in had {
        for (item, text) in items {
            let versions = all.entry(item).or_default();
            versions.entry(text).or_default().insert(host);
        }
    }
    let conflicting = all.iter().filter(|(_, versions)| versions.len() > 1);
    let conflicting = conflicting.map(|(item, versions)| {
        let groups = versions.values();
        let groups = groups.map(|hosts| Vec::from_iter(hosts.iter().copied()).join(", "));
        // Sorted by name, because the order of the values would tell something about them.
        let groups = Vec::from_iter(groups.collect::<BTreeSet<_>>());
        format!(
            "\n  {}: one on {}",
            item.name(),
            groups.join("; another on ")
        )
    });
    let conflicting: String = conflicting.collect();
    if !conflicting.is_empty() {
        return Err(Failure::Machine(format!(
            "nothing was fetched, because the hosts disagree:{conflicting}\na rollout or a rotation may be unfinished: finish it in the clone that began it, where `cargo xtask status {cluster} --on hosts` names it"
        )));
    }
    let all = all.into_iter();
    let all = all.filter_map(|(item, mut versions)| Some((item, versions.pop_first()?.0)));
    Ok(all.collect())
}

/// Fails if only hosts that did not answer have a secret. The next command would invent its value.
fn ensure_complete<'h>(
    workspace: &Workspace,
    compiled: &Compiled,
    items: &BTreeMap<Item, String>,
    unreachable: impl Iterator<Item = &'h str>,
) -> Result<(), Failure> {
    let (own, wanted) = (
        guard::values(workspace, compiled)?,
        copies::required_copies(compiled),
    );
    for host in unreachable {
        let needed = wanted[&format!("{}/{host}", Hosts.name())].secrets();
        let lacked = needed.filter(|name| {
            !own.contains_key(*name) && !items.contains_key(&Item::Secret((*name).clone()))
        });
        let lacked: Vec<&str> = lacked.map(String::as_str).collect();
        if !lacked.is_empty() {
            return Err(Failure::Machine(format!(
                "nothing was fetched, because only {host} has {}: first copy generated/{}/.env from a colleague or a backup; if {host} is lost for good, take it out of the description",
                lacked.join(", "),
                compiled.name
            )));
        }
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {host} was skipped, and so were its members' certificates: fetch again when it answers\n"
        ));
    }
    Ok(())
}

/// Writes everything into the stores of this clone, and from there into its copies for hosts. Those of other targets keep their
/// values, because the cluster may run there with them.
fn write(
    workspace: &Workspace,
    compiled: &Compiled,
    plan: &Plan,
    items: &BTreeMap<Item, String>,
) -> Result<(), Failure> {
    let lock = Lock::exclusive(&workspace.generated)?;
    let folder = workspace.generated.join(compiled.name.as_str());
    fs::create_dir_all(&folder)?;
    if compiled.deployed_name() != compiled.name.as_str() && !folder.join(".env").exists() {
        lock.move_user_files(compiled.deployed_name(), compiled.name.as_str())?;
    }
    let (mut secrets, mut files) = (BTreeMap::new(), BTreeMap::new());
    let mut given = Vec::new();
    for (item, text) in items {
        match item {
            Item::Secret(name) => drop(secrets.insert(name.as_str(), text.as_str())),
            Item::Member(name, file) => drop(files.insert((&**name, &**file), text.as_str())),
            Item::Provided(name, file) => given.push((format!("{FOLDER}/{name}/{file}"), text)),
            Item::Ca => {}
        }
    }
    let backup = Backup::of(&folder);
    let values = write_secrets(workspace, &compiled.name, &folder, &secrets, &backup)?;
    let is_for_hosts = |inside: &str| target_of(inside) == Hosts.name();
    write_copies(compiled, &folder, &values, is_for_hosts, |_| false)?;
    for (path, text) in &given {
        backup.replace(&folder.join(path), text)?;
    }
    let mut message = format!(
        "{SUCCESS}fetched:{SUCCESS:#} {} and {} into {}\n",
        pluralize(secrets.len(), "secret"),
        pluralize(items.len() - secrets.len(), "certificate file"),
        workspace.display_path(&folder)
    );
    if let Some(roots) = items.get(&Item::Ca) {
        let store = Store::of(workspace, &Hosts, plan);
        if !store.adopt(&FetchedTls { roots, files }, &backup)? {
            message += &format!("  {}\n", store.missing_key_advice());
        }
    }
    if let Some(kept) = backup.folder() {
        let kept = workspace.display_path(kept);
        message += &format!("  the files that were replaced are in {kept}\n");
    }
    print(&message)?;
    provided::provide(workspace, compiled, &folder, is_for_hosts)?;
    if tls::has_ca(&folder)? {
        tls::provide_for(workspace, compiled, is_for_hosts)?;
    }
    Ok(())
}

/// Puts the secrets into the store, and returns all of its values.
fn write_secrets(
    workspace: &Workspace,
    cluster: &Name,
    folder: &Utf8Path,
    secrets: &BTreeMap<&str, &str>,
    backup: &Backup,
) -> Result<BTreeMap<String, String>, Failure> {
    let path = folder.join(".env");
    let mut text = read(&path)?.unwrap_or_else(|| store::header(cluster, Scope::Deployed));
    let (found, problems) = store::parse(&text);
    if !problems.is_empty() {
        return Err(Failure::Machine(format!(
            "nothing was fetched, because {} cannot be used:\n  {}",
            workspace.display_path(&path),
            problems.join("\n  ")
        )));
    }
    let mut values = store::values(found);
    let mut replaced = Vec::new();
    for (name, value) in secrets {
        let before = values.insert((*name).to_owned(), (*value).to_owned());
        replaced.extend(before.filter(|before| before != value).map(|_| *name));
        text = store::with_value(&text, name, value);
    }
    if !replaced.is_empty() {
        backup.copy(&path)?;
        eprint(&format!(
            "{WARNING}replaced:{WARNING:#} {} by what the hosts have; if this clone had a newer value, enter it again with `cargo xtask secrets set {cluster} NAME`\n",
            replaced.join(", ")
        ));
    }
    write_private(&path, &text)?;
    Ok(values)
}
