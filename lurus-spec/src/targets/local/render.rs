//! Compose files for one Docker host.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::{File, FileTree, header};
use crate::literal::Name;
use crate::plan::{Member, Plan, Symbol, Workload};
use crate::targets::clients::{CLIENTS, render_clients};
use crate::targets::compose::{
    Delivery, DeployedMember, Scripts, write_compose_file, write_tool_files,
};
use crate::targets::local::docker_host::{DockerHost, file_name};
use crate::targets::local::{ROOT_FILE, machine, secrets, startup};
use crate::yaml::{Node, document, map, seq};

pub(super) fn render(plan: &Plan) -> FileTree {
    let engine = DockerHost::of(plan);
    let mut tree = FileTree::default();
    let mut stacks: BTreeMap<&Name, Vec<&Workload>> = BTreeMap::new();
    for workload in &plan.workloads {
        stacks.entry(&workload.stack).or_default().push(workload);
    }
    let mut include = Vec::new();
    let mut scripts = Scripts::default();
    for (stack, workloads) in &stacks {
        engine.stack(&mut tree, &mut scripts, plan, stack, workloads);
        let file = file_name(stack.as_str());
        include.push(match startup::start_order(plan, stack) {
            Some(order) => {
                let path = format!("start-order.{stack}.yml");
                tree.add(
                    path.clone(),
                    File::text(document(&header(&plan.cluster), &order)),
                );
                map([("path", seq([file, path]))])
            }
            None => Node::str(file),
        });
    }
    let root_document = map([("name", plan.identity().project())])
        .with("include", seq(include))
        .with_non_empty("services", map(startup::helpers(&engine, plan, ROOT_FILE)));
    let root_document = document(&header(&plan.cluster), &root_document);
    tree.add(file_name(ROOT_FILE), File::text(root_document));
    tree.add(secrets::SCRIPT, secrets::script(plan, &engine.addresses));
    tree.add(
        machine::CHECK_MACHINE,
        machine::script(plan, &engine.addresses),
    );
    scripts.add_to(&mut tree);
    super::migration::add_scripts(&mut tree, plan, &engine);
    let fill = |member: &Member, symbol: &Symbol| engine.resolve_symbol(member, symbol);
    write_tool_files(&mut tree, plan, &fill);
    tree.add(CLIENTS, render_clients(plan, &engine.index, &fill, &[]));
    tree
}

impl<'a> DockerHost<'a> {
    fn stack(
        &self,
        tree: &mut FileTree,
        scripts: &mut Scripts,
        plan: &Plan,
        stack: &Name,
        workloads: &[&Workload],
    ) {
        let fill = |member: &Member, symbol: &Symbol| self.resolve_symbol(member, symbol);
        let is_in_stack = |member: &Member| &self.index.named(&member.name).0.stack == stack;
        let (mut members, mut networks) = (Vec::new(), BTreeSet::new());
        let mut builders = BTreeMap::new();
        for workload in workloads {
            let joined = self.networks(workload);
            for member in &workload.members {
                let deployed = DeployedMember {
                    plan,
                    workload,
                    member,
                    fill_symbol: &fill,
                    is_in_project: &is_in_stack,
                    delivery: Delivery::Replaced,
                };
                scripts.add(&deployed);
                builders.extend(deployed.shared_builder());
                members.push((deployed, self.connection(workload, member, &joined)));
            }
            networks.extend(joined);
        }
        let networks = networks.iter();
        let networks = map(networks.map(|name| (name.to_string(), self.network(name))));
        let file = file_name(stack.as_str());
        let helpers = startup::helpers(self, plan, stack.as_str());
        let more = Node::empty_map()
            .with_non_empty("networks", networks)
            .with_non_empty("services", map(helpers.into_iter().chain(builders)));
        write_compose_file(tree, &file, plan, members, more, None);
    }
}
