//! What it takes to give a group more or fewer members while it has data.
//!
//! In: a component's knowledge of its product. Out: steps that a comparison of two descriptions prints.

use crate::localization::Words;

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
    pub limit: Option<(ResizeLimit, Words)>,
}

/// How many members may come or go in one change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResizeLimit {
    /// So many.
    Count(usize),
    /// So many for each one that the earlier description counted in this option, by which members prepare to leave.
    ForEach(&'static str, usize),
}
