//! The exceptions among the dangers to data of built-in components. They go by kind, because that is all that is known of a component
//! which is no longer described.

/// What an operator has to do before this option changes, if a rolling restart cannot change it.
pub fn manual_steps(kind: &str, option: &str) -> Option<&'static str> {
    (kind == "consul" && option == "datacenter").then_some(
        "Consul agents do not join those of another data centre: save the keys with `consul kv export`, \
         remove the containers and volumes of all Consul servers and agents, \
         and load the keys with `consul kv import` after the rollout",
    )
}

/// Whether members break if they get another value of this key, which is named as in `diff`.
pub fn is_fixed_key(key: &str) -> bool {
    let key = key.strip_suffix(" in patroni.yml");
    key.is_some_and(|key| ["bin_dir", "namespace", "scope"].contains(&key))
}

/// Whether a member's volumes hold only what it rebuilds when it starts.
pub fn is_disposable(kind: &str, component: &str, member: &str) -> bool {
    kind == "consul" && member.starts_with(&format!("{component}-agents-"))
}

/// Whether each member has all that the component needs, so that the others can leave without any step.
pub fn is_fully_replicated(kind: &str) -> bool {
    ["alertmanager", "caddy"].contains(&kind)
}
