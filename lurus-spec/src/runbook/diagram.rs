//! The connections between components, as a Mermaid diagram.
//!
//! Forges lay it out, so it has no coordinates that a new component would move.

use crate::markdown::{Block, Markdown};
use crate::runbook::picture::{MAX_COMPONENTS, Topology};

/// `None` if there is nothing to draw, or too much to read.
pub(super) fn diagram(topology: &Topology) -> Option<Block> {
    let components = &topology.components;
    if components.is_empty() || components.len() > MAX_COMPONENTS {
        return None;
    }
    let mut text = "```mermaid\nflowchart TD\n".to_owned();
    for (index, component) in components.iter().enumerate() {
        let (name, kind) = (&component.name, escape_label(&component.kind));
        let node_id = mermaid_id("c", name);
        let caption = match component.members {
            0 => kind,
            members => format!("{kind} × {members}"),
        };
        text += &format!("  {node_id}[\"{name}<br/>{caption}\"]\n");
        for (range, port) in &component.external_clients {
            let outside = mermaid_id("outside", range);
            text += &format!("  {outside}([\"{range}\"]) -->|{port}| {node_id}\n");
        }
        for (_, to) in topology.flows.iter().filter(|(from, _)| *from == index) {
            text += &format!(
                "  {node_id} --> {}\n",
                mermaid_id("c", &components[*to].name)
            );
        }
    }
    Some(Block::Paragraph(Markdown::raw(text + "```")))
}

/// Punctuation, and words such as `end`, mean something to Mermaid.
fn mermaid_id(prefix: &str, name: &str) -> String {
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    format!("{prefix}_{name}")
}

/// The kind of a user's component may be any text.
fn escape_label(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        if c.is_alphanumeric() || c == '-' {
            escaped.push(c);
        } else {
            escaped += &format!("#{};", u32::from(c));
        }
    }
    escaped
}
