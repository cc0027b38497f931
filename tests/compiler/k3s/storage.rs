//! Tests the places of data, and how many members with data may be missing at a time.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::objects::{Objects, group, list, name, text, texts};

/// Each member's claim has exactly one volume, which is reserved for it, on a host where its pod may run.
#[test]
fn each_claim_has_its_volume() {
    for objects in Objects::of_all_clusters() {
        let classes: BTreeSet<&str> = objects
            .of_kind("StorageClass")
            .into_iter()
            .map(name)
            .collect();
        let mut reserved = BTreeMap::new();
        for volume in objects.of_kind("PersistentVolume") {
            let spec = &volume["spec"];
            assert!(classes.contains(text(&spec["storageClassName"])));
            let twice = reserved.insert(text(&spec["claimRef"]["name"]), spec);
            assert!(twice.is_none(), "{} is reserved twice", name(volume));
        }
        for set in objects.of_kind("StatefulSet") {
            let replicas = set["spec"]["replicas"].as_u64().expect("a number");
            let allowed = hosts(
                &set["spec"]["template"]["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"],
            );
            let mut used = Vec::new();
            for claim in list(&set["spec"]["volumeClaimTemplates"]) {
                for index in 1..=replicas {
                    let claimed = format!("{}-{}-{index}", name(claim), name(set));
                    let volume = reserved.remove(claimed.as_str());
                    let volume = volume.unwrap_or_else(|| panic!("{claimed} has no volume"));
                    let wanted = &claim["spec"];
                    assert_eq!(volume["storageClassName"], wanted["storageClassName"]);
                    assert_eq!(volume["capacity"], wanted["resources"]["requests"]);
                    let at = hosts(&volume["nodeAffinity"]["required"]);
                    assert!(at.is_subset(&allowed), "{}-{index}", name(set));
                    used.extend(at);
                }
            }
            let anti_affinity = &set["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"];
            let term = &anti_affinity["requiredDuringSchedulingIgnoredDuringExecution"][0];
            // If there are enough hosts, each member has its own.
            let has_copies = set["spec"]["volumeClaimTemplates"].is_array() && replicas > 1;
            if has_copies && allowed.len() as u64 >= replicas {
                assert!(term.is_object(), "{} may lose two at once", name(set));
            }
            if anti_affinity.is_object() {
                assert_eq!(term["topologyKey"], "kubernetes.io/hostname");
                let space = &set["metadata"]["namespace"];
                let found =
                    objects.selected_templates(space, &term["labelSelector"]["matchLabels"]);
                let of_set = found.iter().filter(|pods| group(pods) == name(set));
                assert!(of_set.count() > 0, "{} avoids others only", name(set));
                assert!(allowed.len() as u64 >= replicas, "{} has room", name(set));
                let different: BTreeSet<&String> = used.iter().collect();
                assert_eq!(different.len(), used.len(), "{} can be placed", name(set));
            }
        }
        assert!(reserved.is_empty(), "nobody claims {:?}", reserved.keys());
    }
}

fn hosts(affinity: &Json) -> BTreeSet<String> {
    let expression = &affinity["nodeSelectorTerms"][0]["matchExpressions"][0];
    assert_eq!(expression["key"], "kubernetes.io/hostname");
    texts(&expression["values"]).into_iter().collect()
}

/// A host can be drained, and the remaining members keep their quorum.
#[test]
fn a_host_can_be_drained_without_losing_a_quorum() {
    for objects in Objects::of_all_clusters() {
        let mut sets = objects.by_name("StatefulSet");
        sets.extend(objects.by_name("Deployment"));
        let mut guarded = BTreeSet::new();
        for budget in objects.of_kind("PodDisruptionBudget") {
            assert_eq!(budget["spec"]["maxUnavailable"], 1);
            let found = objects.selected_templates(
                &budget["metadata"]["namespace"],
                &budget["spec"]["selector"]["matchLabels"],
            );
            let groups: BTreeSet<&str> = found.iter().map(|template| group(template)).collect();
            assert_eq!(groups, BTreeSet::from([name(budget)]));
            let replicas = sets[name(budget)]["spec"]["replicas"].as_u64();
            let name = name(budget);
            assert!(replicas > Some(1), "{name} keeps its host for ever");
            guarded.insert(name);
        }
        // Members with data have replicas, and no member is moved while another one is away.
        for (name, set) in sets {
            let has_copies = set["spec"]["replicas"].as_u64() > Some(1);
            if set["spec"]["volumeClaimTemplates"].is_array() && has_copies {
                assert!(guarded.contains(name), "{name} may lose its quorum");
            }
        }
    }
    let budgets = Objects::of_system().of_kind("PodDisruptionBudget");
    let guarded: BTreeSet<&str> = budgets.into_iter().map(name).collect();
    for quorum in ["nats", "pg", "redis"] {
        assert!(guarded.contains(quorum), "{quorum} may lose its quorum");
    }
}
