//! Paths that the edge refuses. An Ingress cannot answer by itself, so they get one of their own, which admits no client.

use crate::component::Rule;
use crate::plan::ambiguous_paths::{self, AmbiguousPaths};
use crate::plan::{DeniedPath, Edge, Plan, ServedName};
use crate::report::Report;
use crate::yaml::{Node, map, seq};

/// Above the priority of every other route, which is the length of its rule.
pub(super) const PRIORITY: &str = "10000";

/// The value of the annotation `pathmatcher`.
pub(super) const PATH_MATCHER: &str = "PathRegexp";

fn of<'p>(plan: &'p Plan, name: &ServedName) -> &'p [DeniedPath] {
    let details = plan.served_details.get(&name.name);
    details.map_or(&[], |details| &details.denied_paths)
}

/// The regular expressions for the refused paths of a name, in all their spellings.
pub(super) fn denied_path_patterns(plan: &Plan, name: &ServedName) -> Vec<String> {
    if name.routes.is_empty() {
        return Vec::new();
    }
    let denied = of(plan, name);
    let mut spellings = AmbiguousPaths::of([]);
    for path in denied {
        spellings.add_denied_path(path);
    }
    let misspelled = spellings.refusals().into_iter().map(|one| one.pattern);
    let all = [ambiguous_paths::dot_segment_pattern()].into_iter();
    let all = all.chain(DeniedPath::patterns(denied)).chain(misspelled);
    // Kubernetes wants each path to begin with a slash, which `{0}` takes back.
    all.map(|pattern| format!("/{{0}}(?i)^(?:{pattern})"))
        .collect()
}

/// Finds the routes that are another spelling of a refused path: the rule of an Ingress has no exceptions.
pub(super) fn check(rule: &Rule, plan: &Plan, edge: &Edge, report: &mut Report) {
    for name in &edge.names {
        for route in &name.routes {
            let refusing = of(plan, name).iter().find_map(|denied| {
                let (DeniedPath::Exact(path) | DeniedPath::Prefix(path)) = denied;
                let is_exact = matches!(denied, DeniedPath::Exact(_));
                let ambiguous = ambiguous_paths::ambiguous_routes(path, is_exact, &[&route.path]);
                (!ambiguous.is_empty()).then_some(path)
            });
            report.extend(refusing.map(|path| {
                let title = format!("`k3s` cannot refuse {path} and serve {}", route.path);
                rule.error(title)
                    .primary(route.origin.clone(), "a service may read it as that path")
                    .help(format!(
                        "rename one of them, or keep `{}` as a component with `cluster.keep(…)`",
                        edge.component
                    ))
            }));
        }
    }
}

/// A middleware that answers 403, because no client has this address, and the name of its object.
pub(super) fn middleware() -> (String, Node) {
    let deny_all = map([(
        "ipAllowList",
        map([("sourceRange", seq(["255.255.255.255/32"]))]),
    )]);
    ("deny".to_owned(), deny_all)
}
