//! What it takes to give a group more or fewer members while it has data.
//!
//! In: a component's knowledge of its product. Out: steps that a comparison of two descriptions prints.

use std::collections::BTreeMap;

use crate::literal::Name;
use crate::plan::{Order, Text};
use crate::words::Words;

/// The steps for members that come and go while others run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resizing {
    /// For members that are new; `None` if they only have to be started.
    pub joining: Option<MemberSteps>,
    /// For members that are no longer described. They may leave their volumes behind, because their data is elsewhere too.
    pub leaving: MemberSteps,
}

/// Steps for some members of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberSteps {
    /// The steps, in order.
    pub steps: Words,
    /// How many members may take them in one change, and what more would do and what to do instead; `None` if any number
    /// may.
    pub most: Option<(MostMembers, Words)>,
}

/// How many members may come or go in one change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MostMembers {
    /// So many.
    Count(usize),
    /// So many for each one that the earlier description counted in this option, by which members prepare to leave.
    ForEach(&'static str, usize),
}

/// The steps of [`Resizing`] in a form that a rollout carries out, for a group that keeps a list of its members in its data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// How each member joins while those before it run.
    pub joins: BTreeMap<Name, Joining>,
    /// Takes a member off the list. [`Membership::NAME`] in the pattern of its lookup, or as a word of its command, stands for that member.
    pub leaves: Order,
}

/// How a member without data joins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Joining {
    /// Removes from the list what an interrupted attempt has left there.
    pub forget: Order,
    /// Puts it on the list.
    pub admit: Order,
    /// Its command for the first start.
    pub first: Vec<Text>,
    /// What that prints once the member has joined.
    pub until: String,
}

impl Membership {
    /// The word that [`Membership::leaving`] replaces.
    pub const NAME: &str = "NAME";

    /// The order that takes this member off the list.
    pub fn leaving(&self, member: &Name) -> Order {
        let mut order = self.leaves.clone();
        for word in order.command.iter_mut().filter(|word| *word == Self::NAME) {
            *word = member.to_string();
        }
        if let Some(lookup) = &mut order.lookup {
            lookup.line = lookup.line.replace(Self::NAME, member.as_str());
        }
        order
    }
}
