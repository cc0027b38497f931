//! Checks that names are unique and valid, and that setters accept what they were given.

use std::collections::BTreeSet;

use crate::check::group_by_shared_key;
use crate::component::{Check, Rule, View, label_origins, name_of};
use crate::literal::Name;
use crate::model::{Prefix, Refused, Setting};
use crate::report::{Origin, Report};

/// The longest name of a cluster or a component, in characters. With the longest suffix that components add, and a volume's
/// name or a number after that, it still fits into a label of 63 characters.
const STEM_MAX: usize = 40;
/// The longest name of a group, in characters. A set of pods cannot have a longer name, because a hash is added.
const GROUP_MAX: usize = 52;
/// The longest prefix, in characters. Together with the longest name of a cluster and its suffixes, it still fits into a
/// label of 63 characters.
const PREFIX_MAX: usize = 16;
/// Names that other software uses on a host or in Kubernetes. A cluster without a prefix cannot have one of them.
const RESERVED_NAMES: [&str; 9] = [
    "default",
    "docker",
    "filter",
    "firewalld",
    "k3s",
    "mangle",
    "nat",
    "raw",
    "security",
];

pub(super) const NAMES_RULE: Rule = Rule {
    code: "L0101",
    ensures: "Ensure every name is unique, and all names that are derived from it are valid.",
    explain: r"A component is identified by its name: its members, volumes, secrets, scopes and files are named after it.
Two things with one name would write to the same volume or listen on the same address, and the second would silently
replace the first.

Members are named `<component>-<n>`, volumes `<member>-<volume>`, and secrets `<component>-<what>`. Each name must be an
RFC 1123 label of at most 63 characters (52 for a StatefulSet, because Kubernetes appends eleven). A secret is also an
environment variable, which cannot begin with a digit. So the names of clusters and components begin with a letter and
have at most 40 characters. The text that `.prefix(…)` puts before a cluster's name has at most 16 characters. A cluster
without a prefix cannot have a name that other software uses: `default`, `filter`, `docker`.

Give one of the two another name, or a shorter one. Renaming a component that is already running creates a new, empty
one, because its volumes are named after it.",
    source: "RFC 1123 section 2.1; Kubernetes, object names and StatefulSet's controller-revision-hash",
    check: Check::Described(check_names),
};

pub(super) const REJECTED_VALUE_RULE: Rule = Rule {
    code: "L0102",
    ensures: "Ensure every setter accepts the value that it was given.",
    explain: r#"A setter such as `.memory("2GiB")` also accepts text, because a description may compute it. If the text is
not valid for the type, nothing is set: without this finding, the default would be used silently. The finding says what
the type expects.

Literals are checked at compile time, with the place underlined: `.memory(size!("2GiB"))`."#,
    source: "the grammar of each type, in its documentation",
    check: Check::Described(check_rejected_values),
};

pub(super) const REPEATED_SETTER_RULE: Rule = Rule {
    code: "L0118",
    ensures: "Ensure a second call of a setter drops no work, destination or login.",
    explain: r#"A service has one migration, and backups have one off-site copy. A second `.migrate(…)` or `.offsite(…)` reads as if both
counted, so it is an error. The same holds for schedules, logins, and the component that another one serves or reports to.
If a shared function makes the first call, pass it the value as a parameter.

Plain values, such as sizes, times, ports, hosts, the command and the checks, can be overridden: the last call wins."#,
    source: "the options of each component, in its reference",
    check: Check::Described(check_repeated_setters),
};

fn check_names(view: &View<'_>, report: &mut Report) {
    if has_valid_name(&view.cluster.refused) {
        check_stem(report, "the cluster name", &view.cluster.name);
    }
    if let Some(formerly) = &view.cluster.former_name {
        check_stem(report, "the former cluster name", formerly);
    }
    check_prefix(view, report);
    // Names that are written in a file are checked when it is read.
    let hosts = view.cluster.inventory.hosts().iter();
    let hosts = hosts.map(|host| (host.name.as_str(), &host.origin));
    check_unique(report, "host", hosts);
    let networks = view.cluster.inventory.networks().iter();
    let networks = networks.map(|network| (network.name.as_str(), &network.origin));
    check_unique(report, "network", networks);

    // A component whose name was refused is called `unnamed` for now. `L0102` reports the refused name.
    let named = || {
        let metas = view.declared.iter().map(|(component, _)| component.meta());
        let named = metas.filter(|meta| has_valid_name(&meta.refused));
        named.map(|meta| &meta.name)
    };
    let components = named().map(|name| (name.value.as_str(), &name.origin));
    let twice = check_unique(report, "component", components);
    let mut valid_names: BTreeSet<&Name> = BTreeSet::new();
    for name in named() {
        let is_bad = check_stem(report, "the component name", name);
        if !is_bad && !twice.contains(name.value.as_str()) {
            valid_names.insert(&name.value);
        }
    }

    // The parts of a component with a wrong name would only repeat the finding.
    let groups = view.groups();
    let groups = groups.filter(|(component, _)| valid_names.contains(name_of(*component)));
    let mut parts: Vec<((&str, &Name), &Setting<Name>)> = Vec::new();
    for (component, group) in groups {
        let owner = &component.meta().name;
        let (name, length) = (&group.name, group.name.as_str().len());
        if length > GROUP_MAX {
            let title = format!("the group name `{name}` is too long, with {length} characters");
            let max = format!("at most {GROUP_MAX} are allowed");
            report.push(
                NAMES_RULE
                    .error(title)
                    .primary(owner.origin.clone(), max)
                    .help("give the component a shorter name"),
            );
        }
        parts.push((("group", name), owner));
        let members = group.members.iter();
        parts.extend(members.map(|member| (("member", &member.name), owner)));
    }
    // The parts of two components may conflict many times; only the first conflict is reported.
    let mut reported: BTreeSet<Vec<&Name>> = BTreeSet::new();
    for ((what, name), owners) in group_by_shared_key(parts) {
        if !reported.insert(owners.iter().map(|owner| &owner.value).collect()) {
            continue;
        }
        let finding = NAMES_RULE.error(format!("{} {what}s have the name `{name}`", owners.len()));
        let mut seen: BTreeSet<&Name> = BTreeSet::new();
        let distinct = owners.iter().filter(|owner| seen.insert(&owner.value));
        let places = distinct.map(|owner| {
            let text = format!("`{}` has a {what} with this name", owner.value);
            (&owner.origin, text)
        });
        report.push(label_origins(finding, places).help("give one of the components another name"));
    }
}

/// Whether the name that a constructor was given is valid.
fn has_valid_name(refused: &[Refused]) -> bool {
    refused.iter().all(|refused| refused.option != "new")
}

/// Reports names that several things of one kind have, and returns them.
fn check_unique<'v>(
    report: &mut Report,
    what: &str,
    named: impl Iterator<Item = (&'v str, &'v Origin)>,
) -> BTreeSet<&'v str> {
    let twice = group_by_shared_key(named);
    for (name, origins) in &twice {
        let title = format!("{what} `{name}` is described {} times", origins.len());
        let mut finding = NAMES_RULE.error(title);
        for (index, origin) in origins.iter().enumerate() {
            let text = match index {
                0 => "described here",
                _ => "and described here",
            };
            finding = finding.primary((*origin).clone(), text);
        }
        report.push(finding.help("give each one its own name"));
    }
    twice.into_keys().collect()
}

/// Checks the prefix of the cluster's name, or the name itself if it has no prefix.
fn check_prefix(view: &View<'_>, report: &mut Report) {
    let cluster = &view.cluster.known_as().value;
    let Some(Setting { value, origin }) = &view.cluster.prefix else {
        return;
    };
    let name = cluster.as_str();
    let (title, why, help) = match value {
        Prefix::Custom(word) if word.as_str().len() > PREFIX_MAX || starts_with_digit(word) => (
            format!("the prefix `{word}` is too long or begins with a digit"),
            "namespaces, labels and variables begin with it",
            format!("write at most {PREFIX_MAX} characters, the first of them a letter"),
        ),
        Prefix::Nothing if RESERVED_NAMES.contains(&name) || name.starts_with("kube-") => (
            format!("cluster `{cluster}` needs a prefix, because other software uses its name"),
            "a namespace, an nftables table or a Compose project already has this name",
            "give the cluster another name, or a prefix: `.prefix(\"acme\")`".to_owned(),
        ),
        Prefix::Lurus | Prefix::Custom(_) | Prefix::Nothing => return,
    };
    report.push(
        NAMES_RULE
            .error(title)
            .primary(origin.clone(), why)
            .help(help),
    );
}

/// Reports the name of a cluster or a component if names that are derived from it would be invalid.
fn check_stem(report: &mut Report, what: &str, name: &Setting<Name>) -> bool {
    let text = name.value.as_str();
    let length = text.len();
    let why = if starts_with_digit(&name.value) {
        "begins with a digit, but the environment variables of its secrets cannot".to_owned()
    } else if length > STEM_MAX {
        format!("has {length} characters, and at most {STEM_MAX} are allowed")
    } else {
        return false;
    };
    report.push(
        NAMES_RULE.error(format!("{what} `{text}` is not allowed"))
            .primary(name.origin.clone(), why)
            .note("members, volumes and secrets are named after it, and their names have at most 63 characters")
            .help(format!("write a name of at most {STEM_MAX} characters that begins with a letter")),
    );
    true
}

fn starts_with_digit(name: &Name) -> bool {
    name.as_str().starts_with(|c: char| c.is_ascii_digit())
}

fn all_refused<'v>(view: &'v View<'_>) -> impl Iterator<Item = &'v Refused> {
    let components = view.declared.iter();
    let component_refusals = components.flat_map(|(component, _)| component.refused());
    view.cluster.refused.iter().chain(component_refusals)
}

fn check_repeated_setters(view: &View<'_>, report: &mut Report) {
    for second in all_refused(view) {
        report.extend(second.replaces.as_ref().map(|first| {
            REPEATED_SETTER_RULE
                .error(format!(
                    "`.{}(…)` is set twice, and only one value can count",
                    second.option
                ))
                .primary(second.origin.clone(), "replaces the other one")
                .secondary(first.clone(), "would have no effect")
                .help(second.why.clone())
        }));
    }
}

fn check_rejected_values(view: &View<'_>, report: &mut Report) {
    for refused in all_refused(view).filter(|refused| refused.replaces.is_none()) {
        let (option, text) = (refused.option, refused.text.escape_debug());
        let (what, why) = match may_be_secret(refused) {
            true => ("this text".to_owned(), redacted_reason(refused)),
            false => (format!("`{text}`"), refused.why.clone()),
        };
        let finding = REJECTED_VALUE_RULE.error(format!("`{option}` does not accept {what}"));
        let finding = finding.primary(refused.origin.clone(), why);
        // Beside the name of a variable stands its value.
        report.push(match option == "env" || may_be_secret(refused) {
            true => finding.redacted(),
            false => finding,
        });
    }
}

/// The longest text that a finding repeats, in bytes. No name or number is longer, but a key or a whole file is.
const MAX_QUOTED_BYTES: usize = 100;

/// Whether a refused text may be a password or a key, which a finding would put into the log of a build.
fn may_be_secret(Refused { option, text, .. }: &Refused) -> bool {
    // `user:password@host`, but not `image:tag@sha256:…`.
    let has_login = text.rsplit_once('@').is_some_and(|(login, rest)| {
        let login = login.split_once("://").map_or(login, |(_, rest)| rest);
        login.contains(':') && !rest.starts_with("sha256:")
    });
    // Somebody may give the value in place of the name.
    let is_key = *option == "key" && !text.contains(' ');
    let is_value = (option.ends_with("secret") || is_key) && {
        let has = |is: fn(&char) -> bool| text.chars().any(|c| is(&c));
        let is_mixed = has(char::is_ascii_lowercase) && has(char::is_ascii_uppercase);
        let is_name = |c: char| c.is_alphanumeric() || " _-.".contains(c);
        is_mixed && has(char::is_ascii_digit) || !text.chars().all(is_name)
    };
    has_login || is_value || text.len() > MAX_QUOTED_BYTES
}

/// Why a text was refused, without the text and the parts of it that the reason quotes.
fn redacted_reason(Refused { text, why, .. }: &Refused) -> String {
    let text = text.escape_debug().to_string();
    let why = why.replace(&format!("`{text}`"), "this text");
    let parts = why.split('`').enumerate().map(|(index, part)| {
        let is_quoted = index % 2 == 1;
        match is_quoted && part.chars().count() > 1 && text.contains(part) {
            true => "a part of it".to_owned(),
            false if is_quoted => format!("`{part}`"),
            false => part.to_owned(),
        }
    });
    parts.collect()
}
