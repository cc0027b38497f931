//! Finds overlapping subjects without comparing every pair.

use std::collections::BTreeMap;

use crate::product::nats::Subject;

/// Subjects by their tokens, each with the position of its owner in a list.
pub(super) struct SubjectTree<'s> {
    /// The first one is the root.
    nodes: Vec<Node<'s>>,
}

#[derive(Default)]
struct Node<'s> {
    children: BTreeMap<&'s str, usize>,
    /// The first owner of a subject that ends here, and that of a longer one.
    exact_owner: Option<usize>,
    descendant_owner: Option<usize>,
}

impl<'s> SubjectTree<'s> {
    pub(super) fn new() -> Self {
        let nodes = vec![Node::default()];
        Self { nodes }
    }

    pub(super) fn insert(&mut self, subject: &'s Subject, owner: usize) {
        let mut at = 0;
        for token in subject.as_str().split('.') {
            let new = self.nodes.len();
            self.nodes[at].descendant_owner.get_or_insert(owner);
            at = *self.nodes[at].children.entry(token).or_insert(new);
            if at == new {
                self.nodes.push(Node::default());
            }
        }
        self.nodes[at].exact_owner.get_or_insert(owner);
    }

    /// The first owner of a subject that [meets](Subject::overlaps) this one.
    pub(super) fn first_overlap(&self, subject: &Subject) -> Option<usize> {
        let mut owners: Vec<usize> = Vec::new();
        let mut frontier = vec![&self.nodes[0]];
        for token in subject.as_str().split('.') {
            for node in std::mem::take(&mut frontier) {
                let child = |token: &str| node.children.get(token).map(|at| &self.nodes[*at]);
                owners.extend(child(">").and_then(|rest| rest.exact_owner));
                match token {
                    ">" => owners.extend(node.descendant_owner),
                    "*" => frontier.extend(node.children.values().map(|at| &self.nodes[*at])),
                    _ => frontier.extend(child(token).into_iter().chain(child("*"))),
                }
            }
        }
        owners.extend(frontier.iter().filter_map(|node| node.exact_owner));
        owners.into_iter().min()
    }
}

#[cfg(test)]
mod tests {
    use super::{Subject, SubjectTree};

    #[test]
    fn it_agrees_with_comparing_every_pair() {
        let texts = "a a.b a.c a.b.c a.*.d b.> a.b.* a.* a.b.> a.*.> a.> b b.*".split(' ');
        let mut all: Vec<Subject> = texts.map(|text| text.parse().unwrap()).collect();
        for _ in 0..all.len() {
            all.rotate_left(1);
            let mut tree = SubjectTree::new();
            for (at, subject) in all.iter().enumerate() {
                let first = all[..at].iter().position(|other| other.overlaps(subject));
                assert_eq!(tree.first_overlap(subject), first, "{subject}");
                tree.insert(subject, at);
            }
        }
    }
}
