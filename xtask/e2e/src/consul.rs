//! Checks the service catalogue (Consul) on each of its members.
//!
//! In: an entry of the contract. Out: the number of listed instances, or the difference to the expected ones. This module does
//! not know what an instance is.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use serde::Deserialize;

use crate::contract::Consul;
use crate::tls::ClusterCa;

/// One element of the answer of `GET /v1/health/service/<name>`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ServiceEntry {
    service: Instance,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Instance {
    meta: BTreeMap<String, String>,
}

/// The number of instances that every member lists as passing. They have to be the instances of the contract that are started.
pub(crate) async fn count_passing_instances(
    consul: &Consul,
    trust: &ClusterCa,
    has: impl Fn(&str) -> bool,
) -> Result<usize> {
    let mut count = 0;
    for member in consul.members.iter().filter(|member| has(&member.service)) {
        count = 0;
        let client = trust.http(member.address.socket(), consul.tls)?;
        for (name, expected_members) in &consul.services {
            let expected_members = expected_members.iter().map(String::as_str);
            let wanted: BTreeSet<&str> = expected_members.filter(|service| has(service)).collect();
            let path = format!("/v1/health/service/{name}?passing");
            let answer: Vec<ServiceEntry> = client.get_json(&path).await?;
            let passing = passing_members(&answer);
            ensure!(
                passing == wanted,
                "{} lists {passing:?} for {name}, but {wanted:?} are started",
                member.service
            );
            count += passing.len();
        }
    }
    Ok(count)
}

/// The members that an answer lists.
fn passing_members(answer: &[ServiceEntry]) -> BTreeSet<&str> {
    let listed = answer.iter();
    let members = listed.filter_map(|listed| listed.service.meta.get("member"));
    members.map(String::as_str).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_read_as_consul_gives_it() {
        let answer: Vec<ServiceEntry> = serde_json::from_str(
            r#"[{"Node": {"Node": "consul-1", "Address": "10.0.1.151"}, "Service": {"ID": "pg-primary:haproxy-1",
            "Service": "pg-primary", "Tags": ["haproxy"], "Address": "haproxy-1", "Meta": {"member": "haproxy-1"}, "Port": 5000},
            "Checks": [{"CheckID": "service:pg-primary:haproxy-1", "Status": "passing"}]}]"#,
        )
        .unwrap();
        assert_eq!(passing_members(&answer), BTreeSet::from(["haproxy-1"]));
    }
}
