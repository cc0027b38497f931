//! `options`: prints the manual of the built-in components, and of the components that the description adds.

mod prelude;

use clap::{Args, ValueEnum};
use lurus_spec::component::Cluster;
use lurus_spec::localization::Language;
use lurus_spec::model::{CallDoc, Encryption, Key, Loss, Manual, OptionDoc, Recovery, ValueDoc};
use lurus_spec::product::{BUILT_IN, BuiltIn};
use lurus_spec::report::nearest;
use lurus_spec::targets::TARGETS;
use serde_json::{Value, json};

use crate::changes::cost;
use crate::repo::workspace::Workspace;
use crate::system::format::{Format, json_lines};
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{HEADING, SUCCESS, WIDTH, print, wrap};

/// Show the options of components as they are typed, with the default and the cost of a change
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask options                                 list the components
  cargo xtask options redis-cluster                   show the options of one component
  cargo xtask options cluster                         show the options of the cluster itself
  cargo xtask options values                          show what variables, files and commands can hold
  cargo xtask options --format markdown > OPTIONS.md  write all options to a document")]
pub(crate) struct Arguments {
    /// The kind or the type of a component, `cluster` or `values`
    component: Option<String>,
    /// The format of the manual
    #[arg(long, value_enum, default_value_t = Layout::Text)]
    format: Layout,
    /// The format; `json` prints a line for each component of the list, with its options
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(conflicts_with_all = ["component", "format"])]
    message_format: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Layout {
    /// For a terminal
    Text,
    /// For a document
    Markdown,
}

/// A part of the manual that is about no component.
struct Topic {
    /// The word for it, in place of a kind of component.
    word: &'static str,
    doc: &'static str,
    tables: &'static [&'static ValueDoc],
}

const TOPICS: [Topic; 2] = [
    Topic {
        word: "cluster",
        doc: "The cluster itself, the failures that it has to survive, and its recovery objectives (RPO and RTO).",
        tables: &[
            &Cluster::MANUAL,
            &Key::MANUAL,
            &Loss::MANUAL,
            &Recovery::MANUAL,
            &Encryption::MANUAL,
            &Language::MANUAL,
        ],
    },
    Topic {
        word: "values",
        doc: prelude::ABOUT,
        tables: &prelude::TABLES,
    },
];

impl Topic {
    /// Whether a word asks for it: its own, or the name of one of its types.
    fn matches_word(&self, word: &str) -> bool {
        let mut types = self.tables.iter().map(|table| table.name);
        self.word == word || types.any(|name| name.eq_ignore_ascii_case(word))
    }

    fn page(&self) -> String {
        let (word, doc) = (self.word, wrap(self.doc, "  ", WIDTH));
        format!("{HEADING}{word}{HEADING:#}\n{doc}") + &values(self.tables.iter().copied())
    }

    fn chapter(&self) -> String {
        let Self { word, doc, .. } = self;
        format!("## {word}\n\n{doc}\n") + &tables(word, self.tables.iter().copied())
    }
}

/// What precedes the methods of a reference.
const REFERENCE_INTRO: &str = "`cluster.add(…)` returns a reference with the following methods. Pass their results to other components, as in `.env(\"NAME\", value)`. `+` joins values and text, `.optional()` marks a value whose endpoint may be down, and `secret!(\"name\")` is a secret of the cluster. `cargo xtask options values` has more.";

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let manuals = manuals(workspace);
    if arguments.message_format == Format::Json {
        print(&json_lines(manuals.iter().map(to_json)))?;
        return Ok(Verdict::Success);
    }
    let kind = arguments.component.as_deref();
    let topic = kind
        .filter(|kind| find(&manuals, kind).is_err())
        .and_then(|word| TOPICS.iter().find(|topic| topic.matches_word(word)));
    if let Some(topic) = topic {
        print(&match arguments.format {
            Layout::Text => topic.page(),
            Layout::Markdown => topic.chapter(),
        })?;
        return Ok(Verdict::Success);
    }
    let chosen = kind.map(|kind| find(&manuals, kind)).transpose()?;
    let text = match (arguments.format, chosen) {
        (Layout::Text, None) => list(&manuals),
        (Layout::Text, Some(manual)) => page(manual),
        (Layout::Markdown, None) => {
            let shared = Shared::from_manuals(&manuals);
            let topics = TOPICS.iter().map(Topic::chapter).chain([shared.chapter()]);
            let chapters = manuals.iter().map(|manual| chapter(manual, &shared));
            Vec::from_iter(topics.chain(chapters)).join("\n")
        }
        (Layout::Markdown, Some(manual)) => chapter(manual, &Shared::default()),
    };
    print(&text)?;
    Ok(Verdict::Success)
}

/// The built-in kinds, then the kinds that only the clusters of `spec/` have.
fn manuals(workspace: &Workspace) -> Vec<Manual> {
    let mut manuals: Vec<Manual> = BUILT_IN.iter().map(|built_in| built_in.manual).collect();
    for cluster in (workspace.spec.clusters)() {
        for component in &cluster.components {
            let manual = component.manual();
            if manuals.iter().all(|known| known.kind != manual.kind) {
                manuals.push(manual);
            }
        }
    }
    manuals
}

fn find<'a>(manuals: &'a [Manual], kind: &str) -> Result<&'a Manual, Failure> {
    let known = manuals.iter().map(|manual| manual.kind);
    let known: Vec<&str> = TOPICS.iter().map(|topic| topic.word).chain(known).collect();
    let mut manuals = manuals.iter();
    let is_named = |manual: &&Manual| manual.kind == kind || manual.ty.eq_ignore_ascii_case(kind);
    manuals.find(is_named).ok_or_else(|| {
        let near = nearest(kind, known.iter().copied());
        let hint = near.map_or_default(|near| format!("did you mean `{near}`? "));
        Failure::Usage(format!(
            "there is no component `{kind}`; {hint}the components are: {}",
            known.join(", ")
        ))
    })
}

fn list(manuals: &[Manual]) -> String {
    let mut out = String::new();
    let manuals = manuals.iter().map(|manual| (manual.kind, manual.doc));
    let topics = TOPICS.iter().map(|topic| (topic.word, topic.doc));
    for (kind, doc) in topics.chain(manuals) {
        let doc = wrap(doc, "  ", WIDTH);
        out += &format!("{HEADING}{kind}{HEADING:#}\n{doc}");
    }
    out += "\n`cargo xtask options KIND` shows the options of one component.\n";
    out
}

fn to_json(manual: &Manual) -> Value {
    let options = manual.all_options().map(|option| {
        json!({
            "name": option.name,
            "description": option.doc,
            "default": default(manual, option),
            "cost": cost(option.cost),
        })
    });
    json!({
        "kind": manual.kind,
        "type": manual.ty,
        "description": manual.doc,
        "options": Vec::from_iter(options),
    })
}

fn page(manual: &Manual) -> String {
    let mut out = format!(
        "{HEADING}{}{HEADING:#}\n{}\n{SUCCESS}{}{SUCCESS:#}\n",
        manual.kind,
        wrap(manual.doc, "  ", WIDTH),
        manual.constructor_syntax()
    );
    for option in manual.all_options() {
        out += &format!(
            "\n{SUCCESS}{}{SUCCESS:#}\n{}    default: {}\n    a change costs: {}\n",
            heading(option),
            wrap(option.doc, "    ", WIDTH),
            default(manual, option),
            cost(option.cost)
        );
        if let Some(targets) = ineffective_targets(option) {
            out += &format!("    has no effect on: {targets}\n");
        }
    }
    out += &format!(
        "\n{SUCCESS}.accept(\"L0511\", \"a test site, which may be slow\"){SUCCESS:#}\n    Hides this warning about the component. The text is the reason.\n"
    );
    out += &values(manual.values());
    if !reference(manual).is_empty() {
        out += &format!("\n{}", wrap(REFERENCE_INTRO, "", WIDTH));
    }
    out + &values(reference(manual))
}

fn built_in(manual: &Manual) -> Option<&'static BuiltIn> {
    BUILT_IN.iter().find(|it| it.manual.kind == manual.kind)
}

/// The methods of the component's reference.
fn reference(manual: &Manual) -> &'static [ValueDoc] {
    built_in(manual).map_or(&[], |it| it.reference)
}

/// How the values of types are made.
fn values<'v>(values: impl IntoIterator<Item = &'v ValueDoc>) -> String {
    let mut out = String::new();
    for value in values {
        out += &format!("\n{HEADING}{}{HEADING:#}\n", value.name);
        for CallDoc { call, doc } in value.calls {
            let call = example_call(call);
            out += &format!("  {SUCCESS}{call}{SUCCESS:#}\n{}", wrap(doc, "    ", WIDTH));
        }
    }
    out
}

/// What a document about several components prints only once.
#[derive(Default)]
struct Shared {
    options: Vec<&'static OptionDoc>,
    types: Vec<&'static ValueDoc>,
}

impl Shared {
    fn from_manuals(manuals: &[Manual]) -> Self {
        let common = manuals
            .iter()
            .flat_map(|manual| manual.all_options().skip(manual.options.len()));
        Self {
            // Each component has its own default for the memory.
            options: duplicates(common.filter(|option| option.name != "memory")),
            types: duplicates(manuals.iter().flat_map(types)),
        }
    }

    fn chapter(&self) -> String {
        let rows = self.options.iter();
        let rows = rows.map(|option| row(option, option.default.unwrap_or(REQUIRED)));
        format!(
            "## common\n\nEvery component has these options, unless its own table replaces one.\n\n{OPTIONS}{}{}",
            String::from_iter(rows),
            tables("several components", self.types.iter().copied())
        )
    }
}

/// The items that occur more than once.
fn duplicates<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let (mut seen, mut again) = (Vec::new(), Vec::new());
    for item in items {
        if !seen.contains(&item) {
            seen.push(item);
        } else if !again.contains(&item) {
            again.push(item);
        }
    }
    again
}

/// The types that a component's options take, and those of its reference.
fn types(manual: &Manual) -> Vec<&'static ValueDoc> {
    let mut types = manual.values();
    types.extend(reference(manual));
    types
}

const OPTIONS: &str = "| option | default | a change costs | |\n|---|---|---|---|\n";
const REQUIRED: &str = "none, it is required";

fn chapter(manual: &Manual, shared: &Shared) -> String {
    let Manual { kind, doc, .. } = manual;
    let mut out = format!(
        "## {kind}\n\n{doc}\n\n`{}`\n\n{OPTIONS}",
        manual.constructor_syntax()
    );
    for option in manual.all_options() {
        if !shared.options.contains(&option) {
            out += &row(option, default(manual, option));
        }
    }
    let (elsewhere, own): (Vec<_>, Vec<_>) = types(manual)
        .into_iter()
        .partition(|value| shared.types.contains(value));
    if !shared.options.is_empty() {
        out += "\nSee also: [common options](#common)";
        for ValueDoc { name, .. } in elsewhere {
            let anchor = name.to_lowercase();
            out += &format!(", [`{name}`](#{anchor}-of-several-components)");
        }
        out += ".\n";
    }
    out + &tables(kind, &own)
}

fn row(option: &OptionDoc, default: &str) -> String {
    let idle = ineffective_targets(option).map(|targets| format!("It has no effect on {targets}."));
    let words = option.doc.split_whitespace().chain(idle.as_deref());
    let cells = [
        format!("`{}`", heading(option)),
        default.to_owned(),
        cost(option.cost).to_owned(),
        words.collect::<Vec<_>>().join(" "),
    ];
    let cells = cells.map(|cell| cell.replace('|', "\\|"));
    format!("| {} |\n", cells.join(" | "))
}

/// How the values of types are made, for a document.
fn tables<'v>(kind: &str, values: impl IntoIterator<Item = &'v ValueDoc>) -> String {
    let mut out = String::new();
    for value in values {
        if value.name != Cluster::MANUAL.name {
            out += &format!("\n### {} of {kind}\n", value.name);
        }
        out += "\n| call | |\n|---|---|\n";
        for CallDoc { call, doc } in value.calls {
            out += &format!(
                "| `{}` | {} |\n",
                example_call(call),
                doc.replace('|', "\\|")
            );
        }
    }
    out
}

/// An option as it is typed; an argument of the constructor by its name.
fn heading(option: &OptionDoc) -> String {
    match option.is_required() {
        true => option.name.to_owned(),
        false => option.call_syntax(),
    }
}

/// An example for each type that authors write as a text. In `spec/` they do not need its name.
const EXAMPLES: [(&str, &str); 17] = [
    ("Address", "ops@example.com"),
    ("Cidr", "10.9.0.0/16"),
    ("ClickHouseDatabase", "analytics"),
    ("CompanyId", "ww0123456789abcdef"),
    ("Day", "2027-12-31"),
    ("DomainName", "example.com"),
    ("Duration", "30s"),
    ("Encoding", "LATIN1"),
    ("ExtensionName", "pgcrypto"),
    ("Region", "eu-central-1"),
    ("RoutePath", "/v1/"),
    ("RoutePattern", "^/rooms/[^/]+/send$"),
    ("Size", "1GiB"),
    ("StoreUrl", "https://s3.example.com"),
    ("Subject", "orders.>"),
    ("Url", "https://example.com"),
    ("UrlPath", "/readyz"),
];

/// A call of a value as it is typed, with an example for each text: `.encoding("LATIN1")`. Of a name, the example is what it names:
/// `.reads("database")`, and of a component, the variable that holds it: `.except(&component)`.
fn example_call(call: &str) -> String {
    let parts = call.strip_suffix(')').and_then(|call| call.split_once('('));
    let Some((name, arguments)) = parts else {
        return call.to_owned();
    };
    let arguments = arguments.split(", ").map(|argument| {
        let Some((name, ty)) = argument.split_once(": ") else {
            return argument.to_owned();
        };
        if let Some(of) = ty.strip_prefix("&impl ")
            && of.ends_with("Ref")
        {
            return format!("&{name}");
        }
        let mut examples = EXAMPLES.iter();
        let example = examples.find(|(known, _)| *known == ty);
        let example = example.map(|(_, example)| *example);
        let is_text = ty.ends_with("Name") || ty == "String";
        match example.or(is_text.then_some(name)) {
            Some(text) => format!("\"{text}\""),
            None => argument.to_owned(),
        }
    });
    format!("{name}({})", arguments.collect::<Vec<_>>().join(", "))
}

fn default(manual: &Manual, option: &OptionDoc) -> &'static str {
    match built_in(manual) {
        Some(built_in) if option.name == "memory" => built_in.memory,
        Some(_) | None => option.default.unwrap_or(REQUIRED),
    }
}

/// The targets on which an option has no effect; `None` if it works on all.
fn ineffective_targets(option: &OptionDoc) -> Option<String> {
    let ability = option.needs?;
    let lack = TARGETS.iter().filter(|target| !target.has(ability));
    let names: Vec<String> = lack.map(|target| format!("`{}`", target.name())).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_of_values_are_shown_as_they_are_typed() {
        for (call, shown) in [
            (".encoding(encoding: Encoding)", ".encoding(\"LATIN1\")"),
            ("SqlUser::new(name: SqlName)", "SqlUser::new(\"name\")"),
            (".reads(database: SqlName)", ".reads(\"database\")"),
            (
                ".connections(connections: u32)",
                ".connections(connections: u32)",
            ),
            (
                ".route(path: RoutePath, to: EndpointRef)",
                ".route(\"/v1/\", to: EndpointRef)",
            ),
            (
                ".except(component: &impl ComponentRef, reason: String)",
                ".except(&component, \"reason\")",
            ),
            ("Probe::tcp()", "Probe::tcp()"),
            ("Tool::Wget", "Tool::Wget"),
        ] {
            assert_eq!(example_call(call), shown);
        }
    }
}
