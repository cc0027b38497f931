//! The order in which several secrets change together, so that a member restarts only once for all of them.
//!
//! In: changes with their steps. Out: [`SharedTask`]s, each about one member. Nothing is run here.

use std::ops::RangeInclusive;

use super::change::Change;
use super::steps::Task;

/// Something that is done to one member, for one change or several.
#[derive(Clone)]
pub(super) struct SharedTask<'p> {
    pub(super) step: Task<'p>,
    /// The changes that need it, by their places in the list. Only a restart can be for several.
    pub(super) change_indices: Vec<usize>,
}

/// What is left of a change.
struct RemainingChange<'p> {
    position: usize,
    stages: Vec<Vec<Task<'p>>>,
}

/// Every step of these changes. Where a shared restart would give a member a value too early, one change follows the other.
pub(super) fn ordered_steps<'p>(changes: &[Change<'p>]) -> Vec<SharedTask<'p>> {
    let mut steps = Vec::new();
    let mut first = 0;
    while first < changes.len() {
        let mut planned = RemainingChange::of(changes, first).all();
        let mut end = first + 1;
        while end < changes.len()
            && let Some(more) = merge_restarts(changes, first..=end)
        {
            planned = more;
            end += 1;
        }
        steps.extend(planned);
        first = end;
    }
    steps
}

/// The steps of these changes with one restart for each member; `None` if that is not possible.
fn merge_restarts<'p>(
    changes: &[Change<'p>],
    indices: RangeInclusive<usize>,
) -> Option<Vec<SharedTask<'p>>> {
    if !changes[indices.clone()]
        .iter()
        .all(Change::restarts_as_usual)
    {
        return None;
    }
    let mut all: Vec<RemainingChange<'p>> = indices
        .map(|index| RemainingChange::of(changes, index))
        .collect();
    let mut steps = Vec::new();
    loop {
        for remaining in all
            .iter_mut()
            .filter(|remaining| remaining.next_restart_stage().is_none())
        {
            let count = remaining.stages.len();
            steps.extend(remaining.take_stages(count));
        }
        all.retain(|remaining| !remaining.stages.is_empty());
        if all.is_empty() {
            return Some(steps);
        }
        let next = all
            .iter()
            .filter_map(|remaining| Some(&remaining.stages[remaining.next_restart_stage()?]));
        let mut next = next.flatten().copied();
        let step = next.find(|step| !all.iter().any(|remaining| remaining.restarts_later(step)))?;
        let mut change_indices = Vec::new();
        for remaining in &mut all {
            if let Some(update_steps) = remaining.take_restart(&step) {
                steps.extend(update_steps);
                change_indices.push(remaining.position);
            }
        }
        steps.push(SharedTask {
            step,
            change_indices,
        });
    }
}

impl<'p> RemainingChange<'p> {
    fn of(changes: &[Change<'p>], position: usize) -> Self {
        let stages = changes[position].stages.iter();
        Self {
            position,
            stages: stages.map(|stage| stage.steps.clone()).collect(),
        }
    }

    /// The first stage in which members restart.
    fn next_restart_stage(&self) -> Option<usize> {
        let mut stages = self.stages.iter();
        stages.position(|stage| stage.iter().any(|step| step.update_command.is_none()))
    }

    /// Whether the member of this step restarts for the change, but not yet.
    fn restarts_later(&self, step: &Task<'_>) -> bool {
        let later = self.next_restart_stage().map_or(0, |next| next + 1);
        let mut later = self.stages.iter().skip(later).flatten();
        later.any(|later| later.update_command.is_none() && later.member.name == step.member.name)
    }

    /// Takes the restart of a member, if it is the turn of that. Returns what others are told before.
    fn take_restart(&mut self, step: &Task<'_>) -> Option<Vec<SharedTask<'p>>> {
        let next = self.next_restart_stage()?;
        let mut own = self.stages[next].iter();
        let at = own.position(|own| own.member.name == step.member.name)?;
        let update_steps = self.take_stages(next);
        self.stages[0].remove(at);
        self.stages.retain(|stage| !stage.is_empty());
        Some(update_steps)
    }

    /// Takes the steps of the first stages.
    fn take_stages(&mut self, count: usize) -> Vec<SharedTask<'p>> {
        let index = self.position;
        let steps = self.stages.drain(..count).flatten();
        let ordered_steps = steps.map(|step| SharedTask {
            step,
            change_indices: vec![index],
        });
        ordered_steps.collect()
    }

    fn all(mut self) -> Vec<SharedTask<'p>> {
        self.take_stages(self.stages.len())
    }
}
