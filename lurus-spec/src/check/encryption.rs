//! Checks of the exceptions from encryption: stores with a state of their own, and programs that do
//! not support TLS.

use std::collections::BTreeSet;

use crate::component::{Check, Component, Rule, Speaks, View, name_of};
use crate::literal::Name;
use crate::model::{Described as _, Setting};
use crate::product::BUILT_IN;
use crate::product::service::Service;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const PLAINTEXT_CLIENT_RULE: Rule = Rule {
    code: "L0704",
    ensures: "Ensure a program without TLS support does not depend on a store that requires TLS.",
    explain: r"By default a store rejects plaintext connections, so such a program could never connect.

Let this one store accept both: `cluster.encryption_of(&store, Encryption::Accepted)`. All other clients still connect
to it over TLS. Once the program supports TLS, remove both lines.",
    source: "PostgreSQL 16, pg_hba.conf: hostssl; Redis, TLS: port 0",
    check: Check::Described(check_plaintext_clients),
};

pub(super) const ENCRYPTION_OF_RULE: Rule = Rule {
    code: "L0705",
    ensures: "Ensure `encryption_of` names a component of the cluster that can serve TLS.",
    explain: r"`encryption_of` overrides the cluster's encryption state for one store. For any other component it would do
nothing, while the description says that its traffic is encrypted.

Name the store itself, not its clients or a load balancer in front of it. A component of your own serves TLS if its
`speaks` returns `Speaks::Tls`.",
    source: "docs/own-component.md",
    check: Check::Described(check_encryption_of),
};

pub(super) const WITHOUT_TLS_RULE: Rule = Rule {
    code: "L0706",
    ensures: "Ensure `without_tls` names a program of your own that would otherwise use TLS.",
    explain: r"`without_tls` gives a service or a component of your own the plaintext addresses of stores. All built-in
products support TLS, and their files follow the state of each store: with plaintext addresses they would connect to the
wrong ports.

To keep a store unencrypted, write `cluster.encryption_of(&store, Encryption::Off)`. If the program uses no store that
can serve TLS, remove the line.",
    source: "docs/own-component.md",
    check: Check::Described(check_without_tls),
};

pub(super) const OPEN_STORE_RULE: Rule = Rule {
    code: "L0709",
    ensures: "Ensure nobody can write to PostgreSQL's etcd without a certificate, and warn of any other open etcd or Consul.",
    explain: r"etcd and Consul have no passwords. They keep writers out by TLS, so they require it whatever `.encryption(…)` says.
`encryption_of` with a lower state opens such a store to every container that reaches it.

Patroni runs commands that it finds in etcd, as the user `postgres`, so opening the etcd of a `Patroni` or `Citus` is an error.
Remove the line, and `cargo xtask rollout` closes the store while clients write.

A `Service` has no credential for either store. If it has to write to one, give it a store of its own, and accept the warning.",
    source: "etcd, Transport security model; Consul, security model; Patroni, Security Considerations: protecting DCS",
    check: Check::Described(check_open_stores),
};

fn check_open_stores(view: &View<'_>, report: &mut Report) {
    for (name, state) in &view.cluster.encryption_of {
        let is_open = find_component(view, name).is_some_and(Component::is_open_without_tls);
        if !is_open || !state.value.allows_plain() {
            continue;
        }
        let title = format!("any container that reaches `{name}` can write to it");
        // A rollout to TLS passes through the open states.
        let controlled = view.cluster.controlled_through(name);
        let label = "without TLS, it has no login";
        report.push(match controlled.filter(|_| !view.cluster.is_variant) {
            Some(component) => {
                let Setting { value, origin } = &component.meta().name;
                OPEN_STORE_RULE
                    .error(format!("{title}, and so control `{value}`"))
                    .primary(state.origin.clone(), label)
                    .secondary(origin.clone(), format!("it runs commands that it finds in `{name}`"))
                    .help(format!("remove the line, and deploy with `cargo xtask rollout`, which closes `{name}` while clients write; give clients without a certificate a store of their own"))
            }
            None => OPEN_STORE_RULE
                .warning(title)
                .primary(state.origin.clone(), label)
                .help("remove the line"),
        });
    }
}

fn check_plaintext_clients(view: &View<'_>, report: &mut Report) {
    let clients = view.declared.iter();
    for (client, declaration) in clients.filter(|(_, own)| own.speaks == Speaks::Plain) {
        let name = &client.meta().name;
        let mut declared = view.cluster.without_tls.iter();
        let declared = declared
            .find(|declared| declared.value == name.value)
            .unwrap_or(name);
        let mut seen = BTreeSet::new();
        for need in &declaration.needs {
            let (name, store) = (&name.value, &need.endpoint.component);
            if view.site.encryption(store).allows_plain() || !seen.insert(store) {
                continue;
            }
            let mut finding = PLAINTEXT_CLIENT_RULE
                .error(format!(
                    "`{name}` does not support TLS, but `{store}` requires it"
                ))
                .primary(declared.origin.clone(), format!("`{name}` uses plaintext"))
                .secondary(need.origin.clone(), format!("it needs `{store}`"));
            if let Some(state) = view.cluster.explicit_encryption(store) {
                let label = format!("`{store}` rejects plaintext connections");
                finding = finding.secondary(state.origin.clone(), label);
            }
            let handle = store.as_str().replace('-', "_");
            report.push(finding.help(format!("let it accept both TLS and plaintext: `cluster.encryption_of(&{handle}, Encryption::Accepted)`")));
        }
    }
}

fn check_encryption_of(view: &View<'_>, report: &mut Report) {
    for (name, state) in &view.cluster.encryption_of {
        match find_component(view, name) {
            None => report.push(missing_component(&ENCRYPTION_OF_RULE, name, &state.origin)),
            Some(store) if view.cluster.tls_support(store) != Speaks::Tls => report.push(
                ENCRYPTION_OF_RULE
                    .error(format!("`{name}` cannot serve TLS"))
                    .primary(state.origin.clone(), "this would change nothing")
                    .help("name the store that it connects to, or remove the line"),
            ),
            Some(_) => {}
        }
    }
}

fn check_without_tls(view: &View<'_>, report: &mut Report) {
    // A platform takes the place of some stores.
    if view.site.platform.is_some() {
        return;
    }
    let declared = view.by_name();
    for setting in &view.cluster.without_tls {
        let (name, origin) = (&setting.value, &setting.origin);
        let Some(component) = find_component(view, name) else {
            report.push(missing_component(&WITHOUT_TLS_RULE, name, origin));
            continue;
        };
        let kind = component.kind();
        let can_serve = |name| {
            find_component(view, name)
                .is_some_and(|declaration| declaration.speaks() == Speaks::Tls)
        };
        let mut needs = declared[name].needs.iter();
        let would_use_tls =
            can_serve(name) || needs.any(|need| can_serve(&need.endpoint.component));
        if kind != Service::KIND
            && BUILT_IN
                .iter()
                .any(|declaration| declaration.manual.kind == kind)
        {
            report.push(
                WITHOUT_TLS_RULE
                    .error(format!("`{name}` is built in, and uses TLS wherever a store offers it"))
                    .primary(origin.clone(), "this is for programs of your own")
                    .help("remove the line; to keep a store unencrypted, write `cluster.encryption_of(&store, Encryption::Off)`"),
            );
        } else if !would_use_tls || component.speaks() == Speaks::Plain {
            report.push(
                WITHOUT_TLS_RULE
                    .warning(format!("`{name}` would not use TLS to a store anyway"))
                    .primary(origin.clone(), "this changes nothing")
                    .help("remove the line"),
            );
        }
    }
}

/// A component of the description, also if a platform takes its place.
fn find_component<'a>(view: &View<'a>, name: &Name) -> Option<&'a dyn Component> {
    let mut all = view.cluster.components.iter().map(AsRef::as_ref);
    all.find(|component| name_of(*component) == name)
}

fn missing_component(rule: &Rule, name: &Name, origin: &Origin) -> Diagnostic {
    rule.error(format!("`{name}` is not in this cluster"))
        .primary(origin.clone(), "it is named here")
        .help("add it with `cluster.add(…)`, or remove the line")
}
