//! A block of Nginx that sets one header inherits no other. So each block gets its lists in full, with each header once.

use std::collections::BTreeSet;

use crate::model::Setting;
use crate::plan::DeniedPath;
use crate::product::common::http::nginx_syntax::Statement;
use crate::product::nginx::headers::STRIP_AUTHORIZATION;
use crate::product::nginx::location::{Location, has_custom_upstream};
use crate::product::nginx::parsed::statements;
use crate::product::nginx::{Nginx, NginxDirective};

/// The directives that Nginx inherits in this way, and of which some are generated.
const LIST_DIRECTIVES: [&str; 5] = [
    "add_header",
    "grpc_set_header",
    "limit_conn",
    "proxy_hide_header",
    "proxy_set_header",
];

/// A directive of [`LIST_DIRECTIVES`], and the header or zone that it is about.
pub(super) type Key = (&'static str, String);

pub(super) fn key(statement: &Statement<'_>) -> Option<Key> {
    let list = LIST_DIRECTIVES
        .into_iter()
        .find(|list| *list == statement.name())?;
    let subject = statement.word(1).to_ascii_lowercase();
    match (list, subject.as_str()) {
        // Their values add up.
        ("add_header", "link" | "set-cookie" | "vary") => Some((list, statement.text.to_owned())),
        _ => Some((list, subject)),
    }
}

/// The generated and the author's statements of one block.
#[derive(Default)]
pub(in crate::product::nginx) struct Block {
    pub(in crate::product::nginx) lines: Vec<String>,
    /// The entries of all lists that apply in it.
    entries: Vec<(Key, String)>,
}

impl Block {
    /// A block inside this one. `denied` are the paths that no `location` in it may serve.
    pub(in crate::product::nginx) fn nested_block(
        &self,
        nginx: &Nginx,
        generated: &[String],
        custom: &[Setting<NginxDirective>],
        denied: &[DeniedPath],
    ) -> Self {
        let custom = statements(custom);
        let replaced: BTreeSet<Key> = custom.iter().filter_map(key).collect();
        let generated_statements: Vec<Statement<'_>> = generated
            .iter()
            .flat_map(|line| Statement::parse(line))
            .filter(|statement| key(statement).is_none_or(|key| !replaced.contains(&key)))
            .chain(custom)
            .collect();
        self.merged(nginx, &generated_statements, denied, true)
    }

    fn merged(
        &self,
        nginx: &Nginx,
        statements: &[Statement<'_>],
        denied: &[DeniedPath],
        is_for_services: bool,
    ) -> Self {
        let mut keys: BTreeSet<Key> = statements.iter().filter_map(key).collect();
        // Where the edge asks for no password, the header is the service's.
        if statements
            .iter()
            .any(|one| one.words == ["auth_basic", "off"])
        {
            let removing = self
                .entries
                .iter()
                .filter(|(_, line)| line == STRIP_AUTHORIZATION);
            keys.extend(removing.map(|(key, _)| key.clone()));
        }
        let lists: BTreeSet<&str> = keys.iter().map(|(list, _)| *list).collect();
        let mut block = Self::default();
        for (key, line) in &self.entries {
            if keys.contains(key) || (key.0 == "proxy_set_header" && !is_for_services) {
                continue;
            }
            if lists.contains(key.0) {
                block.lines.push(line.clone());
            }
            block.entries.push((key.clone(), line.clone()));
        }
        for statement in statements {
            let entry = key(statement).map(|key| (key, statement.text.to_owned()));
            block.entries.extend(entry);
        }
        for statement in statements {
            let line = block.render_statement(nginx, statement, denied);
            block.lines.push(line);
        }
        block
    }

    fn render_statement(
        &self,
        nginx: &Nginx,
        statement: &Statement<'_>,
        mut denied: &[DeniedPath],
    ) -> String {
        let children = statement.children();
        if children.is_empty() {
            return statement.text.to_owned();
        }
        let mut lines = Vec::new();
        if let Some(location) = Location::parse_public(statement) {
            // One that names a denied path is a deliberate exception.
            if denied.iter().any(|path| path.matches(location.path)) {
                denied = &[];
            }
            for pattern in DeniedPath::patterns(denied) {
                lines.push(format!("if ($uri ~* \"{pattern}\") {{ return 404; }}"));
            }
        }
        let is_for_services = !has_custom_upstream(nginx, statement);
        lines.extend(self.merged(nginx, &children, denied, is_for_services).lines);
        statement.with_children(&lines)
    }
}
