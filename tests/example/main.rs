//! Runs the tests for every description on the one of this repository, and those of the example.

mod merging;

use std::collections::BTreeMap;

use lurus::authoring::Tls;
use lurus::prelude::*;

lurus::tests!(lurus_example::clusters);

/// The cluster `minimal`, unless other clusters have taken the example's place.
fn minimal() -> Option<Cluster> {
    let mut clusters = lurus_example::clusters().into_iter();
    clusters.find(|cluster| cluster.name.value.as_str() == "minimal")
}

#[test]
fn one_line_gives_each_service_tls_and_only_billing_has_its_login() {
    let Some(cluster) = minimal() else { return };
    let compiled = lurus::compile(&cluster.encryption(Encryption::Required)).unwrap();
    assert!(compiled.warnings.is_empty(), "{:#?}", compiled.warnings);
    for plan in compiled.plans.values() {
        for service in ["gateway", "provider", "billing", "log", "sync", "new-api"] {
            let env = &plan.workload(&service.parse().unwrap()).unwrap().env;
            let variables = env
                .iter()
                .map(|(name, text)| (name.as_str(), text.tokens()));
            let variables = BTreeMap::from_iter(variables);
            let has_login = variables.values().any(|text| text.contains("://lurus:"));
            assert_eq!(has_login, service == "billing", "{service}");
            for (name, text) in variables.iter().filter(|(name, _)| name.ends_with("_DSN")) {
                let has_tls = text.contains("sslmode=verify-full") || text.ends_with("secure=true");
                assert!(has_tls, "{name} of {service}");
            }
            if service != "new-api" {
                assert_eq!(variables["REDIS_TLS"], "true");
                assert_eq!(variables["SSL_CERT_FILE"], Tls::AUTHORITY);
                assert!(variables["NATS_URL"].starts_with("tls://"));
            }
        }
    }
}
