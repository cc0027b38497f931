//! The texts of the runbook in each language: one catalogue of phrases for all chapters.
//!
//! In: names and numbers. Out: phrases, as Markdown. A phrase that is missing in one language is a compile error. Texts
//! about a product are not here but in its component.

mod chinese;
mod english;

use crate::localization::Language;
use crate::model::{FailureDomain, Loss};
use crate::plan::ProcedureKind;

pub(super) use chinese::CHINESE;
pub(super) use english::ENGLISH;

/// Every phrase of the runbook, in one language.
///
/// Fields are in the order of the chapters; those that end in `_head` are the heads of tables.
pub(super) struct Phrases {
    pub(super) language: Language,
    /// Between two items of a list in a sentence.
    pub(super) comma: &'static str,
    /// Between two clauses in one cell.
    pub(super) semicolon: &'static str,
    /// After what something is about.
    pub(super) colon: &'static str,
    /// A word for nothing.
    pub(super) none: &'static str,
    /// The name of the language, in that language.
    pub(super) language_name: &'static str,
    /// What stands before the extension of a page, if the runbook has both languages.
    pub(super) file_suffix: &'static str,

    /// Where the files come from.
    pub(super) generated_note: &'static str,
    /// The introduction to the chapters of each target.
    pub(super) targets_intro: &'static str,
    pub(super) chapter: &'static str,
    pub(super) target: &'static str,
    /// The link to the page about the layout.
    pub(super) layout_link: fn(&str) -> String,
    /// How to draw the picture of a cluster.
    pub(super) picture_help: fn(&str) -> String,
    pub(super) diagram_intro: &'static str,
    /// For a renamed cluster: the former name, which its hosts still use.
    pub(super) former_name: fn(&str) -> String,

    pub(super) connect: &'static str,
    pub(super) components: &'static str,
    pub(super) components_header: [&'static str; 6],
    /// What precedes the links to the file that starts each target.
    pub(super) start_files: &'static str,
    /// A count and a summary.
    pub(super) service: fn(usize, &str) -> String,
    pub(super) task: fn(&str) -> String,

    /// The title of the front page, and its name in links: the cluster and the target.
    pub(super) front_page_title: fn(&str, &str) -> String,
    /// How to read the commands.
    pub(super) commands_intro: &'static str,
    /// How to run commands if there is no time or no way to build them.
    pub(super) without_build: &'static str,
    /// The terms that an operator cannot know from other tools.
    pub(super) terms: &'static str,
    pub(super) failures: &'static str,
    /// The introduction to the command that names what does not run.
    pub(super) status_intro: &'static str,
    /// The same at the beginning of a procedure for a lost member.
    pub(super) lost_member_intro: &'static str,
    /// How to find the right page.
    pub(super) find_page_help: &'static str,
    /// Before the name of an alert.
    pub(super) alert: &'static str,
    /// The heading of their index.
    pub(super) alerts: &'static str,
    /// For alerts that the team has written.
    pub(super) custom_alerts: &'static str,
    /// What to do when a certificate for TLS between members has expired, from the command that rotates secrets.
    pub(super) certificate_expired: fn(&str) -> String,

    /// The commands for a component or a member, given their arguments.
    pub(super) daily_commands: fn(&str) -> String,
    pub(super) planned: &'static str,
    pub(super) start: &'static str,
    /// The introduction of a platform's page, with links to the start and to the front page.
    pub(super) platform_intro: fn(&str, &str) -> String,
    /// The introduction to the components that have steps of a kind.
    pub(super) steps_intro: &'static str,
    /// The introduction to the components that a platform replaces.
    pub(super) platform_provided: &'static str,
    pub(super) delegated_component: fn(&str, &str) -> String,

    pub(super) unsupported: &'static str,
    pub(super) unmet_intro: &'static str,
    /// A component that is left out.
    pub(super) omitted: fn(&str) -> String,
    /// All of a component's settings.
    pub(super) all_settings: &'static str,

    pub(super) layout: &'static str,
    pub(super) hosts: &'static str,
    /// A network with its range and its gateway.
    pub(super) network_header: fn(&str, &str, &str) -> String,
    /// Host, zone, size; addresses follow.
    pub(super) hosts_header: [&'static str; 3],
    pub(super) members_intro: &'static str,

    pub(super) encryption: &'static str,
    pub(super) encryption_header: [&'static str; 3],
    /// What each state means, from the lowest.
    pub(super) encryption_states: [&'static str; 4],
    pub(super) no_plaintext: &'static str,
    pub(super) plaintext_intro: &'static str,
    pub(super) plaintext_header: [&'static str; 4],
    /// With passwords, without, among peers, metrics.
    pub(super) plaintext_kinds: [&'static str; 4],

    pub(super) flows: &'static str,
    pub(super) flows_intro: &'static str,
    pub(super) flows_header: [&'static str; 2],
    pub(super) peers: &'static str,
    pub(super) anyone: &'static str,
    /// Any address outside the cluster.
    pub(super) any_external_address: &'static str,
    /// Users, by way of the platform of this target.
    pub(super) by_platform: fn(&str) -> String,
    pub(super) network: fn(&str) -> String,

    pub(super) survival: &'static str,
    pub(super) claims: &'static str,
    pub(super) no_claim: &'static str,
    pub(super) claim: fn(&Loss) -> String,
    pub(super) failover_time: fn(&str) -> String,
    pub(super) clients_intro: &'static str,
    /// A server and what its clients have to set, before their names.
    pub(super) client_setting: fn(&str, &str) -> String,
    pub(super) survival_intro: &'static str,
    /// Component, serves with, hosts, zones, stopped by.
    pub(super) survival_header: [&'static str; 5],
    /// What, how many of how many.
    pub(super) serves_with: fn(&str, usize, usize) -> String,
    /// Components whose loss a component survives although it uses them, as Markdown.
    pub(super) optional_dependencies: fn(&str) -> String,
    /// Hosts, the cause when it is another component, what, left, of, at least.
    pub(super) stopped_by: fn(&[String], Option<&str>, &str, [usize; 3]) -> String,
    pub(super) no_loss: &'static str,
    pub(super) dependents_intro: &'static str,
    /// The claim, and the components for which it does not hold, as Markdown.
    pub(super) accepted_exceptions: fn(&str, &str) -> String,

    /// For a cluster with data that keeps no backups.
    pub(super) no_backups: &'static str,
    pub(super) recovery_title: &'static str,
    /// For backups about which the description claims nothing.
    pub(super) no_recovery_claim: &'static str,
    /// The metrics with the measured loss and the measured time.
    pub(super) recovery_intro: fn([&str; 2]) -> String,
    /// Component, comes back from, loss as claimed and as computed, time as claimed and as computed.
    pub(super) recovery_header: [&'static str; 6],
    /// The component that keeps copies, their hosts, and the components with members on these hosts, as Markdown.
    pub(super) backups_on: fn(&str, &str, Option<&str>) -> String,
    pub(super) backups_offsite: fn(&str) -> String,
    /// The component that keeps copies, and where their pass is, if the description says so.
    pub(super) key_storage: fn(&str) -> String,
    pub(super) passphrase_storage: fn(&str, Option<&str>) -> String,
    pub(super) may_be_lost: &'static str,
    /// A component and the reason.
    pub(super) lost_component: fn(&str, &str) -> String,
    /// Components, as Markdown.
    pub(super) not_backed_up: fn(&str) -> String,

    pub(super) order: &'static str,
    pub(super) order_intro: &'static str,
    pub(super) order_step: fn(&OrderStep<'_>) -> String,

    /// Titles and introductions of the procedure chapters.
    pub(super) recovery: (&'static str, &'static str),
    pub(super) host: HostPhrases,
    pub(super) switchover: (&'static str, &'static str),
    pub(super) fail_back: (&'static str, &'static str),
    pub(super) resize: (&'static str, &'static str),
    pub(super) moving: (&'static str, &'static str),
    /// What a procedure is for, in front of its title and in links.
    pub(super) procedure_kind: fn(ProcedureKind) -> &'static str,
    /// Before several commands for one procedure.
    pub(super) choose_one: &'static str,
    /// Between the command that runs a procedure and its steps.
    pub(super) manual_steps: &'static str,
    /// The end of a sentence.
    pub(super) full_stop: &'static str,
    /// Before what a command prints; before what each of several prints; the same for lines among others.
    pub(super) prints: [&'static str; 4],
    /// The same in front of a command, for a few words, as Markdown.
    pub(super) prints_inline: [fn(&str) -> String; 4],
    pub(super) prints_nothing: &'static str,
    /// The same words several times.
    pub(super) repeated: fn(&str, usize) -> String,
    /// Where the pages of a member are, if nothing has to be typed for that.
    pub(super) pages_at: fn(&str) -> String,
    /// The link to the components that stop with this one.
    pub(super) dependents_link: fn(&str) -> String,

    pub(super) secrets: &'static str,
    pub(super) secrets_intro: fn(&str) -> String,
    pub(super) secrets_header: [&'static str; 2],
    pub(super) provided_intro: fn(&str, &str) -> String,
    pub(super) provided_header: [&'static str; 2],

    pub(super) change_secret: &'static str,
    pub(super) change_secret_intro: fn(&str, &str) -> String,
    /// How most secrets change.
    pub(super) change_secret_default: &'static str,
    /// The introduction to the secrets that change in steps of their own.
    pub(super) change_secret_custom: &'static str,
    /// Variables, as Markdown, and what clients notice.
    pub(super) rotation_summary: fn(&str, &str) -> String,
    /// A number, what the step does, and its members, if it names any.
    pub(super) change_step: fn(usize, &str, &str) -> String,
    pub(super) change_clients: &'static str,
}

/// The page about reboots and maintenance. Each sentence stands before its command.
pub(super) struct HostPhrases {
    pub(super) title: &'static str,
    pub(super) reboot: &'static str,
    pub(super) drain: &'static str,
    pub(super) undrain: &'static str,
    pub(super) columns: [&'static str; 2],
    /// Introduces the manual switchovers, given the address of this page.
    pub(super) automatic: fn(&str) -> String,
}

/// One step of a deployment, as Markdown.
pub(super) struct OrderStep<'a> {
    pub(super) component: &'a str,
    /// None where it is outside of the cluster.
    pub(super) hosts: Option<&'a str>,
    pub(super) needs: Option<&'a str>,
    pub(super) tasks: Option<&'a str>,
    /// The address of its check.
    pub(super) check: Option<&'a str>,
}

impl Phrases {
    /// The phrases of the other language.
    pub(super) fn other_language(&self) -> &'static Self {
        match self.language {
            Language::English => &CHINESE,
            Language::Chinese => &ENGLISH,
        }
    }

    /// An instruction before a command, as a sentence of its own.
    pub(super) fn as_sentence(&self, description: &str) -> String {
        let description = description.trim_end_matches([':', '：']);
        match description.ends_with(['.', '。', '?', '？', '!', '！']) {
            true => description.to_owned(),
            false => format!("{description}{}", self.full_stop),
        }
    }

    /// Words in this language.
    pub(super) fn localize<'a>(&self, localized: &'a crate::localization::Words) -> &'a str {
        localized.of(self.language)
    }
}

/// The number and the word for what may be lost, in English.
fn loss_phrase(claim: &Loss) -> String {
    let all = match claim.domain {
        FailureDomain::Host => "",
        FailureDomain::Zone => ", with all hosts in it",
    };
    format!("the loss of any {claim}{all}")
}
