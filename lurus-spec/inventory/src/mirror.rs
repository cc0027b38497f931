//! `[registry]`
//!
//! In: the mirror for all registries, and a table of mirrors for single registries. Out: both, checked. This module
//! knows no images.

use lurus_literal::{Mirror, Registry};
use toml::de::DeValue;

use crate::parse::{Entry, display_key};
use crate::site::RegistryMirror;
use crate::table_reader::{Key, TableReader, optional};

const MIRROR: Key = optional("mirror", "mirror = \"registry.example.com/mirror\"");
const MIRRORS: Key = optional("mirrors", "[registry.mirrors]");

impl TableReader<'_> {
    /// Reads the mirrors: first the one for all registries, then those for single registries in the order of the file.
    pub(crate) fn read_mirrors(&mut self, entry: &Entry<'_>) -> Vec<RegistryMirror> {
        let keys = [MIRROR, MIRRORS];
        let Some([default_mirror, single]) =
            self.read_fields(entry, "the registry", "[registry]", keys, &[])
        else {
            return Vec::new();
        };
        let default_mirror = default_mirror.and_then(|field| {
            let mirror = self.read_text::<Mirror>(&field, "the registry", MIRROR.example)?;
            Some(RegistryMirror {
                registry: None,
                mirror,
            })
        });
        let single = single.map(|field| self.read_registry_mirrors(&field));
        let single = single.into_iter().flatten();
        default_mirror.into_iter().chain(single).collect()
    }

    fn read_registry_mirrors(&mut self, field: &Entry<'_>) -> Vec<RegistryMirror> {
        let Some(table) = self.read_table(field, MIRRORS.example) else {
            return Vec::new();
        };
        let entries = self.source.entries(table);
        let mirror = |entry: &Entry<'_>| {
            if let DeValue::Table(_) = entry.value {
                self.report_unquoted_registry(entry);
                return None;
            }
            let registry = self.read_name::<Registry>(entry);
            let example = format!(
                "\"{}\" = \"registry.example.com/mirror\"",
                display_key(entry.key)
            );
            let mirror = self.read_text::<Mirror>(entry, "the mirrors", &example);
            Some(RegistryMirror {
                registry: Some(registry?.value),
                mirror: mirror?,
            })
        };
        entries.iter().filter_map(mirror).collect()
    }

    /// Reports `docker.io = "…"` without quotes, which TOML reads as a table `docker` with a key `io`.
    fn report_unquoted_registry(&mut self, entry: &Entry<'_>) {
        let title = format!("`{}` of the mirrors is a table", display_key(entry.key));
        let help = "put the registry in quotation marks, as in `\"docker.io\" = \"registry.example.com/mirror\"`";
        self.report_error(&entry.key_origin, title, "expected a registry", help);
    }
}
