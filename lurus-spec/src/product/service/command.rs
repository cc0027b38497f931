//! The commands of a service: their setters, and the rule that keeps secrets out of them.

use std::fmt;

use crate::component::{Check, EndpointRef, IntoValue, Part, Rule, Value, View, name_of};
use crate::literal::Input;
use crate::model::Setting;
use crate::model::leaves::{Leaves, Nested};
use crate::plan::{Text, has_token_characters};
use crate::product::service::{ProbeTool, Service, rejected_inputs};
use crate::report::{Origin, Report};

/// The words of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WordList(pub Vec<Value>);

/// A command as a list of arguments.
#[diagnostic::on_unimplemented(
    message = "a command is a list of arguments, not `{Self}`",
    label = "no shell splits this",
    note = "write `[\"bundle\", \"exec\", \"puma\"]`, or `[\"sh\", \"-c\", \"…\"]` if the command needs a shell"
)]
pub trait Arguments<T> {
    /// The arguments, in order.
    fn arguments(self) -> impl Iterator<Item = T>;
}

#[diagnostic::do_not_recommend]
impl<T, I: IntoIterator<Item = T>> Arguments<T> for I {
    fn arguments(self) -> impl Iterator<Item = T> {
        self.into_iter()
    }
}

const COMBINE_COMMANDS_HELP: &str =
    r#"run both in one command, as in `["sh", "-c", "FIRST && exec SECOND"]`"#;

impl Service {
    /// Runs this command instead of the image's own. To mix text and values, write `args!["serve", "--port", Own::port("http")]`.
    ///
    /// Default: the image's own. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn command<T: IntoValue>(mut self, words: impl Arguments<T>) -> Self {
        self.command = self.set_command("command", words, |_| None);
        self
    }

    /// Sets up each new instance by running this command inside it, before an edge sends users to it.
    ///
    /// Default: nothing. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn setup<T: IntoValue>(mut self, words: impl Arguments<T>) -> Self {
        let why = "a command has at least one word; write it, or leave `.setup` out";
        if let Some(new) = self.set_command("setup", words, |words| words.is_empty().then_some(why))
        {
            self.meta
                .set_once("setup", &mut self.setup, new, COMBINE_COMMANDS_HELP);
        }
        self
    }

    /// Runs this command once for each release, with the new image and the variables of the service, before any instance changes.
    ///
    /// Default: nothing. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn migrate<T: IntoValue>(mut self, words: impl Arguments<T>) -> Self {
        let why = "a command has at least one word; write it, or leave `.migrate` out";
        if let Some(new) =
            self.set_command("migrate", words, |words| words.is_empty().then_some(why))
        {
            self.meta
                .set_once("migrate", &mut self.migrate, new, COMBINE_COMMANDS_HELP);
        }
        self
    }

    /// Replaces the image's entrypoint, and with it the image's command.
    ///
    /// Default: the image's own. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn entrypoint<T: IntoValue>(mut self, words: impl Arguments<T>) -> Self {
        self.entrypoint = self.set_command("entrypoint", words, entrypoint_error);
        self
    }

    /// Gives the migration another entrypoint than the instances.
    ///
    /// Default: that of the instances. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn migrate_entrypoint<T: IntoValue>(mut self, words: impl Arguments<T>) -> Self {
        self.migrate_entrypoint = self.set_command("migrate_entrypoint", words, entrypoint_error);
        self
    }

    /// `validation_error` says why the option cannot have these words.
    #[track_caller]
    fn set_command<T: IntoValue>(
        &mut self,
        option: &'static str,
        args: impl Arguments<T>,
        validation_error: impl Fn(&[Value]) -> Option<&'static str>,
    ) -> Option<Setting<WordList>> {
        const PRIVATE_USE_ERROR: &str =
            "a word has characters of a Unicode private use area; leave them out";
        let origin = Origin::caller();
        let args = Vec::from_iter(args.arguments().map(IntoValue::into_value));
        let has_tokens = args.iter().flat_map(Value::texts).any(has_token_characters);
        let args = match validation_error(&args).or(has_tokens.then_some(PRIVATE_USE_ERROR)) {
            Some(why) => rejected_inputs(&args.first().map_or_default(outline), why),
            None => Input::Valid(WordList(args)),
        };
        let args = self.meta.accept(option, args, &origin)?;
        Some(Setting::new(args, origin))
    }

    /// The words of each option that takes a command.
    pub(super) fn commands(&self) -> impl Iterator<Item = (&'static str, &[Value], &Origin)> {
        let lists = [
            ("entrypoint", &self.entrypoint),
            ("command", &self.command),
            ("migrate_entrypoint", &self.migrate_entrypoint),
            ("migrate", &self.migrate),
            ("setup", &self.setup),
        ];
        let lists = lists.into_iter().filter_map(|(option, set)| {
            let Setting { value, origin } = set.as_ref()?;
            Some((option, &value.0[..], origin))
        });
        let probe = self.probe_with.iter().filter_map(|set| match &set.value {
            ProbeTool::Command(args) => Some(("probe_with", &args[..], &set.origin)),
            ProbeTool::Wget | ProbeTool::Curl => None,
        });
        lists.chain(probe)
    }

    /// Each command line that runs in its image, with the option that sets it, and with `…` for each value.
    pub(super) fn command_lines(&self) -> Vec<(&'static str, Setting<Vec<String>>)> {
        let lines = self.commands().filter_map(|(option, words, origin)| {
            let entrypoint = match option {
                "entrypoint" if self.command.is_some() => return None,
                "migrate_entrypoint" => return None,
                "command" => self.entrypoint.as_ref(),
                "migrate" => self.entrypoint_of_migration(),
                _ => None,
            };
            let before = entrypoint.into_iter().flat_map(|set| &set.value.0);
            let line = before.chain(words).map(outline).collect();
            Some((option, Setting::new(line, origin.clone())))
        });
        lines.collect()
    }

    pub(super) fn entrypoint_of_migration(&self) -> Option<&Setting<WordList>> {
        let custom_entrypoint = self.migrate_entrypoint.as_ref();
        custom_entrypoint.or(self.entrypoint.as_ref())
    }
}

/// The words of a command on one target; empty if it is not set.
pub(super) fn resolve_command(
    command: Option<&Setting<WordList>>,
    resolve: impl FnMut(&Value) -> Text,
) -> Vec<Text> {
    let args = command.into_iter().flat_map(|set| &set.value.0);
    args.map(resolve).collect()
}

fn entrypoint_error(args: &[Value]) -> Option<&'static str> {
    let mut texts = args.iter().flat_map(Value::texts);
    if args.first().is_none_or(|word| outline(word).is_empty()) {
        Some(
            "it names no program; to bypass the image's entrypoint, write the first word of the command here",
        )
    } else if texts.any(|text| text.contains(char::is_control)) {
        Some("a word has several lines or control characters; put a script into a `.file(…)`")
    } else {
        None
    }
}

fn outline(word: &Value) -> String {
    let parts = word.parts().iter().map(|part| {
        let Part::Text(text) = part else {
            return "…";
        };
        text.as_str()
    });
    parts.collect()
}

/// The words of a command as one value, for the rules that read text.
pub(super) fn join_words(args: &[Value]) -> Value {
    let line = args.iter().cloned().reduce(|line, word| line + " " + word);
    line.unwrap_or_default()
}

/// Records a command in `settings.txt`.
pub(super) fn record_command(leaves: &mut Leaves, field: &str, args: &[Value]) {
    leaves.command(field, &Vec::from_iter(args.iter().map(Value::full_text)));
}

impl fmt::Display for WordList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        join_words(&self.0).fmt(f)
    }
}

impl Nested for WordList {
    fn leaves(&self, leaves: &mut Leaves) {
        record_command(leaves, "", &self.0);
    }
}

pub(super) const SECRET_ARGUMENT: Rule = Rule {
    code: "L1285",
    ensures: "Ensure no command of a service has a secret among its arguments.",
    explain: r#"Every user of a host can read the arguments of its processes, also of those in containers. The arguments of a setup are in
sudo's log too. So a command may have addresses, ports and names, but no password, no key and no URL with a login.

Pass a secret in a variable or a file, and tell the program where it is:

    .env("DATABASE_URL", pg.primary().dsn("app"))
    .file("/secrets/admin", &admin_password)
    .setup(args!["shop", "create-owner", "--password-file", "/secrets/admin", "--port", Own::port("http")])"#,
    source: "proc(5): /proc/PID/cmdline is readable by all users",
    check: Check::Described(check_secret_arguments),
};

fn check_secret_arguments(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    let endpoint = |to: &EndpointRef| declared.get(&to.component)?.endpoint(&to.endpoint);
    let has_login = |to: &EndpointRef| {
        let last =
            endpoint(to).and_then(|found| found.backend.as_ref().map_or(Some(found), endpoint));
        last.is_some_and(|last| last.login.is_some())
    };
    let secret = |part: &Part| {
        if let Part::Secret(name) = part {
            Some(format!("the secret `{name}`"))
        } else if let Part::Password(to) | Part::PasswordOf { endpoint: to, .. } = part {
            Some(format!("a password of `{}`", to.component))
        } else if let Part::Urls { endpoint: to, .. } = part {
            has_login(to).then(|| format!("the password in the URL of `{}`", to.component))
        } else {
            None
        }
    };
    for (service, _) in view.all::<Service>() {
        for (option, words, origin) in service.commands() {
            let Some(what) = words.iter().flat_map(Value::parts).find_map(secret) else {
                continue;
            };
            let name = name_of(service);
            report.push(
                SECRET_ARGUMENT
                    .error(format!("`.{option}` of `{name}` has a secret in its command line"))
                    .primary(origin.clone(), format!("`ps` would show {what}"))
                    .help("pass it with `.env(\"NAME\", …)` or `.file(\"/secrets/NAME\", …)`, and let the program read it there"),
            );
        }
    }
}
