//! The folder that `kubectl apply -k` takes.

use std::collections::BTreeSet;

use crate::file_tree::{File, FileTree, Impact, header};
use crate::literal::Name;
use crate::plan::{Cost, Edge, Plan, Symbol, Workload};
use crate::targets::k3s::address::{self, host_namespace, is_deployment, namespace};
use crate::targets::k3s::bootstrap;
use crate::targets::k3s::dockerfile::image_builds;
use crate::targets::k3s::metadata::object_head;
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::symbols::{SymbolResolver, file_symbols, template_symbols};
use crate::targets::k3s::topology::Release;
use crate::targets::k3s::{
    acme, edge, flux, group, middleware, migration, network, node, ownership, script, storage,
};
use crate::yaml::{Node, document, documents, map};

pub(super) fn render(plan: &Plan) -> FileTree {
    let mut tree = FileTree::default();
    let mut resolver = SymbolResolver::of(plan);
    let needing_service = groups_needing_service(&resolver);
    let mut resources = Vec::new();
    let header = header(&plan.cluster);
    let mut manifest = |path: String, mut objects: Vec<Node>, impact: Impact| {
        if objects.is_empty() {
            return;
        }
        for object in &mut objects {
            ownership::add_ownership_labels(plan, object);
        }
        let file = File::with_impact(documents(&header, &objects), impact);
        tree.add(&path, file);
        resources.push(path);
    };
    let no_impact = Impact::default;
    manifest(
        "namespace.yaml".to_owned(),
        namespace_objects(plan),
        no_impact(),
    );
    manifest(
        "storage.yaml".to_owned(),
        storage::objects(plan),
        no_impact(),
    );
    // No running program reads these. They apply as soon as Kubernetes has them.
    let applied = || Impact {
        cost: Cost::Reload(format!("kubectl apply -k generated/{}/k3s", plan.folder)),
        ..Impact::default()
    };
    manifest(
        "network.yaml".to_owned(),
        network::default_policies(plan),
        applied(),
    );
    manifest(
        "middlewares.yaml".to_owned(),
        middleware::objects(plan),
        applied(),
    );
    manifest("edge.yaml".to_owned(), edge::objects(plan), applied());
    for (workload, own) in plan.migrations() {
        let (job, objects) = migration::objects(&resolver, workload, own);
        let impact = Impact {
            workloads: [address::migration_object_name(workload)].into(),
            ..recreate_impact([workload])
        };
        manifest(
            format!("migrations/{}.yaml", workload.name),
            objects,
            impact,
        );
        resolver.migrations.insert(workload.name.clone(), job);
    }
    for workload in &plan.workloads {
        let templates = group::templates(&resolver, workload);
        let objects = group::objects(&resolver, workload, &templates, &needing_service);
        // All parts of a group have the same files.
        let texts = templates.first().map(Template::impacts);
        let keys = workload.env_costs.iter();
        let keys = keys.map(|(variable, cost)| (variable.to_string(), cost.clone()));
        let impact = Impact {
            keys: keys.collect(),
            embedded_files: texts.unwrap_or_default(),
            ..recreate_impact([workload])
        };
        let config_maps = group::config_maps(plan, workload, &templates);
        let path = format!("configmaps/{}.yaml", workload.name);
        manifest(path, config_maps, impact.clone());
        manifest(format!("groups/{}.yaml", workload.name), objects, impact);
    }
    let parts = flux::part_kustomizations(&resources);
    let root_kustomization = ("kustomization.yaml", flux::kustomization(resources));
    for (path, kustomization) in parts.into_iter().chain([root_kustomization]) {
        tree.add(path, File::text(document(&header, &kustomization)));
    }
    for dockerfile in image_builds(plan) {
        let text = format!("# {header}\n{}", dockerfile.text);
        let impact = recreate_impact(dockerfile.workloads.iter().copied());
        let path = format!("{}/Dockerfile", dockerfile.folder(plan));
        tree.add(path, File::with_impact(text, impact));
    }
    let prune = (ownership::PRUNE, ownership::prune_script(plan));
    for (path, text) in script::scripts(plan).into_iter().chain([prune]) {
        tree.add(path, File::text(format!("# {header}\n{text}")));
    }
    for (workload, own) in plan.migrations() {
        let text =
            migration::script_text(plan, workload, own, &resolver.migrations[&workload.name]);
        tree.add(
            crate::targets::migration::script(workload),
            File::text(text),
        );
    }
    let issuers = acme::issuers(plan);
    if !issuers.is_empty() {
        let impact = Impact {
            cost: Cost::Reload(acme::apply_issuers(plan)),
            ..Impact::default()
        };
        tree.add(
            acme::ISSUERS,
            File::with_impact(documents(&header, &issuers), impact),
        );
        // Without it, Flux would take the files of the hosts in that folder for manifests.
        let only = flux::kustomization(["issuers.yaml".to_owned()]);
        let only = File::text(document(&header, &only));
        tree.add("bootstrap/kustomization.yaml", only);
    }
    let text = format!("# {header}\n{}", node::script::text(plan));
    tree.add(node::script::PATH, File::text(text));
    for (path, file) in bootstrap::files(plan) {
        tree.add(&path, file);
    }
    tree
}

/// The namespaces, each with its pod security level. Per-host agents can see their host, which only the level `privileged`
/// allows, so their namespace contains nothing else.
fn namespace_objects(plan: &Plan) -> Vec<Node> {
    let of_hosts = plan.workloads.iter().any(Workload::is_per_host);
    let own = namespace_object(plan, namespace(plan.identity()), "restricted");
    let agent_namespace =
        of_hosts.then(|| namespace_object(plan, host_namespace(plan.identity()), "privileged"));
    [own].into_iter().chain(agent_namespace).collect()
}

fn namespace_object(plan: &Plan, name: String, level: &str) -> Node {
    let minor = Release::of(plan).map_or_else(|| "latest".to_owned(), |release| release.minor());
    let labels = ["enforce", "audit", "warn"].into_iter().flat_map(|mode| {
        let key = format!("pod-security.kubernetes.io/{mode}");
        [
            (key.clone(), level.to_owned()),
            (format!("{key}-version"), minor.clone()),
        ]
    });
    let metadata = map([("name", name)]).with("labels", map(labels));
    object_head("v1", "Namespace", metadata)
}

/// The groups that need a Service for any member: another component, or a user through the edge, connects to any of them.
fn groups_needing_service<'a>(resolver: &SymbolResolver<'a>) -> BTreeSet<&'a Name> {
    let plan: &'a Plan = resolver.plan;
    let routed = plan.edges.iter().flat_map(Edge::groups);
    let mut checked_groups: BTreeSet<&Name> = routed.map(|(group, _)| group).collect();
    for workload in &plan.workloads {
        if is_deployment(plan, workload) && plan.flows.iter().any(|flow| flow.to == workload.name) {
            checked_groups.insert(&workload.name);
        }
        for symbol in template_symbols(workload)
            .into_iter()
            .chain(&file_symbols(workload))
        {
            let (other, each) = match symbol {
                Symbol::Beside(other, _) | Symbol::BesideAddress(other, _) => (other, false),
                Symbol::EachBeside(other, _) => (other, true),
                Symbol::OwnName
                | Symbol::OwnIndex
                | Symbol::OwnHost
                | Symbol::OwnAddress
                | Symbol::OwnIp
                | Symbol::OwnBind
                | Symbol::IfPublic(..)
                | Symbol::OwnPort(_)
                | Symbol::BesidePort(..)
                | Symbol::Outside(..)
                | Symbol::Inside(..)
                | Symbol::FirstElse(..)
                | Symbol::Lasting(..)
                | Symbol::Secret(_)
                | Symbol::SecretInUrl(_) => continue,
            };
            if each || !resolver.is_of_same_component(workload, other) {
                checked_groups.extend(plan.workload(other).map(|other| &other.name));
            }
        }
    }
    checked_groups
}

/// A change that gives all members of these workloads new pods.
fn recreate_impact<'a>(workloads: impl IntoIterator<Item = &'a Workload>) -> Impact {
    let workloads = workloads.into_iter();
    let members = workloads.flat_map(|workload| &workload.members);
    Impact {
        workloads: members.map(|member| member.name.to_string()).collect(),
        cost: Cost::Recreate,
        ..Impact::default()
    }
}
