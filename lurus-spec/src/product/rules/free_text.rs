//! Rules for the text of every option of every component.

mod formatted;
mod secret;

use std::any::Any;

use crate::component::{Component, FreeText, Rule, TextLocation, View};
use crate::product::alertmanager::Alertmanager;
use crate::product::grafana::Grafana;
use crate::product::service::Service;

pub(super) const RULES: &[Rule] = &[secret::PLAINTEXT_SECRET, formatted::FORMATTED];

/// Every text of the description, with its component.
fn texts<'v>(view: &View<'v>) -> impl Iterator<Item = (&'v dyn Component, FreeText)> {
    let components = view.declared.iter().map(|(component, _)| *component);
    components.flat_map(|component| {
        let texts = texts_of(component).into_iter();
        texts.map(move |text| (component, text))
    })
}

fn texts_of(component: &dyn Component) -> Vec<FreeText> {
    let any: &dyn Any = component;
    if let Some(service) = any.downcast_ref::<Service>() {
        return service.texts();
    }
    let values = component.values();
    let mut texts = Vec::new();
    for set in component.settings() {
        let place = || TextLocation::Option(set.option);
        // A setting prints its values as `format!` would, so they are read apart from the rest.
        let mut rest = set.value.clone();
        for value in &values {
            let printed = value.to_string();
            if printed.contains('{') && set.value.contains(&printed) {
                rest = rest.replace(&printed, &FreeText::PLACEHOLDER.to_string());
                texts.push(FreeText::new(place(), *value, &set.origin));
            }
        }
        texts.push(FreeText::new(place(), rest, &set.origin));
    }
    // The settings of receivers and dashboards print only a name.
    texts.extend(any.downcast_ref().into_iter().flat_map(Alertmanager::texts));
    texts.extend(
        any.downcast_ref()
            .into_iter()
            .flat_map(Grafana::dashboard_texts),
    );
    texts
}
