//! A part of a cluster: some of its components, as if the others were not described.
//!
//! Input: the names of the components. Output: the files of the test without the other components. This module must not
//! depend on what a component does.

use std::collections::BTreeSet;

use anyhow::{Error, Result, ensure};
use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::plan::Plan;
use lurus_spec::targets::compose::ComposeService;
use lurus_spec::yaml;
use serde_json::Value;

use super::COMPOSE_FILE;

/// The components that are started; empty for all.
pub(super) struct ComponentSubset(BTreeSet<String>);

impl ComponentSubset {
    /// The part of the plan that has these components.
    pub(super) fn new(plan: &Plan, names: &[String]) -> Result<Self> {
        let all: BTreeSet<&str> = plan
            .order
            .iter()
            .map(|start_step| start_step.component.as_str())
            .collect();
        let mut unknown: Vec<&str> = names.iter().map(String::as_str).collect();
        unknown.retain(|name| !all.contains(name));
        ensure!(
            unknown.is_empty(),
            "{} has no component {} on its hosts; it has {}",
            plan.folder,
            unknown.join(", "),
            all.into_iter().collect::<Vec<_>>().join(", ")
        );
        Ok(Self(names.iter().cloned().collect()))
    }

    pub(super) fn has(&self, component: &str) -> bool {
        self.0.is_empty() || self.0.contains(component)
    }

    /// Removes the other components from every compose file below `root`, and from the data for clients in `folder`.
    pub(super) fn remove_other_components(&self, root: &Utf8Path, folder: &Utf8Path) -> Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }
        for entry in walkdir::WalkDir::new(root) {
            let entry = entry?;
            if entry.file_name() == COMPOSE_FILE {
                let text = fs::read_to_string(entry.path())?;
                fs::write(entry.path(), self.filter_services(&text)?)?;
            }
        }
        let file = folder.join("clients.json");
        let clients = serde_json::from_str(&fs::read_to_string(&file)?)?;
        fs::write(file, self.filter_clients(clients).to_string())?;
        Ok(())
    }

    /// A compose file with only the services of this part, which are found by their label. The result is JSON, which is
    /// valid YAML.
    fn filter_services(&self, text: &str) -> Result<String> {
        let mut file = yaml::value(text).map_err(Error::msg)?;
        if let Some(services) = file["services"].as_object_mut() {
            services.retain(|_, service| {
                let service = ComposeService(service.clone());
                service
                    .component()
                    .is_none_or(|component| self.has(component))
            });
        }
        Ok(file.to_string())
    }

    /// The data for clients of this part. Each entry names its component; floating addresses are listed by component.
    fn filter_clients(&self, mut clients: Value) -> Value {
        for (name, value) in clients.as_object_mut().into_iter().flatten() {
            if let Some(entries) = value.as_array_mut() {
                entries.retain(|entry| {
                    let component = entry["component"].as_str();
                    component.is_none_or(|component| self.has(component))
                });
            } else if name == "floating"
                && let Some(entries) = value.as_object_mut()
            {
                entries.retain(|component, _| self.has(component));
            }
        }
        clients
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_others_are_in_no_file() {
        let part = ComponentSubset(BTreeSet::from(["pg".to_owned()]));
        let labelled =
            |component: &str| json!({"labels": {"acme.component": component, "acme.host": "a"}});
        let file =
            json!({"services": {"pg-1": labelled("pg"), "web-1": labelled("web")}, "volumes": {}});
        let kept = json!({"services": {"pg-1": labelled("pg")}, "volumes": {}});
        assert_eq!(
            part.filter_services(&file.to_string()).unwrap(),
            kept.to_string()
        );
        let clients = json!({"cluster": "a", "https": [{"component": "web"}], "postgres": [{"component": "pg"}], "floating": {"web": []}});
        let left =
            json!({"cluster": "a", "https": [], "postgres": [{"component": "pg"}], "floating": {}});
        assert_eq!(part.filter_clients(clients), left);
    }
}
