//! Compares two firewalls of a host. Input: the old and the new text of its `nftables.conf`. Output: whether the new one
//! shuts out callers, and who listens on another port. This module must not depend on any product.

use std::collections::BTreeSet;

use lurus_spec::targets::AllowedCallers;

fn destination<'t>(rule: &AllowedCallers<'t>) -> [&'t str; 3] {
    [rule.interfaces, rule.to, rule.port]
}

/// Whether one rule lets in all callers of the other.
fn covers(one: &AllowedCallers<'_>, other: &AllowedCallers<'_>) -> bool {
    let (from, others) = (&one.from, &other.from);
    destination(one) == destination(other)
        && from.prefix() <= others.prefix()
        && from.overlaps(others)
}

/// Whether one filter refuses callers that the other one lets in.
pub(super) fn refuses_more_callers(filter: &str, other: &str) -> bool {
    let (own, others) = (AllowedCallers::parse(filter), AllowedCallers::parse(other));
    // A large cluster has thousands of callers, and few of them change.
    let key = |rule| (destination(rule), rule.from);
    let same: BTreeSet<_> = own.iter().map(key).collect();
    let mut others = others.iter().filter(|&rule| !same.contains(&key(rule)));
    others.any(|rule| !own.iter().any(|own| covers(own, rule)))
}

/// The groups that listen on other ports than before, each with a new port.
pub(super) fn moved_listeners(before: &str, after: &str) -> BTreeSet<(String, String)> {
    let (old, new) = (AllowedCallers::parse(before), AllowedCallers::parse(after));
    let [had, has] = [&old, &new].map(|rules| BTreeSet::from_iter(rules.iter().map(destination)));
    let removed = old.iter().filter(|rule| !has.contains(&destination(rule)));
    let removed: BTreeSet<&str> = removed.map(|rule| rule.group).collect();
    let come = new.iter().filter(|rule| !had.contains(&destination(rule)));
    let come = come.filter(|rule| removed.contains(rule.group));
    come.map(|rule| (rule.group.to_owned(), rule.port.to_owned()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEFORE: &str = "
        # store
        ip saddr { 10.0.1.11, 10.0.1.12 } ip daddr 10.0.1.13 tcp dport { 5432, 8008 } accept

        # web
        ip daddr 10.0.1.13 tcp dport { 80 } accept
";

    #[track_caller]
    fn check(change: (&str, &str), rejects: bool, admits: bool) {
        let after = BEFORE.replace(change.0, change.1);
        assert_ne!(after, BEFORE);
        let found = (
            refuses_more_callers(&after, BEFORE),
            refuses_more_callers(BEFORE, &after),
        );
        assert_eq!(found, (rejects, admits), "{after}");
    }

    #[test]
    fn only_a_client_that_loses_a_port_is_shut_out() {
        check(("5432", "5440"), true, true);
        check(("10.0.1.11, 10.0.1.12", "10.0.1.11"), true, false);
        check(("10.0.1.11, 10.0.1.12", "10.0.1.0/24"), false, true);
        check(("ip saddr { 10.0.1.11, 10.0.1.12 } ", ""), false, true);
        check(("{ 80 }", "{ 80, 443 }"), false, true);
        check(("# web", "# site"), false, false);
    }

    #[test]
    fn a_group_that_only_opens_a_port_has_not_moved() {
        let moved = |old, new| moved_listeners(BEFORE, &BEFORE.replace(old, new));
        let expected = ("store".to_owned(), "5440".to_owned());
        assert_eq!(moved("5432", "5440"), BTreeSet::from([expected]));
        assert!(moved("{ 80 }", "{ 80, 443 }").is_empty());
        assert!(moved("5432, ", "").is_empty());
    }
}
