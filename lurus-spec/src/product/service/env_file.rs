//! Variables from the text of an env file.

use crate::component::Value;
use crate::literal::__private::MAX_TEXT_BYTES;
use crate::literal::EnvName;
use crate::product::common::MAX_ENTRIES;
use crate::product::service::{Service, rejected_inputs};
use crate::report::Origin;
use crate::text_file::{Dialect, parse_variables};

impl Service {
    /// Calls [`env`](Self::env) for each `NAME=value` line: `.env_file(include_str!("web.env"))`. The text is committed, so it is no
    /// place for secrets. `.env(…)` and `.secret(…)` override its lines, and so do later lines and files.
    ///
    /// Default: none. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn env_file(mut self, text: &str) -> Self {
        if text.len() > MAX_TEXT_BYTES {
            let why = "the env file is larger than 4 MiB; check that it is the intended file";
            self.meta.accept::<()>(
                "env",
                rejected_inputs("the env file", why),
                &Origin::caller(),
            );
            return self;
        }
        let text = text.replace("\r\n", "\n").replace('\r', "\n");
        for (number, variable) in parse_variables(&text, Dialect::Quoted) {
            if self.has_too_many_variables() || self.meta.refused.len() > MAX_ENTRIES {
                break;
            }
            match variable {
                Some((name, text)) => {
                    let mut value = Value::from(text);
                    value.is_default = true;
                    self = self.env(name, value);
                }
                None => {
                    // The line may hold a secret.
                    let line = format!("line {number}");
                    let why = format!(
                        "{line} of the env file is no `NAME=value` on one line without escapes; set this variable with `.env(…)`"
                    );
                    self.meta
                        .accept::<()>("env", rejected_inputs(&line, why), &Origin::caller());
                }
            }
        }
        self
    }

    /// Drops what an env file has set for this variable, and returns whether something else has set it.
    pub(super) fn override_env_file(&mut self, name: &EnvName) -> bool {
        if self.has_too_many_variables() {
            return false;
        }
        // A line of an env file is the only entry with its name.
        match self
            .variables
            .iter()
            .position(|set| set.value.name == *name)
        {
            Some(at) if self.variables[at].value.value.is_default => {
                self.variables.remove(at);
                false
            }
            Some(_) => true,
            None => self.secrets.iter().any(|set| set.value.name == *name),
        }
    }

    /// The service will be refused, so further variables are not worth a search.
    fn has_too_many_variables(&self) -> bool {
        self.variables.len().max(self.secrets.len()) > MAX_ENTRIES
    }
}
