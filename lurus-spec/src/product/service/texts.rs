//! The texts and commands of a service, for the rules that read them.

use crate::component::{FreeText, TextPlace};
use crate::model::{Setting, Settings as _};
use crate::product::service::{ProbeTool, Service};

impl Service {
    /// Its variables, its files, and all other options as they print.
    pub(in crate::product) fn texts(&self) -> Vec<FreeText> {
        let variables = self.variables.iter().map(|Setting { value, origin }| {
            FreeText::new(
                TextPlace::Variable(value.name.clone()),
                &value.value,
                origin,
            )
        });
        let files = self.files.iter().map(|Setting { value, origin }| {
            FreeText::new(
                TextPlace::File(value.path.clone()),
                self.content(value),
                origin,
            )
        });
        let mut others = self.settings();
        others.retain(|set| !matches!(set.option, "env" | "secret" | "file" | "fill"));
        let others = others
            .into_iter()
            .map(|set| FreeText::new(TextPlace::Option(set.option), set.value, &set.origin));
        variables.chain(files).chain(others).collect()
    }

    /// Each command line that runs in its image, with the option that sets it.
    pub(super) fn command_lines(&self) -> Vec<(&'static str, Setting<Vec<String>>)> {
        let mut lines = Vec::new();
        let container = self.container();
        let alone = self.entrypoint.clone().filter(|_| self.command.is_none());
        for (option, before, set) in [
            ("entrypoint", &[][..], &alone),
            ("command", &container.entrypoint[..], &self.command),
            (
                "migrate",
                &container.migration_entrypoint[..],
                &self.migrate,
            ),
            ("setup", &[][..], &self.setup),
        ] {
            if let Some(set) = set {
                let words = [before, &set.value.0].concat();
                lines.push((option, Setting::new(words, set.origin.clone())));
            }
        }
        if let Some(Setting {
            value: ProbeTool::Command(words),
            origin,
        }) = &self.probe_with
        {
            lines.push(("probe_with", Setting::new(words.clone(), origin.clone())));
        }
        lines
    }
}
