//! Checks that the description accepts the settings that its targets do not support.

use crate::component::{Check, Rule, label_origins};
use crate::localization::format_list;
use crate::model::{Omitted, missing_effect};
use crate::plan::{Plan, Unsupported};
use crate::report::Report;

pub(super) const UNSUPPORTED_SETTING_RULE: Rule = Rule {
    code: "L0920",
    ensures: "Ensure every setting takes effect on at least one target, or the description accepts that it does not.",
    explain: r#"One description is generated for several targets, and not every target supports every setting: local
Docker has no separate hosts that could be lost, a host cannot start parts of the cluster alone, and pods are not on the
networks of a site. A setting may have no effect on some targets as long as one target of the cluster supports it. A
setting that none of them supports has no effect at all, but readers assume that it works. An example is `.liveness(…)`
in a cluster whose targets never restart a program that stops responding.

Remove the setting. If the description is shared with a cluster that has a target with support for it, declare that this
cluster does without it:

    cluster.omit(TargetFeature::Liveness, "hosts");

A component that a target cannot generate at all, such as a systemd service on the hosts, is left out as a whole. So is
a component whose settings are lost because the platform does its job in its own way:

    cluster.omit(&vip, "local");

The runbook lists the settings that each target does not support. `cargo xtask options` shows for each option on which
targets it has no effect."#,
    source: "each target's own answer to what it has (`Target::has`), and what each option needs (`needs = …`)",
    check: Check::Planned(check_unsupported),
};

pub(super) const OMITTED_FEATURE_RULE: Rule = Rule {
    code: "L0921",
    ensures: "Ensure every feature that a target is declared to do without is needed by a setting and missing on the target.",
    explain: r#"`cluster.omit(TargetFeature::Stacks, "hosts")` declares that a target does without a feature that settings need. If no
setting needs the feature, or the target has it, the line is wrong: readers believe that something is lost. If a
setting that needs the feature is added later, its loss is accepted without a finding.

Remove the line."#,
    source: "the meaning of `Cluster::omit`",
    check: Check::Planned(check_omitted_features),
};

fn check_unsupported(plan: &Plan, report: &mut Report) {
    for unmet in &plan.unsupported {
        let Unsupported {
            on,
            what,
            said: unsupported_option,
            ..
        } = unmet;
        if unmet.accepted.is_some() || !unmet.needs_acceptance {
            continue;
        }
        let options = match unsupported_option.as_slice() {
            [one] => one.to_string(),
            several => {
                let options = several
                    .iter()
                    .filter_map(|unsupported_option| unsupported_option.option);
                format_list(options.map(|option| format!("`{option}`")))
            }
        };
        let places = unsupported_option.iter().map(|unsupported_option| {
            let text = match unsupported_option.option {
                Some(_) => unsupported_option.to_string(),
                None => {
                    "a systemd service on the hosts, which this target does not set up".to_owned()
                }
            };
            (&unsupported_option.origin, text)
        });
        let finding = UNSUPPORTED_SETTING_RULE.error(format!("`{on}` does not support {options}"));
        let finding = label_origins(finding, places);
        let without = format!("write `cluster.omit({what}, \"{on}\")` if `{on}` can do without it");
        report.push(match what {
            Omitted::TargetFeature(ability) => finding
                .note(format!("on `{on}`, {}", missing_effect(*ability)))
                .note("no other target of this cluster supports it either")
                .help(format!("remove it, or {without}")),
            Omitted::Component(name) => match plan.platform_provided.get(name) {
                Some(duty) => finding
                    .note(format!(
                        "the platform {}, in its own way",
                        duty.description()
                    ))
                    .help(format!(
                        "{without}, or `cluster.keep({what}, \"{on}\")` if it cannot"
                    )),
                None => finding.help(without),
            },
        });
    }
}

fn check_omitted_features(plan: &Plan, report: &mut Report) {
    for unmet in &plan.unsupported {
        let Unsupported { on, what, said, .. } = unmet;
        if let (Some(origin), [], Omitted::TargetFeature(_)) =
            (&unmet.accepted, said.as_slice(), what)
        {
            report.push(
                OMITTED_FEATURE_RULE
                    .error(format!("`{on}` does not need to omit `{what}`"))
                    .primary(origin.clone(), "this line has no effect")
                    .help("remove the line"),
            );
        }
    }
}
