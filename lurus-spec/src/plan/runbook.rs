//! Runbooks as text: whoever corrects a sentence edits a template.
//!
//! In: a template for each language, and the data that fills both. Out: procedures. A template
//! looks like the page that operators read:
//!
//! ````markdown
//! ## failure server-fails: A server fails
//!
//! Its clients connect to another server.
//! While at most {{spare}} servers are down, nothing is lost.
//!
//! Ask another server whether all copies are complete:
//!
//! ```
//! run {{other.name}} store status --copies "all of them"
//! ```
//! ```output
//! complete
//! ```
//!
//! [start {{first.name}}]
//! ````
//!
//! - A heading begins a procedure. It has the kind, an identifier for programs, and the title. The identifier stays when the title changes.
//! - The first paragraph explains, and every other one is a step. A paragraph may have several lines, each with whole sentences.
//! - The block below a step has what is done: an act, its member, and for some acts more words. Quotes keep words together; no other
//!   character means anything.
//! - `output` is what the commands print, and `until` the text after which somebody interrupts a program in the foreground.
//! - In a check, `output gate: CLAIM` declares a [`Gate`]: a rollout waits for this output. `output settled-gate: CLAIM` is one that holds
//!   only once every member has the new settings. An `older` block below it is the output while some members run an older image.
//! - A step in brackets is the same in all runbooks: `[start MEMBER]`, `[read-log MEMBER]`, `[stop-for-work MEMBER]`,
//!   `[start-after-work MEMBER]` and `[visit MEMBER PORT NUMBER]`.
//! - In a sentence, a command such as `cargo xtask logs CLUSTER MEMBER` gets the name of the cluster and the `--on` of its page.
//! - A `command` block lets `cargo xtask` run the procedure: see [`Details::automate`](super::Details::automate).
//!
//! The Chinese template has the same headings and paragraphs, but no blocks.

use serde::Serialize;

use crate::literal::Name;
use crate::localization::Words;
use crate::plan::automation::{AutomatedStep, Automation};
use crate::plan::runbook_line::{parse_action, parse_name, tokenize};
use crate::plan::{Gate, Instruction, MemberAction, Procedure, ProcedureKind};
use crate::template::render;

#[cfg(test)]
mod tests;

/// The procedures of a runbook, with this data.
///
/// ```
/// use lurus_spec::plan::runbook;
///
/// let english = "## check answers: All servers answer\n\
///     \n\
///     There are {{servers}}.\n\
///     \n\
///     Ask the first one:\n\
///     ```\n\
///     run store-1 store ping\n\
///     ```\n";
/// let chinese = "## check answers: 所有服务器都有应答\n\n共有 {{servers}} 台。\n\n查询第一台：\n";
/// let procedures = runbook(english, chinese, &serde_json::json!({"servers": 3}));
/// assert_eq!(procedures[0].id, "answers");
/// assert_eq!(procedures[0].steps.len(), 1);
/// ```
///
/// # Panics
/// A template is wrong, or the two differ in their structure: bugs of whoever wrote them, as for [`render`].
#[track_caller]
pub fn runbook(english: &str, chinese: &str, data: &impl Serialize) -> Vec<Procedure> {
    #[cfg(test)]
    tests::record_template(english, chinese, data);
    let english = render("runbook.md.hbs", english, data);
    let chinese = render("runbook.zh.md.hbs", chinese, data);
    match parse_procedures(&english, &chinese) {
        Ok(procedures) => procedures,
        Err(error) => panic!("a runbook: {error}"),
    }
}

impl Procedure {
    /// The anchor of the procedure with this identifier, on the page of its component.
    pub(crate) fn anchor(id: &str) -> String {
        let id = id.replace(|c: char| !c.is_alphanumeric() && c != '-', "");
        // The whole kind has an anchor of this name.
        match ProcedureKind::ALL.iter().any(|kind| kind.as_str() == id) {
            true => format!("{id}-1"),
            false => id,
        }
    }
}

/// What commands run of a runbook.
#[track_caller]
pub(super) fn automations(english: &str, data: &impl Serialize) -> Vec<Automation> {
    match parse_sections(&render("runbook.md.hbs", english, data)) {
        Ok(all) => all
            .into_iter()
            .flat_map(|procedure| procedure.automations)
            .collect(),
        Err(error) => panic!("a runbook: {error}"),
    }
}

/// The procedures of a runbook that has its values.
fn parse_procedures(english: &str, chinese: &str) -> Result<Vec<Procedure>, String> {
    let (english, chinese) = (parse_sections(english)?, parse_sections(chinese)?);
    let heads = |sections: &[Section]| -> Vec<String> {
        let sections = sections.iter();
        let heads = sections.map(|item| format!("{} with {} steps", item.head, item.steps.len()));
        heads.collect()
    };
    let (item, translated) = (heads(&english), heads(&chinese));
    if item != translated {
        return Err(format!("the languages differ: {item:?} and {translated:?}"));
    }
    let both = english.into_iter().zip(chinese);
    both.map(|(english, chinese)| english.into_procedure(chinese))
        .collect()
}

/// A procedure in one language.
#[derive(Default)]
struct Section {
    /// The kind and the identifier.
    head: String,
    title: String,
    explanation: String,
    steps: Vec<Step>,
    automations: Vec<Automation>,
}

/// A step in one language, with its blocks as they are written.
#[derive(Default)]
struct Step {
    text: String,
    actions: Vec<(Name, MemberAction)>,
    output: Option<String>,
    stop_marker: Option<String>,
    gate: Option<Gate>,
}

fn parse_sections(text: &str) -> Result<Vec<Section>, String> {
    let mut sections: Vec<Section> = Vec::new();
    let mut lines = text.lines();
    // Whether the next line belongs to the same paragraph.
    let mut is_continuation = false;
    while let Some(line) = lines.next() {
        if let Some(heading) = line.strip_prefix("## ") {
            let heading = heading.split_once(": ");
            let (head, title) = heading.ok_or_else(|| format!("{line}: it has no title"))?;
            sections.push(Section {
                head: head.to_owned(),
                title: title.to_owned(),
                ..Section::default()
            });
            is_continuation = false;
            continue;
        }
        if line.is_empty() {
            is_continuation = false;
            continue;
        }
        let section = sections.last_mut();
        let section = section.ok_or_else(|| format!("{line}: it is above all headings"))?;
        if let Some(block) = line.strip_prefix("```") {
            let text: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            let text = text.join("\n");
            section.add_block(block, text)?;
            is_continuation = false;
            continue;
        }
        if !is_continuation && !section.explanation.is_empty() {
            section.steps.push(Step::default());
        }
        let steps = section.steps.last_mut().map(|step| &mut step.text);
        let paragraph = steps.unwrap_or(&mut section.explanation);
        // Chinese has no spaces between sentences.
        if is_continuation && !paragraph.ends_with(|last| last >= '\u{3000}') {
            paragraph.push(' ');
        }
        *paragraph += line;
        is_continuation = true;
    }
    Ok(sections)
}

impl Section {
    /// Takes a block for its last command, its last step, or both.
    fn add_block(&mut self, head: &str, text: String) -> Result<(), String> {
        if head == "command" {
            let id = self.head.split_once(' ').map_or("", |(_, id)| id);
            self.automations
                .push(Automation::parse_declaration(id, &text)?);
            return Ok(());
        }
        if matches!(head, "auto id" | "auto until" | "auto formerly") {
            let step = self
                .automations
                .last_mut()
                .and_then(|command| command.steps.last_mut());
            let step = step.ok_or_else(|| format!("`{head}` belongs to no step"))?;
            let text = text.trim().to_owned();
            match head {
                "auto id" => step.id = text,
                "auto until" => step.stop_marker = Some(text),
                _ => step.legacy_title = Some(text),
            }
            return Ok(());
        }
        let manual = self.steps.last_mut();
        let manual = manual.ok_or_else(|| format!("{text}: it belongs to no step"));
        let only_automated = head.strip_prefix("auto ");
        let Some(step) = AutomatedStep::parse_block(only_automated.unwrap_or(head), &text) else {
            return manual?.add_block(head, text);
        };
        // A partial may also be used by a procedure without a command.
        let command = self.automations.last_mut();
        let shown = command.as_deref().map(Automation::placeholders);
        let actions = step.actions(&shown.unwrap_or_default())?.into_iter();
        if only_automated.is_none() {
            manual?.actions = actions
                .map(|(_, member, action)| (member, action))
                .collect();
        }
        if let Some(command) = command {
            command.steps.push(step);
        }
        Ok(())
    }

    fn into_procedure(self, chinese: Self) -> Result<Procedure, String> {
        let (kind, id) = self.head.split_once(' ').unwrap_or((&self.head, ""));
        let mut kinds = ProcedureKind::ALL.into_iter();
        let kind = kinds.find(|known| known.as_str() == kind);
        let kind = kind.ok_or_else(|| format!("{}: there is no such kind", self.head))?;
        let title = Words::new(self.title, chinese.title);
        let explanation = Words::new(self.explanation, chinese.explanation);
        let procedure = Procedure::new(kind, title, explanation).id(id);
        let mut steps = self.steps.into_iter().zip(chinese.steps);
        steps.try_fold(procedure, |procedure, (english, chinese)| {
            Ok(procedure.step(english.into_instruction(chinese.text)?))
        })
    }
}

impl Step {
    /// Takes a block, of which `head` follows the opening fence.
    fn add_block(&mut self, head: &str, text: String) -> Result<(), String> {
        match head.split_once(": ").unwrap_or((head, "")) {
            ("", "") => {
                let actions = tokenize(&text).into_iter().map(parse_action);
                self.actions = actions.collect::<Result<_, _>>()?;
            }
            ("output", "") => self.output = Some(text),
            ("until", "") => self.stop_marker = Some(text),
            (kind @ ("output gate" | "output settled-gate"), claim) if !claim.is_empty() => {
                let mut gate = Gate::new(claim);
                gate.only_after_rollout = kind == "output settled-gate";
                (self.output, self.gate) = (Some(text), Some(gate));
            }
            ("older", "") => {
                let gate = self.gate.as_mut().ok_or("an `older` block needs a gate")?;
                gate.mixed_version_output = Some(text);
            }
            _ => return Err(format!("a block cannot be `{head}`")),
        }
        Ok(())
    }

    fn into_instruction(self, chinese: String) -> Result<Instruction, String> {
        let shared = self.text.strip_prefix('[');
        if let Some(shared) = shared.and_then(|text| text.strip_suffix(']')) {
            return shared_step(shared);
        }
        let mut step = Instruction::text_only(Words::new(self.text, chinese));
        step.actions = self.actions;
        step.expect = self.output;
        step.stop_marker = self.stop_marker;
        step.gate = self.gate;
        Ok(step)
    }
}

/// A step that all runbooks share.
fn shared_step(text: &str) -> Result<Instruction, String> {
    let error = || format!("there is no step [{text}]");
    let words: Vec<&str> = text.split(' ').collect();
    let member = words.get(1).ok_or_else(error)?;
    let member = parse_name(member)?;
    match words[..] {
        ["start", _] => Ok(Instruction::start(&member)),
        ["read-log", _] => Ok(Instruction::show_exit_log(&member)),
        ["stop-for-work", _] => Ok(Instruction::stop_for_maintenance(&member)),
        ["start-after-work", _] => Ok(Instruction::start_after_maintenance(&member)),
        ["visit", _, port, number] => {
            let number = number.parse().map_err(|_| error())?;
            Ok(Instruction::port_forward(&member, port.to_owned(), number))
        }
        _ => Err(error()),
    }
}

/// Words for a block of a runbook, quoted: whatever is in them stays as it is.
pub(crate) fn quote_for_runbook<T: AsRef<str>>(args: impl IntoIterator<Item = T>) -> String {
    let args = args.into_iter();
    let args = args.map(|word| format!("'{}'", word.as_ref().replace('\'', r#"'"'"'"#)));
    args.collect::<Vec<_>>().join(" ")
}
