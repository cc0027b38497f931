//! The whole cluster on one Docker host, for development and for realistic tests.
//!
//! In: a plan. Out: one compose file per stack, one that includes them all, and every member's files. Members are addressed by
//! name on the declared networks. Ports for operators are published on the loopback address.

mod address;
mod check;
mod docker_host;
pub mod machine;
mod migration;
mod render;
mod secrets;
mod startup;
mod state;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use self::docker_host::DockerHost;
use crate::component::Rule;
use crate::file_tree::FileTree;
use crate::literal::{Cidr, Name, Port};
use crate::localization::Words;
use crate::model::{Identity, Inventory, TargetFeature};
use crate::plan::{Member, MemberAction, Plan, Platform, PortName, Symbol, Text};
use crate::targets::compose::{self, command};
use crate::targets::migration::manual_step;
use crate::targets::{
    Access, Names, PersistentVolumes, RunbookStep, SecretCopies, Target, command_per_action,
};

/// The name of the file that includes every stack; no stack may have it.
const ROOT_FILE: &str = "distributed";

/// One engine.
#[derive(Clone, Copy, Debug)]
pub struct Local;

impl Platform for Local {
    fn name(&self) -> &'static str {
        "local"
    }

    /// Its own, so that a laptop needs no production secret. Existing repositories ignore every file that is called `.env`.
    fn secrets_file(&self) -> &'static str {
        "local/secrets/.env"
    }

    fn is_production(&self) -> bool {
        false
    }

    fn address(&self, cluster: Identity<'_>, _group: &Name, member: &Member) -> String {
        address::member_address(cluster, member)
    }

    /// A container joins the networks of everything that it connects to, and gets any free address there.
    fn source(&self, inventory: &Inventory, _member: &Member, network: &Name) -> Cidr {
        let (range, _) = inventory
            .bridge(network)
            .expect("a member of a checked plan is on a declared network");
        range
    }

    fn resolver(&self, _inventory: &Inventory) -> Option<&'static str> {
        // The engine's own name service, at the same address in every container.
        Some("127.0.0.11:53")
    }

    fn features(&self) -> &'static [TargetFeature] {
        // One machine, whose loopback address has the published ports, and an engine that restarts containers that end.
        &[TargetFeature::Stacks]
    }
}

impl Target for Local {
    fn start_file(&self, _plan: &Plan) -> Option<String> {
        Some(docker_host::file_name(ROOT_FILE))
    }

    fn summary(&self) -> Words {
        Words::new(
            "the whole cluster on one Docker host, for development and for realistic tests",
            "整个集群运行在一个 Docker 引擎上，用于开发和真实环境的测试",
        )
    }

    fn start(&self, plan: &Plan) -> Vec<RunbookStep> {
        let up = |stack: &str| format!("docker compose -f {} up --wait", stack_file(plan, stack));
        // Compose sees the other stacks as leftovers, and would advise to remove them.
        let up_single_stack = |stack: &str| format!("COMPOSE_IGNORE_ORPHANS=true {}", up(stack));
        let workloads = plan.workloads.iter();
        let stacks: BTreeSet<&str> = workloads.map(|workload| workload.stack.as_str()).collect();
        let up_single_stack: Vec<String> = stacks.into_iter().map(up_single_stack).collect();
        let secrets = compose::local_secrets_command(&plan.folder);
        let mut steps = vec![
            RunbookStep::new(
                "Create the missing secrets, and look for taken ports. If you move the ports with `LOCAL_PORT_OFFSET`, add it to \
                 each port of this machine in this runbook:",
                "生成缺少的密钥，并检查端口是否被占用。如果用 `LOCAL_PORT_OFFSET` 平移了端口，本手册中的本机端口都要加上该值：",
                secrets,
            ),
            RunbookStep::new(
                "Start everything, migrations included:",
                "启动全部服务，并运行迁移：",
                up(ROOT_FILE),
            ),
            RunbookStep::new(
                "Or start only one stack, without migrations:",
                "或者只启动某一个 stack（不运行迁移）：",
                up_single_stack.join("\n"),
            ),
            RunbookStep::new(
                "Apply later changes with this command. It does a rolling restart of each group, primary \
                 last. The commands above would recreate all of them at once:",
                "之后的变更用以下命令应用：它逐个重建同一组的成员，主节点最后；而上面的命令会同时重建全部成员：",
                format!("cargo xtask up {}", plan.folder),
            ),
        ];
        steps.extend(manual_step(plan, |workload| {
            Self::migration_command(&stack_file(plan, ROOT_FILE), workload)
        }));
        steps
    }

    fn command(&self, plan: &Plan, member: &Member, action: &MemberAction) -> Option<String> {
        let engine = LazyCell::new(|| DockerHost::of(plan));
        let fill = |symbol: &Symbol| engine.resolve_symbol(member, symbol);
        command(
            plan,
            compose::Sudo::No,
            &stack_file(plan, ROOT_FILE),
            member,
            action,
            &fill,
        )
    }

    fn access(&self, plan: &Plan, member: &Member, access: Access<'_>) -> Option<String> {
        // The container of a scheduled task is removed after each run.
        self.command(plan, member, &MemberAction::Logs)?;
        let engine = DockerHost::of(plan);
        Some(access.docker(plan, member, &|symbol| {
            engine.resolve_symbol(member, symbol)
        }))
    }

    fn query_command(&self, plan: &Plan, member: &Member, args: &[Text]) -> Option<String> {
        let engine = DockerHost::of(plan);
        let args = args.iter();
        let args = args.map(|word| word.resolve(|symbol| engine.resolve_symbol(member, symbol)));
        self.command(plan, member, &MemberAction::Run(args.collect()))
    }

    fn commands(&self, plan: &Plan, actions: &[(&Member, &MemberAction)]) -> Vec<String> {
        let all = compose::uniform_action(actions);
        let all = all.and_then(|(action, all)| {
            compose::batch_command(
                plan,
                compose::Sudo::No,
                &stack_file(plan, ROOT_FILE),
                &all,
                action,
            )
        });
        all.map_or_else(
            || command_per_action(actions, |member, action| self.command(plan, member, action)),
            |all| vec![all],
        )
    }

    fn secrets(&self) -> SecretCopies {
        SecretCopies::Compose
    }

    fn names<'p>(&self, plan: &'p Plan) -> Names<'p> {
        address::names(plan)
    }

    fn rules(&self) -> &'static [Rule] {
        check::RULES
    }

    fn render(&self, plan: &Plan) -> FileTree {
        render::render(plan)
    }

    fn read_storage(&self, path: &str, text: &str) -> Result<PersistentVolumes, String> {
        compose::read_storage(path, text)
    }
}

impl Local {
    /// The compose file that includes every stack, from the root of the repository.
    pub fn root_compose_file(plan: &Plan) -> String {
        stack_file(plan, ROOT_FILE)
    }

    /// The line that asks the engine what runs of a cluster, and what its compose file describes. [`compose::answers`] reads the
    /// output.
    pub fn state_command(plan: &Plan, file: &str) -> String {
        state::query(plan, file)
    }

    /// The number at which each port of a member is published on the loopback address.
    pub fn published_ports(plan: &Plan) -> BTreeMap<(Name, PortName), Port> {
        address::addresses(plan).published
    }
}

/// The compose file of a stack, from the root of the repository.
fn stack_file(plan: &Plan, stack: &str) -> String {
    format!(
        "generated/{}/local/{}",
        plan.folder,
        docker_host::file_name(stack)
    )
}
