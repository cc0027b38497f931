//! The encryption state of each store, and what remains unencrypted.
//!
//! In: facts and phrases. Out: blocks; none for a cluster without encryption.

use std::collections::BTreeSet;

use crate::check::plaintext::{Kind, plaintext_connections};
use crate::markdown::{Block, Markdown};
use crate::runbook::Facts;
use crate::runbook::blocks::{heading, sentence, table_header};
use crate::runbook::phrases::Phrases;

pub(super) fn encryption_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let stores = &facts.plan().encryption_states;
    if !stores.values().any(|store| store.state.is_served()) {
        return Vec::new();
    }
    let states = stores.iter().map(|(name, store)| {
        let means = phrases.encryption_states[store.state as usize];
        vec![
            Markdown::text(name),
            Markdown::code(store.state.as_str()),
            Markdown::text(means),
        ]
    });
    let mut blocks = vec![
        heading(2, phrases.encryption),
        Block::Table(table_header(phrases.encryption_header), states.collect()),
    ];
    let mut rows = BTreeSet::new();
    for (network, connections) in
        plaintext_connections(&facts.checked.declarations, &facts.checked.site)
    {
        for connection in connections {
            rows.insert((network, connection.kind, connection.from, connection.to));
        }
    }
    let rows = rows.iter().map(|(network, kind, from, to)| {
        let [passwords, requests, peers, metrics] = phrases.plaintext_kinds;
        let what = match kind {
            Kind::Login => passwords,
            Kind::Query => requests,
            Kind::Consensus => peers,
            Kind::Scrape => metrics,
        };
        vec![
            Markdown::text(network.name()),
            Markdown::text(from),
            Markdown::text(to),
            Markdown::text(what),
        ]
    });
    match rows.len() {
        0 => blocks.push(sentence(phrases.no_plaintext)),
        _ => blocks.extend([
            sentence(phrases.plaintext_intro),
            Block::Table(table_header(phrases.plaintext_header), rows.collect()),
        ]),
    }
    blocks
}
