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
    pub(super) of: Vec<usize>,
}

/// What is left of a change.
struct Remaining<'p> {
    position: usize,
    stages: Vec<Vec<Task<'p>>>,
}

/// Every step of these changes. Where a shared restart would give a member a value too early, one change follows the other.
pub(super) fn ordered_steps<'p>(changes: &[Change<'p>]) -> Vec<SharedTask<'p>> {
    let mut steps = Vec::new();
    let mut first = 0;
    while first < changes.len() {
        let mut planned = Remaining::of(changes, first).all();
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
    places: RangeInclusive<usize>,
) -> Option<Vec<SharedTask<'p>>> {
    if !changes[places.clone()]
        .iter()
        .all(Change::restarts_as_usual)
    {
        return None;
    }
    let mut all: Vec<Remaining<'p>> = places.map(|place| Remaining::of(changes, place)).collect();
    let mut steps = Vec::new();
    loop {
        for left in all.iter_mut().filter(|left| left.next().is_none()) {
            let count = left.stages.len();
            steps.extend(left.take(count));
        }
        all.retain(|left| !left.stages.is_empty());
        if all.is_empty() {
            return Some(steps);
        }
        let next = all
            .iter()
            .filter_map(|left| Some(&left.stages[left.next()?]));
        let mut next = next.flatten().copied();
        let step = next.find(|step| !all.iter().any(|left| left.needs_later(step)))?;
        let mut of = Vec::new();
        for left in &mut all {
            if let Some(told) = left.start(&step) {
                steps.extend(told);
                of.push(left.position);
            }
        }
        steps.push(SharedTask { step, of });
    }
}

impl<'p> Remaining<'p> {
    fn of(changes: &[Change<'p>], position: usize) -> Self {
        let stages = changes[position].stages.iter();
        Self {
            position,
            stages: stages.map(|stage| stage.steps.clone()).collect(),
        }
    }

    /// The first stage in which members restart.
    fn next(&self) -> Option<usize> {
        let mut stages = self.stages.iter();
        stages.position(|stage| stage.iter().any(|step| step.update_command.is_none()))
    }

    /// Whether the member of this step restarts for the change, but not yet.
    fn needs_later(&self, step: &Task<'_>) -> bool {
        let later = self.next().map_or(0, |next| next + 1);
        let mut later = self.stages.iter().skip(later).flatten();
        later.any(|later| later.update_command.is_none() && later.member.name == step.member.name)
    }

    /// Takes the restart of a member, if it is the turn of that. Returns what others are told before.
    fn start(&mut self, step: &Task<'_>) -> Option<Vec<SharedTask<'p>>> {
        let next = self.next()?;
        let mut own = self.stages[next].iter();
        let at = own.position(|own| own.member.name == step.member.name)?;
        let told = self.take(next);
        self.stages[0].remove(at);
        self.stages.retain(|stage| !stage.is_empty());
        Some(told)
    }

    /// Takes the steps of the first stages.
    fn take(&mut self, count: usize) -> Vec<SharedTask<'p>> {
        let place = self.position;
        let steps = self.stages.drain(..count).flatten();
        let ordered_steps = steps.map(|step| SharedTask {
            step,
            of: vec![place],
        });
        ordered_steps.collect()
    }

    fn all(mut self) -> Vec<SharedTask<'p>> {
        self.take(self.stages.len())
    }
}
