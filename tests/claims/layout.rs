//! A cluster as one line of text, such as `zones=abc claim=1h:30s web=0,1 pg=0,1,2`.
//!
//! `zones` has one letter for each host. The name of a component has the numbers of its hosts, and other keys are options.
//! A claim is `1h`, `2h`, `1z` or the letter of a zone, with or without a time.

use std::collections::BTreeMap;

use lurus_spec::prelude::HostRef;
use serde::Serialize;

pub(super) struct Layout {
    /// Descriptions take their texts for ever.
    pub(super) line: &'static str,
    values: BTreeMap<&'static str, &'static str>,
}

/// What the author of a layout claims.
#[derive(Clone, Serialize)]
pub(super) struct Claim {
    pub(super) loss: &'static str,
    pub(super) seconds: Option<u32>,
    pub(super) except: Vec<&'static str>,
}

impl Layout {
    pub(super) fn parse(line: &str) -> Self {
        let line: &'static str = line.to_owned().leak();
        let pairs = line.split_whitespace();
        let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        Self {
            line,
            values: pairs.collect(),
        }
    }

    pub(super) fn get(&self, key: &str) -> Option<&'static str> {
        self.values.get(key).copied()
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    pub(super) fn number(&self, key: &str) -> Option<u32> {
        Some(self.get(key)?.parse().expect("a number"))
    }

    pub(super) fn list(&self, key: &str) -> Vec<&'static str> {
        self.get(key)
            .into_iter()
            .flat_map(|list| list.split(','))
            .collect()
    }

    pub(super) fn zones(&self) -> &'static str {
        self.values["zones"]
    }

    /// The hosts of a component, if the layout has it.
    pub(super) fn hosts_of(&self, component: &str) -> Option<Vec<HostRef>> {
        let hosts = self.get(component)?.split(',');
        Some(
            hosts
                .map(|number| host(number.parse().expect("a host")))
                .collect(),
        )
    }

    /// `claim` and `also`. Both leave out the components in `except`, and `also` those in `spares` too.
    pub(super) fn claims(&self) -> Vec<Claim> {
        let claims = [("claim", Vec::new()), ("also", self.list("spares"))];
        let claims = claims.into_iter().filter_map(|(key, spared)| {
            let mut parts = self.get(key)?.split(':');
            Some(Claim {
                loss: parts.next()?,
                seconds: parts
                    .next()
                    .map(|time| time.trim_end_matches('s').parse().expect("seconds")),
                except: [self.list("except"), spared].concat(),
            })
        });
        claims.collect()
    }
}

pub(super) fn host(number: usize) -> HostRef {
    HostRef::new(format!("h{number}").leak())
}
