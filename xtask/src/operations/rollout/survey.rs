//! What the set-up of a host would touch that is not Lurus's.
//!
//! In: what the host's script answers to `survey`. Out: what the operator has to know before agreeing, and what speaks against it.

use std::collections::BTreeMap;

use lurus_spec::model::Host;
use lurus_spec::targets::hosts::Hosts;

use super::Rollout;
use crate::safety::{Refusal, Risk, Waivers};
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;

#[derive(Debug, Default, PartialEq, Eq)]
struct Survey {
    notes: Vec<String>,
    refusals: Vec<String>,
}

impl Survey {
    fn read(output: &str, host: &Host, waivers: Waivers) -> Self {
        let mut survey = Self::default();
        let (mut closed, mut named) = (Vec::new(), Vec::new());
        for (kind, text) in output.lines().filter_map(|line| line.split_once(' ')) {
            match kind {
                "note" => survey.notes.push(text.to_owned()),
                "refuse" => survey.refusals.push(text.to_owned()),
                "port" => {
                    let (port, program) = text.split_once(' ').unwrap_or((text, ""));
                    if !is_port_open(host, port) {
                        closed.push(format!("\"{port}\""));
                        named.push(match program {
                            "" => port.to_owned(),
                            _ => format!("{port} ({program})"),
                        });
                    }
                }
                // A login shell may print a greeting.
                _ => {}
            }
        }
        let (name, named) = (&host.name, named.join(", "));
        closed.dedup();
        let refusal = Refusal::new(
            Risk::ClosedPort,
            format!(
                "the firewall would close ports on which other programs of {name} listen: {named}"
            ),
            format!(
                "keep them open with `open_ports = [{}]` under [hosts.{name}] in spec/, \
                 or close them with `--anyway`",
                closed.join(", ")
            ),
        );
        let refusal = (!closed.is_empty()).then_some(refusal);
        let waived = waivers.partition_refusals(refusal, &mut survey.refusals);
        survey.notes.extend(waived);
        survey
    }
}

/// Whether the firewall lets everybody in at a port such as `8080/tcp`.
fn is_port_open(host: &Host, port: &str) -> bool {
    let (number, transport) = port.split_once('/').unwrap_or((port, ""));
    let is_udp = transport == "udp";
    let number = number.parse().unwrap_or_default();
    host.is_port_open(number, is_udp) || (number == host.ssh_port() && !is_udp)
}

impl Rollout<'_> {
    /// The notes about each of these hosts. Fails with all that speaks against setting them up.
    pub(crate) fn survey(
        &self,
        names: &[&str],
        waivers: Waivers,
    ) -> Result<BTreeMap<String, Vec<String>>, Failure> {
        self.survey_with(names, waivers, |name| {
            Hosts::run_without_files(self.plan, name, name, "survey")
        })
    }

    /// The same, with the line that asks a host.
    pub(crate) fn survey_with(
        &self,
        names: &[&str],
        waivers: Waivers,
        line: impl Fn(&str) -> String + Sync,
    ) -> Result<BTreeMap<String, Vec<String>>, Failure> {
        let hosts = self.plan.inventory.hosts().iter();
        let hosts = hosts.filter(|host| names.contains(&host.name.as_str()));
        let hosts: Vec<&Host> = hosts.collect();
        let answers = parallel_map(&hosts, |host| self.shell.query(&line(host.name.as_str())));
        let (mut notes, mut refusals) = (BTreeMap::new(), Vec::new());
        for (host, answer) in hosts.into_iter().zip(answers) {
            match answer {
                Ok(output) => {
                    let survey = Survey::read(&output, host, waivers);
                    notes.insert(host.name.to_string(), survey.notes);
                    refusals.extend(survey.refusals);
                }
                Err(why) => refusals.push(format!("cannot survey {}: {why}", host.name)),
            }
        }
        refuse(refusals).map(|()| notes)
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::{name, size};

    use super::*;

    const SAMPLE: &str = "Welcome to node-1\nnote Docker will be installed\nport 22/tcp sshd\nport 8080/tcp nginx\nport 51820/udp \n";

    fn read(output: &str, anyway: bool) -> Survey {
        let name = name!("node-1").as_str().parse().unwrap();
        let host = Host::new(name, 4, size!("8GiB"), size!("50GiB"));
        Survey::read(output, &host, Waivers::of(anyway))
    }

    #[test]
    fn ports_of_other_programs_are_not_closed_unasked() {
        let survey = read(SAMPLE, false);
        assert_eq!(survey.notes, ["Docker will be installed"]);
        let [refusal] = &survey.refusals[..] else {
            panic!("{survey:?}");
        };
        assert!(refusal.contains("listen: 8080/tcp (nginx), 51820/udp:"));
        assert!(refusal.contains(r#"`open_ports = ["8080/tcp", "51820/udp"]`"#));
    }

    #[test]
    fn anyway_closes_ports_and_overrules_nothing_else() {
        let survey = read(&format!("{SAMPLE}refuse ufw is active\n"), true);
        let note = &survey.notes[1];
        assert!(
            note.starts_with("`--anyway` waives closed-port: "),
            "{note}"
        );
        assert!(note.ends_with("8080/tcp (nginx), 51820/udp"), "{note}");
        assert_eq!(survey.refusals, ["ufw is active"]);
    }
}
