//! The fields of a team's rules, for `settings.txt`.

use super::{CustomRule, CustomRuleGroup, CustomRules, Located, LocatedText};
use crate::literal::Duration;
use crate::model::RuleFile;
use crate::model::leaves::{Leaves, Nested};

impl Nested for RuleFile {
    fn file_bytes(&self) -> Option<usize> {
        Some(self.text.len())
    }

    fn leaves(&self, leaves: &mut Leaves) {
        leaves.item("", &self.path);
        let file = CustomRules::read(self);
        leaves.key(&file.stem);
        for group in &file.groups {
            leaves.add_nested("group", &|leaves| group.leaves(leaves));
        }
    }
}

impl Nested for CustomRuleGroup {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            interval,
            query_offset,
            limit,
            labels,
            rules,
        } = self;
        leaves.set_origin(&name.origin);
        leaves.name(&name.value);
        add_time(leaves, "interval", interval.as_ref());
        add_time(leaves, "query_offset", query_offset.as_ref());
        leaves.optional("limit", limit);
        add_texts(leaves, "labels", labels);
        for rule in rules {
            leaves.add_nested("rule", &|leaves| rule.leaves(leaves));
        }
    }
}

impl Nested for CustomRule {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            kind,
            name,
            expression,
            for_duration,
            keep_firing,
            labels,
            annotations,
        } = self;
        leaves.set_origin(&name.origin);
        leaves.key(&name.value);
        leaves.value("", kind);
        leaves.value_at("expr", &expression.text, &expression.origin);
        add_time(leaves, "for", for_duration.as_ref());
        leaves.optional("keep_firing_for", keep_firing);
        add_texts(leaves, "labels", labels);
        add_texts(leaves, "annotations", annotations);
    }
}

fn add_time(leaves: &mut Leaves, field: &str, time: Option<&Located<Duration>>) {
    if let Some(Located { value, origin }) = time {
        leaves.value_at(field, value, origin);
    }
}

fn add_texts(leaves: &mut Leaves, field: &str, texts: &[(Located<String>, LocatedText)]) {
    for (key, text) in texts {
        leaves.entry(field, &key.value, &text.text, &text.origin);
    }
}
