//! Secrets of several lines, such as a PEM key. Stores and their copies have one line for each secret, so such a value is escaped there,
//! and `fill_template.sh` unescapes it into its file.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::plan::{SecretEncoding, Text};

use super::store::StoreEntries;

pub(super) const MULTILINE_PREFIX: &str = "@lines:";

pub(super) fn escape_multiline(text: &str) -> String {
    let line = text
        .replace('%', "%25")
        .replace('\n', "%0A")
        .replace('\r', "%0D");
    format!("{MULTILINE_PREFIX}{line}")
}

/// Refuses such values where a program would get them escaped.
pub(super) fn validate(found: &StoreEntries, compiled: &Compiled) -> Vec<String> {
    let workloads = compiled.plans.values().flat_map(|plan| &plan.workloads);
    let mut escaped_in = BTreeSet::new();
    for workload in workloads {
        let in_files = workload.file_secrets.values().flat_map(Text::secrets);
        let in_urls = in_files.filter(|(_, escaping)| *escaping != SecretEncoding::Plain);
        let secrets = workload.env.values().flat_map(Text::secrets).chain(in_urls);
        escaped_in.extend(secrets.map(|(name, _)| name.env_name().to_string()));
    }
    let logins = compiled
        .plans
        .values()
        .flat_map(|plan| &plan.registry_logins);
    escaped_in.extend(logins.map(|login| login.password.env_name().to_string()));
    let mismatched = found.iter().filter(|(name, (value, _))| {
        value.starts_with(MULTILINE_PREFIX) && escaped_in.contains(*name)
    });
    let problems = mismatched.map(|(name, (_, line))| {
        let secret = name.to_lowercase().replace('_', "-");
        format!(
            "line {line}: the value of {name} has several lines, which only a file can hold; \
             pass it only as `.file(\"/run/secrets/{secret}\", Value::from(secret!(\"{secret}\")))`"
        )
    });
    problems.collect()
}

#[cfg(test)]
mod tests {
    use lurus_spec::prelude::*;

    use super::*;
    use crate::fixture::template::edited;

    #[test]
    fn only_a_file_takes_several_lines() {
        let value = escape_multiline("-----A-----\r\n100% %0A &\n");
        assert_eq!(value, "@lines:-----A-----%0D%0A100%25 %250A &%0A");
        let found = StoreEntries::from(
            ["IN_FILE", "IN_BOTH"].map(|name| (name.to_owned(), (value.clone(), 1))),
        );
        let described = edited(|mut cluster| {
            cluster.secret("in-file");
            cluster.secret("in-both");
            let signer = Service::new("signer", ImageRef::new("web")).on([HostRef::new("node-3")]);
            let text = Value::from(secret!("in-file")) + secret!("in-both");
            cluster.add(
                signer
                    .file("/app/keys", text)
                    .env("KEY", secret!("in-both")),
            );
            cluster.survives.clear();
            cluster
        });
        let problems = validate(&found, &described.compiled[0]);
        assert!(
            matches!(&problems[..], [only] if only.contains("IN_BOTH")),
            "{problems:?}"
        );
    }
}
