//! Replication slots for outside consumers, such as Debezium, a subscriber or Barman.
//!
//! In: slots that an author names. Out: settings of Patroni, which drops every other slot when a member restarts, and gives these to
//! each member, so that a consumer resumes after a failover.

use std::collections::BTreeMap;
use std::fmt;

use crate::component::{Check, Rule, View, did_you_mean, label_origins};
use crate::literal::{LiteralError, literal};
use crate::model::Setting;
use crate::product::postgres::common::SqlName;
use crate::product::postgres::patroni::Patroni;
use crate::report::Report;
use crate::yaml::{Node, map};

literal! {
    /// The name of a replication slot: at most 63 of `a`–`z`, `0`–`9` and `_`.
    pub struct SlotName(check_name);
}

fn check_name(text: &str) -> Result<(), LiteralError> {
    let fits = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    if (1..=63).contains(&text.len()) && text.bytes().all(fits) {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the name of a replication slot",
        text,
        "write lower-case letters, digits and `_`, such as `debezium`",
    ))
}

/// A slot for the changes of one database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::product) struct LogicalSlot {
    pub(super) name: SlotName,
    pub(super) database: SqlName,
}

/// `debezium of orders`
impl fmt::Display for LogicalSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.name, self.database)
    }
}

/// The slots as Patroni reads them.
pub(super) fn settings(patroni: &Patroni) -> Node {
    let slots = patroni.logical_slots.iter().map(|set| {
        let LogicalSlot { name, database } = &set.value;
        let slot = map([
            ("type", "logical"),
            ("database", database.as_str()),
            // The only one that every image has.
            ("plugin", "pgoutput"),
        ]);
        (name.to_string(), slot)
    });
    let copied = patroni.physical_slots.iter();
    let copied = copied.map(|set| (set.value.to_string(), map([("type", "physical")])));
    map(slots.chain(copied))
}

/// The publications that are described in a database.
pub(super) fn publications<'p>(patroni: &'p Patroni, database: &SqlName) -> Vec<&'p str> {
    let databases = patroni.databases.iter().map(|set| &set.value);
    let own = databases.filter(|own| own.name == *database);
    let publications = own.flat_map(|own| &own.publications);
    publications.map(|own| own.name.as_str()).collect()
}

pub(in crate::product::postgres) const SLOTS: Rule = Rule {
    code: "L1413",
    ensures: "Ensure replication slots survive a restart and a failover.",
    explain: r#"Debezium and subscribers read the WAL from a position that a logical replication slot stores. Patroni
drops each slot that it does not know when a member restarts, and a new primary does not have the old primary's slots. The consumer then
misses the changes in between. Describe its slot, and Patroni keeps it on every member:

    Patroni::new("pg")
        .database(SqlDatabase::new("orders").publication("dbz_publication"))
        .logical_slot("debezium", "orders")

The publication has to be older than the slot. Otherwise PostgreSQL 17 answers every read with `publication does not exist`, and 18 skips the
earlier rows. A described one is created first, also on `local` and on a new site. If your migrations choose its tables, describe it with
`.empty_publication(…)`, and let them run `ALTER PUBLICATION … ADD TABLE …`. One that exists already is left as it is.

The slot also sets `wal_level`, which logical decoding needs. The slot exists before its consumer, so a subscription
uses it with `WITH (create_slot = false, slot_name = 'debezium')`. For Barman, which streams all WAL, write
`.physical_slot("barman")`; it needs no `wal_level`.

Without a logical slot, `wal_level = logical` only produces more WAL: remove it."#,
    source: "Patroni 4.1, dynamic configuration: slots; seen: a slot that is not described is dropped when its member restarts",
    check: Check::Described(check_slots),
};

fn check_slots(view: &View<'_>, report: &mut Report) {
    for (patroni, _) in view.all::<Patroni>() {
        let component = &patroni.meta.name.value;
        let databases = patroni.contents().databases();
        let mut levels = patroni.parameters.iter();
        let level = levels.find(|set| set.value.has_name("wal_level"));
        let is_logical = |text: &str| text.eq_ignore_ascii_case("logical");
        let level = level.map(|set| (&set.origin, is_logical(set.value.value.as_str())));
        match (level, patroni.logical_slots.first()) {
            (Some((origin, true)), None) => {
                let database = databases.first().map_or("…", String::as_str);
                report.push(
                    SLOTS
                        .warning(format!(
                            "logical replication slots of `{component}` are dropped when a member restarts"
                        ))
                        .primary(origin.clone(), "enables logical decoding, but no slot is described")
                        .help(format!(
                            "write `.logical_slot(\"NAME\", \"{database}\")` for each consumer, instead of this line"
                        )),
                );
            }
            (Some((origin, false)), Some(slot)) => report.push(
                SLOTS
                    .error(format!(
                        "the `wal_level` of `{component}` is too low for logical decoding"
                    ))
                    .primary(origin.clone(), "set here")
                    .secondary(slot.origin.clone(), "needs it")
                    .help("remove `wal_level`: it follows from the slot"),
            ),
            _ => {}
        }
        for Setting { value, origin } in &patroni.logical_slots {
            let database = &value.database;
            if !databases.iter().any(|known| known == database.as_str()) {
                let known = databases.iter().map(String::as_str);
                let otherwise = "describe it with `.database(…)`".to_owned();
                report.push(
                    SLOTS
                        .error(format!("`{component}` has no database `{database}`"))
                        .primary(origin.clone(), "this slot needs it")
                        .help(did_you_mean(database.as_str(), known, otherwise)),
                );
            } else if publications(patroni, database).is_empty() {
                report.push(
                    SLOTS
                        .error(format!("slot `{}` may be created before its publication", value.name))
                        .primary(origin.clone(), format!("`{database}` has no publication"))
                        .help(format!(
                            "write `.database(SqlDatabase::new(\"{database}\").empty_publication(\"NAME\"))`, with the name that the consumer reads; or `.publication(…)` for all tables"
                        )),
                );
            }
        }
        for Setting { value, origin } in &patroni.databases {
            let all = value
                .publications
                .iter()
                .find(|publication| publication.has_all_tables);
            if let (Some(all), Some(source)) = (all, &value.source) {
                report.push(
                    SLOTS
                        .error(format!("`{}` would publish Lurus's own tables while `{}` moves in", all.name, value.name))
                        .primary(origin.clone(), "a publication of all tables")
                        .secondary(source.origin.clone(), "the way back records changes in tables here")
                        .help("write `.empty_publication(…)`, or add the publication when the move is finished"),
                );
            }
        }
        let logical = patroni.logical_slots.iter();
        let logical = logical.map(|set| (&set.value.name, &set.origin));
        let physical = patroni.physical_slots.iter();
        let all = logical.chain(physical.map(|set| (&set.value, &set.origin)));
        let mut known = BTreeMap::new();
        for (name, origin) in all {
            let Some(first) = known.insert(name, origin) else {
                continue;
            };
            let title = format!("slot `{name}` of `{component}` is described twice");
            let places = [first, origin].map(|origin| (origin, "here".to_owned()));
            let finding = label_origins(SLOTS.error(title), places);
            report.push(finding.help("give each consumer its own slot"));
        }
    }
}
