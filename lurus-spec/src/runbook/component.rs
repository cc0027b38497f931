//! The page of a component on a target: what runs, and then its procedures, in the same order for each component.
//!
//! In: facts and phrases. Out: blocks. Components provide the procedures, targets the commands.

use std::collections::BTreeMap;

use crate::literal::Name;
use crate::localization::Words;
use crate::markdown::{Block, Markdown};
use crate::model::TargetFeature;
use crate::plan::{
    Index, Instruction, Kind, Member, MemberAction, Plan, Procedure, ProcedureKind, Workload,
};
use crate::runbook::alerts::Alerts;
use crate::runbook::pages::{Page, PageContext, anchor, dependents_anchor};
use crate::runbook::phrases::Phrases;
use crate::runbook::{LINK_SEPARATOR, TargetPages};
use crate::targets::Target;

/// The commands of each step, by component, procedure and step. A step that this target cannot do has none.
pub(super) type Commands<'a> = BTreeMap<(&'a Name, usize, usize), Vec<String>>;

/// What to type on a target for each step.
pub(super) fn commands<'a>(target: &dyn Target, plan: &'a Plan) -> Commands<'a> {
    let index = Index::of(plan);
    let owners: BTreeMap<&Name, &Name> = plan
        .members()
        .map(|(workload, member)| (&member.name, &workload.component))
        .collect();
    let mut commands = Commands::new();
    for (component, procedures) in &plan.operations {
        let procedures = procedures.iter().enumerate();
        // Where members are found by name, no address moves.
        let told = procedures.filter(|(_, procedure)| {
            plan.shares_addresses || procedure.kind != ProcedureKind::Move
        });
        for (number, procedure) in told {
            for (step, instruction) in procedure.steps.iter().enumerate() {
                let actions = instruction.actions.iter().map(|(member, action)| {
                    let member = index.find_member(member);
                    (
                        member.expect("a procedure names only members of the plan"),
                        action,
                    )
                });
                let actions: Vec<_> = actions.collect();
                // Each client of a store is stopped and started on lines of its own.
                let runs = actions.chunk_by(|(one, _), (other, action)| {
                    !matches!(
                        action,
                        MemberAction::Stop
                            | MemberAction::Start
                            | MemberAction::Pause
                            | MemberAction::Resume
                    ) || owners.get(&one.name) == owners.get(&other.name)
                });
                let mut typed = Vec::from_iter(runs.flat_map(|run| target.commands(plan, run)));
                if !typed.is_empty()
                    && actions
                        .iter()
                        .all(|(_, action)| **action == MemberAction::Logs)
                {
                    typed = vec![logs_command(target, plan, &actions)];
                }
                if !typed.is_empty() {
                    commands.insert((component, number, step), typed);
                }
            }
        }
    }
    commands
}

/// The one command that prints the logs of these members.
fn logs_command(target: &dyn Target, plan: &Plan, actions: &[(&Member, &MemberAction)]) -> String {
    let names: Vec<&str> = actions.iter().map(|(one, _)| one.name.as_str()).collect();
    let (folder, names, on) = (&plan.folder, names.join(" "), target.name());
    format!("cargo xtask logs {folder} {names} --on {on}")
}

pub(super) fn page(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    component: &Name,
) -> Vec<Block> {
    let phrases = context.phrases;
    let target = part.target.name();
    let mut blocks = context.page_header(component.as_str());
    let front = (phrases.front_page_title)(part.plan.folder.as_str(), target);
    let mut links = vec![Markdown::text(front).link(context.page_url(Page::Front(target)))];
    links.extend(context.other_language_link());
    for kind in ProcedureKind::ALL {
        let own = part.procedures(component, kind).next();
        let own = own.map(|_| format!("#{}", anchor(kind)));
        let kept = context.facts.recovery.rows.iter();
        let kept =
            kept.filter(|row| kind == ProcedureKind::Recovery && row.component == *component);
        let mut kept = kept.map(|row| Page::Component(target, &row.backups));
        let place = own.or_else(|| Some(context.anchor_url(kept.next()?, anchor(kind))));
        links.extend(place.map(|place| Markdown::text((phrases.procedure_kind)(kind)).link(place)));
    }
    if let Some(last) = blocks.last_mut() {
        *last = Block::Paragraph(Markdown::joined(links, LINK_SEPARATOR));
    }
    let about = overview(context, part, component);
    if !about.is_empty() {
        blocks.push(Block::List(about));
    }
    let checks = check_steps(part, component);
    let mut alerts = Alerts::of(context.facts, component);
    for kind in ProcedureKind::ALL {
        for (index, (number, procedure)) in part.procedures(component, kind).enumerate() {
            let place = Procedure::anchor(&procedure.id);
            let first = (index == 0).then(|| Markdown::anchor(kind.as_str()));
            let title = Markdown::raw(format!(
                "{}{}{}{}{}",
                first.unwrap_or_default(),
                Markdown::anchor(&place),
                (phrases.procedure_kind)(kind),
                phrases.colon,
                phrases.localize(&procedure.title)
            ));
            blocks.push(Block::Heading(2, title));
            blocks.extend(alerts.take(context, &place));
            blocks.extend(render_steps(
                context,
                part,
                (component, number),
                procedure,
                &checks,
            ));
        }
    }
    blocks.extend(alerts.into_sections(context));
    blocks
}

/// What runs where, and what stops with it.
fn overview(context: &PageContext<'_>, part: &TargetPages<'_>, component: &Name) -> Vec<Markdown> {
    let phrases = context.phrases;
    let workloads = part.plan.workloads.iter();
    let workloads = workloads.filter(|workload| &workload.component == component);
    let (serving, tasks): (Vec<_>, Vec<_>) =
        workloads.partition(|workload| workload.kind == Kind::Service);
    let serving = serving.into_iter();
    let mut about: Vec<Markdown> = serving
        .map(|workload| member_listing(phrases, part, workload))
        .collect();
    let tasks: Vec<Markdown> = tasks
        .into_iter()
        .map(|workload| member_listing(phrases, part, workload))
        .collect();
    if !tasks.is_empty() {
        about.push(Markdown::joined(tasks, phrases.semicolon));
    }
    let services = part.plan.host_services.iter();
    let services = services.filter(|service| &service.component == component);
    let services: Vec<Markdown> = services
        .map(|service| Markdown::text(format!("{} ({})", service.unit, service.member.host)))
        .collect();
    if !services.is_empty() {
        about.push(Markdown::joined(services, phrases.comma));
    }
    let secrets = part.plan.secrets.iter();
    let secrets = secrets.filter(|secret| &secret.owner == component);
    let secrets: Vec<Markdown> = secrets
        .map(|secret| {
            let variable = Markdown::code(secret.name.env_name());
            let purpose = Markdown::text(phrases.localize(&secret.purpose));
            Markdown::raw(format!("{variable} ({purpose})"))
        })
        .collect();
    if !secrets.is_empty() {
        let secrets = Markdown::joined(secrets, phrases.semicolon);
        about.push(Markdown::raw(format!(
            "{}{}{secrets}",
            phrases.secrets, phrases.colon
        )));
    }
    let mut rows = context.facts.survival.iter();
    let row = rows.find(|row| row.component == *component);
    if row.is_some_and(|row| !row.needed_by.is_empty()) {
        let list = context.anchor_url(Page::Layout, &dependents_anchor(component));
        about.push(Markdown::raw((phrases.dependents_link)(&list)));
    }
    about
}

/// The members of a workload, each with its host, its address and its ports.
fn member_listing(phrases: &Phrases, part: &TargetPages<'_>, workload: &Workload) -> Markdown {
    let summary = phrases.localize(&workload.summary);
    let what = match workload.kind {
        Kind::Service => (phrases.service)(workload.members.len(), summary),
        Kind::Task { .. } | Kind::Scheduled(_) => (phrases.task)(summary),
    };
    let ports = |member: &Member| {
        let ports = member.ports.iter();
        let ports = ports.map(|port| format!("{} {}", port.name, port.port));
        ports.collect::<Vec<_>>()
    };
    let first = workload.members.first().map_or_default(ports);
    let shared = workload.members.iter().all(|member| ports(member) == first);
    let members = workload.members.iter().map(|member| {
        let mut place = Vec::new();
        if part.target.has(TargetFeature::Hosts) {
            place.push(member.host.to_string());
        }
        if part.plan.shares_addresses {
            place.push(member.address.to_string());
        }
        if !shared {
            place.extend(ports(member));
        }
        match place.is_empty() {
            true => member.name.to_string(),
            false => format!("{} ({})", member.name, place.join(phrases.comma)),
        }
    });
    let members: Vec<String> = members.collect();
    let mut description = vec![Markdown::text(members.join(phrases.comma))];
    if shared && !first.is_empty() {
        description.push(Markdown::text(first.join(phrases.comma)));
    }
    // A task has an image of its component.
    if workload.kind == Kind::Service {
        // The tags are in `settings.txt`. On these adjacent lines, two updates would conflict.
        description.push(Markdown::code(workload.image.repository()));
    }
    let description = Markdown::joined(description, phrases.semicolon);
    Markdown::raw(format!(
        "{}{}{description}",
        Markdown::text(what),
        phrases.colon
    ))
}

/// A step as it is typed, by which its repetitions are known, and the identifier of its check.
type StepKey<'a> = (&'a Words, &'a [String], Option<&'a str>, &'a str);

/// The steps of the checks, which stand at the top of the page.
fn check_steps<'a>(part: &'a TargetPages<'_>, component: &'a Name) -> Vec<StepKey<'a>> {
    let checks = part.procedures(component, ProcedureKind::Check);
    let steps = checks.flat_map(|(number, procedure)| {
        let steps = procedure.steps.iter().enumerate();
        steps.filter_map(move |(step, instruction)| {
            let typed = part.commands.get(&(component, number, step))?;
            Some((
                &instruction.description,
                &typed[..],
                instruction.expect.as_deref(),
                &*procedure.id,
            ))
        })
    });
    steps.collect()
}

/// What a procedure says, and its steps.
fn render_steps(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    (component, number): (&Name, usize),
    procedure: &Procedure,
    checks: &[StepKey<'_>],
) -> Vec<Block> {
    let explanation = context.procedure_text(context.phrases.localize(&procedure.explanation));
    let steps = procedure.steps.iter().enumerate();
    let steps: Vec<Vec<Block>> = steps
        .filter_map(|(step, instruction)| {
            let typed = part.commands.get(&(component, number, step));
            // Whoever brings data back is in the middle of something long, and must not look for a command elsewhere.
            let is_apart = match procedure.kind {
                ProcedureKind::Check => false,
                ProcedureKind::Recovery => step + 1 == procedure.steps.len(),
                ProcedureKind::Failure
                | ProcedureKind::Switchover
                | ProcedureKind::FailBack
                | ProcedureKind::Resize
                | ProcedureKind::Move => true,
            };
            let typed_again = typed.filter(|_| is_apart);
            let checked =
                typed_again.and_then(|typed| check_reference(context, instruction, typed, checks));
            match checked {
                Some(checked) => Some(vec![Block::Paragraph(checked)]),
                None => render_step(context, part, instruction, typed),
            }
        })
        .collect();
    let mut blocks = vec![Block::Paragraph(explanation)];
    if is_about_a_loss(procedure) && !steps.is_empty() {
        let (folder, on) = (&part.plan.folder, part.target.name());
        blocks.push(Block::Group(vec![
            Block::Paragraph(Markdown::raw(context.phrases.lost_member_intro)),
            Block::Commands(format!("cargo xtask status {folder} --on {on}")),
        ]));
    }
    let usages = usage_commands(part, component, procedure);
    if !usages.is_empty() {
        // In one block, they would be pasted together.
        if usages.len() > 1 {
            blocks.push(Block::Paragraph(Markdown::text(context.phrases.choose_one)));
        }
        blocks.extend(usages.into_iter().map(Block::Commands));
        let by_hand = Block::Paragraph(Markdown::text(context.phrases.manual_steps));
        blocks.extend((!steps.is_empty()).then_some(by_hand));
    }
    if !steps.is_empty() {
        blocks.push(Block::Steps(steps));
    }
    blocks
}

/// Whether a member that its steps name may be the one that is gone. Identifiers end in what has happened.
fn is_about_a_loss(procedure: &Procedure) -> bool {
    let mut endings = ["-down", "-fails", "-lost", "-unreachable"].into_iter();
    procedure.kind == ProcedureKind::Failure && endings.any(|ending| procedure.id.ends_with(ending))
}

/// The commands that run a procedure.
fn usage_commands(part: &TargetPages<'_>, component: &Name, procedure: &Procedure) -> Vec<String> {
    let all = part.plan.automations();
    let own = all.filter(|(of, own)| *of == component && own.procedure == procedure.id);
    let lines = own.filter_map(|(_, own)| own.usage(part.plan.folder.as_str()));
    let on = part.target.name();
    lines.map(|line| format!("{line} --on {on}")).collect()
}

/// The words of a step that is a check at the top of the page, with a link to it.
fn check_reference(
    context: &PageContext<'_>,
    instruction: &Instruction,
    typed: &[String],
    checks: &[StepKey<'_>],
) -> Option<Markdown> {
    let mut checks = checks.iter();
    let expect = instruction.expect.as_deref();
    let (.., check) = checks.find(|(description, known, printed, _)| {
        **description == instruction.description
            && *known == typed
            && (expect.is_none() || expect == *printed)
    })?;
    let description = context
        .phrases
        .as_sentence(context.phrases.localize(&instruction.description));
    let (first, rest) =
        description.split_at(first_sentence(&description, context.phrases.full_stop));
    let place = format!("#{}", Procedure::anchor(check));
    let first = Markdown::raw(first).link(place);
    Some(Markdown::raw(format!("{first}{rest}")))
}

/// Where the first sentence ends. An address or a name in code may have the same character.
fn first_sentence(text: &str, stop: &str) -> usize {
    let mut ends = text.match_indices(stop).map(|(end, _)| end);
    let is_end = |end: &usize| {
        let rest = &text[end + stop.len()..];
        let is_in_code = text[..*end].matches('`').count() % 2 == 1;
        !is_in_code && (rest.is_empty() || rest.starts_with(' ') || stop != ".")
    };
    ends.find(is_end).unwrap_or(text.len())
}

/// A step with its commands and what they print; `None` if this target cannot do it.
fn render_step(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    instruction: &Instruction,
    typed: Option<&Vec<String>>,
) -> Option<Vec<Block>> {
    let phrases = context.phrases;
    let description = phrases.localize(&instruction.description);
    let Some(typed) = typed else {
        return match instruction.actions.is_empty() {
            true => Some(vec![Block::Paragraph(context.procedure_text(description))]),
            false => web_page_links(phrases, part, instruction),
        };
    };
    let typed = Block::Commands(typed.join("\n"));
    let expect = instruction.expect.as_deref();
    let Some(printed) = expect.map(|expect| StepOutput::of(expect, instruction.actions.len()))
    else {
        return Some(vec![
            Block::Paragraph(context.procedure_text(description)),
            typed,
        ]);
    };
    Some(match printed.inline_text(phrases) {
        // Few words stand before the command, where people read what it does.
        Some(words) => {
            let description = format!("{}{words}", phrases.as_sentence(description));
            vec![
                Block::Paragraph(context.procedure_text(&description)),
                typed,
            ]
        }
        None => vec![
            Block::Paragraph(context.procedure_text(description)),
            typed,
            Block::Paragraph(Markdown::raw(phrases.prints[printed.phrase_index()])),
            Block::Output(printed.lines.join("\n")),
        ],
    })
}

/// On a single engine, the ports of members are on the operator's own machine already.
fn web_page_links(
    phrases: &Phrases,
    part: &TargetPages<'_>,
    instruction: &Instruction,
) -> Option<Vec<Block>> {
    let [(member, MemberAction::PortForward(port))] = instruction.actions.as_slice() else {
        return None;
    };
    let (_, member) = part.plan.member(member)?;
    let address = format!("http://127.0.0.1:{}", member.port(port)?);
    // Other ports need no words: they are on this machine, too.
    if !phrases
        .localize(&instruction.description)
        .contains(&address)
    {
        return None;
    }
    let description = Markdown::raw((phrases.pages_at)(&address));
    Some(vec![Block::Paragraph(description)])
}

/// What the commands of a step print.
pub(super) struct StepOutput<'a> {
    /// The lines that matter.
    pub(super) lines: Vec<&'a str>,
    /// Whether each of several commands prints them.
    is_per_command: bool,
    /// Whether there are other lines too.
    has_other_lines: bool,
}

impl<'a> StepOutput<'a> {
    pub(super) fn of(expect: &'a str, commands: usize) -> Self {
        let all: Vec<&str> = expect.lines().collect();
        let of_each = all.len() / commands.max(1);
        let is_per_command = commands > 1
            && of_each > 0
            && all.len().is_multiple_of(commands)
            && all.chunks(of_each).all(|chunk| *chunk == all[..of_each]);
        let own = if is_per_command {
            &all[..of_each]
        } else {
            &all[..]
        };
        let lines = own.iter().copied().filter(|line| line.trim() != "…");
        let lines: Vec<&str> = lines.collect();
        Self {
            has_other_lines: lines.len() < own.len(),
            lines,
            is_per_command,
        }
    }

    /// Which phrase introduces the lines.
    pub(super) fn phrase_index(&self) -> usize {
        usize::from(self.is_per_command) + 2 * usize::from(self.has_other_lines)
    }

    /// In a sentence, if that is short enough to be read there.
    pub(super) fn inline_text(&self, phrases: &Phrases) -> Option<String> {
        const MAX_INLINE_LENGTH: usize = 110;
        let [first, others @ ..] = &self.lines[..] else {
            return Some(phrases.prints_nothing.to_owned());
        };
        let is_repeated = !others.is_empty() && others.iter().all(|line| line == first);
        let lines = if is_repeated {
            &[first.trim()]
        } else {
            &self.lines[..]
        };
        let length: usize = lines.iter().map(|line| line.chars().count()).sum();
        // In a span, a bar would need a mark that is only right in tables. Lines that are indented belong together.
        let is_plain =
            |line: &&str| !line.contains('|') && (lines.len() == 1 || !line.starts_with(' '));
        let is_short =
            lines.len() <= 3 && length <= MAX_INLINE_LENGTH && lines.iter().all(is_plain);
        is_short.then(|| {
            let words = lines.iter().map(|line| Markdown::code(line.trim()));
            let words = Markdown::joined(words, phrases.comma).to_string();
            let words = match is_repeated {
                true => (phrases.repeated)(&words, self.lines.len()),
                false => words,
            };
            (phrases.prints_inline[self.phrase_index()])(&words)
        })
    }
}
