//! Finds the changes that give existing data an image which sorts text differently: another tag of its pin, or another pin.

use super::{Change, Record, Subject};
use crate::literal::Image;
use crate::model::OptionCost;
use crate::product::collation_danger;

const IMAGE: &str = "image";

impl Record {
    pub(super) fn mark_other_collations(&self, new: &Self, changes: &mut [Change]) {
        for (component, default) in &new.collating {
            let pins = self
                .pin_of(component, default)
                .zip(new.pin_of(component, default));
            let Some(((old_name, before), (name, after))) = pins else {
                continue;
            };
            let Some(danger) = collation_danger((old_name, &before), (name, &after)) else {
                continue;
            };
            let cause = changes.iter_mut().find(|change| match old_name == name {
                true => change.subject == Subject::Image(name.to_owned()),
                false => change.subject == *component && change.option == IMAGE,
            });
            if let Some(change) = cause {
                change.cost = Some(OptionCost::DataDanger);
                change.before.get_or_insert_with(|| old_name.to_owned());
                change.after.get_or_insert_with(|| name.to_owned());
                // A version that cannot read the data at all is the graver reason.
                change.instead.get_or_insert(danger);
            }
        }
    }

    /// The name and the image of a component's pin; `None` if the record lacks the component or the pin.
    fn pin_of<'r>(&'r self, component: &Subject, default: &'r str) -> Option<(&'r str, Image)> {
        let value = |subject: Subject, option: &str| {
            let said = self.said.get(&(subject, option.to_owned()))?;
            Some(said.first()?.value.as_str())
        };
        let name = value(component.clone(), IMAGE).unwrap_or(default);
        let image = value(Subject::Image(name.to_owned()), "")?.parse().ok()?;
        self.knows(component).then_some((name, image))
    }
}
