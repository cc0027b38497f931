//! Checks of components that are left to a platform, and of the components that need them.

use crate::check::reference::required_endpoints;
use crate::check::{find_endpoint, target_named};
use crate::component::{Check, Component, Reach, Rule, View, name_of};
use crate::literal::Name;
use crate::model::Omitted;
use crate::plan::PlatformService;
use crate::report::Report;

pub(super) const DELEGATED_NEED_RULE: Rule = Rule {
    code: "L0906",
    ensures: "Ensure no component needs one that a target leaves to its platform, unless the platform serves its clients.",
    explain: r#"If a target's platform already does a component's job, the target leaves the component out: `k3s` has no Consul,
because Kubernetes knows where each service runs. Programs that ask through the platform keep working: clients of a
role, and members that elect a leader. But a program that was given the address of the component itself, to use its
protocol, would find nothing there.

On that target, leave out the components that need it, or keep it:

    cluster.keep(&consul, "k3s");"#,
    source: "the meaning of a need, and of `PlatformService`: `lurus-spec/src/plan/platform_service.rs`",
    check: Check::Described(check_delegated_needs),
};

pub(super) const RETAINED_RULE: Rule = Rule {
    code: "L0907",
    ensures: "Ensure every component that is kept on a target would otherwise be left to its platform.",
    explain: r#"`cluster.keep(&consul, "k3s")` keeps a component on a target whose platform would otherwise do its job. If the
platform does not do that job, the line changes nothing and misleads readers of the description. If the component is
also left out on that target, one of the two lines is a mistake.

Remove the line."#,
    source: "what each platform does: `Platform::platform_services` in `lurus-spec/src/plan/platform.rs`",
    check: Check::Described(check_retained),
};

pub(super) const ROUTABLE_RULE: Rule = Rule {
    code: "L0908",
    ensures: "Ensure a platform that routes clients by role knows which member holds each role that is needed.",
    explain: r#"If the platform routes clients to the member that holds a role, the load balancer in the description is
left out. That works for a member that the description names, and for members that elect a leader through the platform,
because the platform sees which one holds the leader lock. Any other role can only be found by asking the members: if
they use a store of their own, the platform does not learn the result of their election.

Let the members elect through the platform, or keep the load balancer on that target:

    cluster.keep(&haproxy, "k3s");"#,
    source: "Kubernetes: a Service routes to the pods of its selector or to its Endpoints; Patroni 3.2: only members that elect through Kubernetes objects update these",
    check: Check::Described(check_routable),
};

fn check_routable(view: &View<'_>, report: &mut Report) {
    let Some(on) = view.site.platform else {
        return;
    };
    if !view.site.platform_provides(PlatformService::Balancing) {
        return;
    }
    let by_name = view.by_name();
    let fronts = view.fronts();
    for (component, declaration) in &view.declared {
        for need in &declaration.needs {
            let wanted = &need.endpoint;
            let endpoint = find_endpoint(&by_name, wanted);
            let known = endpoint.is_none_or(|endpoint| match endpoint.reach {
                Reach::Role => endpoint.role_holder.is_some() || fronts.contains(wanted),
                Reach::Each | Reach::Any => true,
            });
            if known {
                continue;
            }
            let target = on.platform.name();
            let mut all = view.cluster.components.iter();
            let balancer =
                all.find(|other| other.platform_service() == Some(PlatformService::Balancing));
            let finding = ROUTABLE_RULE.error(format!("`{target}` does not know which member is `{}` of `{}`", wanted.endpoint, wanted.component),
            )
            .primary(need.origin.clone(), format!("`{}` needs it", name_of(*component)))
            .note("the load balancer is left out on this target, and the members do not report their roles to the platform");
            report.push(finding.help(match balancer {
                Some(balancer) => keep_advice(name_of(balancer.as_ref()), target),
                None => format!("add a load balancer in front of `{}`", wanted.component),
            }));
        }
    }
}

/// Help that keeps a component on a target.
fn keep_advice(component: &Name, target: &str) -> String {
    let variable = component.as_str().replace('-', "_");
    format!("write `cluster.keep(&{variable}, \"{target}\")`")
}

fn check_delegated_needs(view: &View<'_>, report: &mut Report) {
    let Some(on) = view.site.platform else {
        return;
    };
    for (component, wanted, origin) in required_endpoints(view) {
        let left = &wanted.component;
        let Some(duty) = view.site.platform_provided(left) else {
            continue;
        };
        let (name, endpoint, target) = (name_of(component), &wanted.endpoint, on.platform.name());
        let does = duty.description();
        report.push(
            DELEGATED_NEED_RULE
                .error(format!(
                    "`{name}` needs `{endpoint}` of `{left}`, which `{target}` leaves to its platform"
                ))
                .primary(origin.clone(), "nothing listens there")
                .note(format!(
                    "the platform {does}, but does not serve clients of `{left}`"
                ))
                .help(keep_advice(left, target)),
        );
    }
}

fn check_retained(view: &View<'_>, report: &mut Report) {
    // This rule checks the description, so it runs once and not for each target.
    if view.site.platform.is_some() {
        return;
    }
    let cluster = view.cluster;
    for (name, target) in &cluster.retained_components {
        let on = &target.value;
        let finding = |title: String, why: &str| {
            RETAINED_RULE
                .error(title)
                .primary(target.origin.clone(), why)
        };
        let mut all = cluster.components.iter().map(AsRef::as_ref);
        let component: Option<&dyn Component> = all.find(|other| name_of(*other) == name);
        // `L0111` reports targets that do not exist.
        let Some(place) = target_named(on) else {
            continue;
        };
        let service = component.and_then(|component| component.platform_service());
        let does = service.is_some_and(|service| place.platform_services().contains(&service));
        let mut omitted = cluster.omitted.iter();
        let omitted = omitted.find(|(of, other)| {
            matches!(of, Omitted::Component(of) if of == name) && &other.value == on
        });
        if !does {
            let title = format!("`{name}` is on `{on}` even without `keep`");
            report.push(finding(title, "this line changes nothing").help("remove `keep`"));
        } else if let Some((_, left_out)) = omitted {
            let title = format!("`{name}` is both kept and left out on `{on}`");
            report.push(
                finding(title, "kept here")
                    .primary(left_out.origin.clone(), "left out here")
                    .help("remove one of the two lines"),
            );
        }
    }
}
