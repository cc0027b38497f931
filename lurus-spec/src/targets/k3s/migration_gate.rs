//! The init container that orders a release when all manifests are applied at once: first the stores, then the migration, and then
//! every application with its image. It reads their state from the API, with a token that no other container of the pod gets.

use crate::plan::{Kind, Plan, RoleHolder, Workload};
use crate::targets::k3s::address::{self, is_deployment, namespace};
use crate::targets::k3s::metadata::object;
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::task_wrapper::shell_init_container;
use crate::targets::migration::MIGRATION;
use crate::yaml::{Node, map, seq};

const TOKEN: &str = "migration-token";

/// The workloads for whose migrations the pods of an application wait.
pub(super) fn awaited_migrations<'p>(
    plan: &'p Plan,
    workload: &'p Workload,
) -> impl Iterator<Item = &'p Workload> {
    let is_application = workload.connections.is_some() || workload.migration.is_some();
    plan.workloads.iter().filter(move |other_workload| {
        is_application && workload.awaits_migration_of(other_workload)
    })
}

impl Template<'_> {
    pub(super) fn migration_gate(&self) -> Option<Node> {
        let (plan, workload) = (self.resolver.plan, self.workload);
        awaited_migrations(plan, workload).next()?;
        let mut conditions = Vec::new();
        let deployment = match !self.is_migration && is_deployment(plan, workload) {
            true => format!(" {}", workload.name),
            false => String::new(),
        };
        for migrating in awaited_migrations(plan, workload) {
            // A migration is rendered before those that follow it, and does not wait for them.
            let job = self.resolver.migrations.get(&migrating.name);
            let name = address::migration_object_name(migrating);
            conditions.extend(job.map(|job| format!("migrated {name} {job}{deployment}")));
        }
        let mut script = include_str!("migration_gate.sh").to_owned();
        let mut variables = vec![field("NAMESPACE", "metadata.namespace")];
        if self.is_migration {
            let stores = plan.migration_prerequisites(workload).into_iter();
            conditions.extend(stores.flat_map(|store| store_conditions(plan, store)));
            let own = format!(
                "{}={}",
                plan.identity().kubernetes_label(MIGRATION),
                workload.name
            );
            conditions.push(format!(
                "may_start {} {own}",
                address::migration_object_name(workload)
            ));
            script += include_str!("migration_stores.sh");
            variables.push(field("JOB", "metadata.labels['job-name']"));
        }
        script += "wait_for \"$@\"\n";
        let mount = map([("name", TOKEN), ("mountPath", "/kubernetes")]).with("readOnly", true);
        let container = shell_init_container(self, "wait-for-migration", &script, conditions);
        Some(
            container
                .with("env", seq(variables))
                .with("volumeMounts", seq([mount])),
        )
    }

    pub(super) fn gate_token(&self) -> Option<Node> {
        awaited_migrations(self.resolver.plan, self.workload).next()?;
        let token = map([("path", "token")]).with("expirationSeconds", 600);
        let sources = seq([map([("serviceAccountToken", token)])]);
        Some(map([("name", TOKEN)]).with("projected", map([("sources", sources)])))
    }
}

fn field(variable: &str, path: &str) -> Node {
    let field = map([("apiVersion", "v1"), ("fieldPath", path)]);
    map([("name", variable)]).with("valueFrom", map([("fieldRef", field)]))
}

/// What a migration needs of a group. A new database or user exists only once its store has the new files.
fn store_conditions(plan: &Plan, store: &Workload) -> Vec<String> {
    let name = &store.name;
    let is_used = plan.flows.iter().any(|flow| {
        let mut scrapes = plan.scrapes.iter();
        flow.to == *name && !scrapes.any(|own| own.group == *name && own.port == flow.port)
    });
    let is_set = !is_deployment(plan, store) && !store.is_per_host();
    let own = match store.kind {
        Kind::Task { .. } => Some(format!("finished {name}")),
        Kind::Service if is_set && is_used => Some(format!("updated {name}")),
        Kind::Service | Kind::Scheduled(_) => None,
    };
    let primaries = store.roles.iter().filter_map(|role| match &role.holder {
        RoleHolder::Lock(lock) => Some(format!("elected {lock}")),
        RoleHolder::Fixed(_) | RoleHolder::Followers(_) | RoleHolder::All => None,
    });
    own.into_iter().chain(primaries).collect()
}

/// What the migration of a workload may read, and those that wait for it.
pub(super) fn rbac(plan: &Plan, migrating: &Workload) -> [Node; 2] {
    let (name, version) = (
        address::migration_object_name(migrating),
        "rbac.authorization.k8s.io/v1",
    );
    let rule = |group: &str, resource: &str, verb: &str| {
        map([
            ("apiGroups", group),
            ("resources", resource),
            ("verbs", verb),
        ]
        .map(|(key, one)| (key, seq([one]))))
    };
    let rules = seq([
        rule("", "configmaps", "get").with("resourceNames", seq([name.as_str()])),
        rule("", "endpoints", "get"),
        rule("", "pods", "list"),
        rule("apps", "deployments", "get"),
        rule("apps", "statefulsets", "get"),
        rule("batch", "jobs", "list"),
    ]);
    let mut accounts = Vec::new();
    for workload in &plan.workloads {
        if awaited_migrations(plan, workload)
            .any(|other_workload| other_workload.name == migrating.name)
        {
            accounts.push(workload.name.to_string());
            accounts.extend(
                workload
                    .migration
                    .as_ref()
                    .map(|_| address::migration_object_name(workload)),
            );
        }
    }
    let subjects = accounts.into_iter().map(|account| {
        map([("kind", "ServiceAccount")])
            .with("name", account)
            .with("namespace", namespace(plan.identity()))
    });
    let role = map([
        ("apiGroup", "rbac.authorization.k8s.io"),
        ("kind", "Role"),
        ("name", &name),
    ]);
    [
        object(version, "Role", plan, &name).with("rules", rules),
        object(version, "RoleBinding", plan, &name)
            .with("roleRef", role)
            .with("subjects", seq(subjects)),
    ]
}
