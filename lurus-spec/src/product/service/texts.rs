//! The texts of a service, for the rules that read them.

use crate::component::{FreeText, TextLocation};
use crate::model::{Setting, Settings as _};
use crate::product::service::Service;
use crate::product::service::command::join_words;

impl Service {
    /// Its variables, files and commands, and all other options as they print.
    pub(in crate::product) fn texts(&self) -> Vec<FreeText> {
        let variables = self.variables.iter().map(|Setting { value, origin }| {
            FreeText::new(
                TextLocation::Variable(value.name.clone()),
                &value.value,
                origin,
            )
        });
        let files = self.files.iter().map(|Setting { value, origin }| {
            FreeText::new(
                TextLocation::File(value.path.clone()),
                self.content(value),
                origin,
            )
        });
        let commands = self.commands().map(|(option, words, origin)| {
            FreeText::new(TextLocation::Option(option), join_words(words), origin)
        });
        let mut others = self.settings();
        others.retain(|set| !matches!(set.option, "env" | "secret" | "file" | "fill"));
        others.retain(|set| self.commands().all(|(option, ..)| option != set.option));
        let others = others
            .into_iter()
            .map(|set| FreeText::new(TextLocation::Option(set.option), set.value, &set.origin));
        variables
            .chain(files)
            .chain(commands)
            .chain(others)
            .collect()
    }
}
