//! `--anyway`, and the refusals that it names.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::safety::{Risk, Waivers};
use crate::system::terminal::{WARNING, eprint};

#[derive(Args)]
pub(crate) struct Anyway {
    /// Waive the refusals with these names. Without a name it waives all that the plan lists, except with `--yes`
    #[arg(long, value_name = "REFUSAL", num_args = 0..=1, require_equals = true, value_delimiter = ',', value_parser = risks())]
    anyway: Option<Vec<Risk>>,
}

fn risks() -> impl TypedValueParser<Value = Risk> {
    PossibleValuesParser::new(Risk::WAIVABLE.map(Risk::name)).try_map(|name| {
        let mut all = Risk::WAIVABLE.into_iter();
        all.find(|risk| risk.name() == name)
            .ok_or("no such refusal")
    })
}

impl Anyway {
    /// With `yes`, nobody reads the plan, and the flag may stand in a script that meets other refusals later.
    pub(crate) fn waivers(&self, yes: bool) -> Waivers {
        match self.anyway.as_deref() {
            Some([]) if yes => {
                eprint(&format!(
                    "{WARNING}warning:{WARNING:#} with `--yes`, `--anyway` waives only what it names, as in `--anyway=outage`; \
                     with `--plan` in place of `--yes`, the plan lists the names\n"
                ));
                Waivers::default()
            }
            Some([]) => Waivers::of(true),
            names => Waivers::for_risks(names.unwrap_or_default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        anyway: Anyway,
        cluster: String,
    }

    fn waived_risks(flags: &str, yes: bool) -> Option<Vec<&'static str>> {
        let line = Line::try_parse_from(format!("rollout {flags} shop").split_whitespace());
        let waivers = line.ok()?.anyway.waivers(yes);
        let risks = Risk::WAIVABLE.into_iter();
        Some(
            risks
                .filter(|risk| waivers.covers(*risk))
                .map(Risk::name)
                .collect(),
        )
    }

    #[test]
    fn a_script_waives_only_what_it_names() {
        assert_eq!(waived_risks("", false), Some(vec![]));
        assert_eq!(waived_risks("--anyway", true), Some(vec![]));
        assert_eq!(
            waived_risks("--anyway", false),
            Some(Risk::WAIVABLE.map(Risk::name).into())
        );
        assert_eq!(
            waived_risks("--anyway=outage,host-down --anyway=manual-step", true),
            Some(vec!["outage", "host-down", "manual-step"])
        );
        assert_eq!(waived_risks("--anyway=data-loss", false), None);
    }
}
