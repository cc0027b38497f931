//! How an operator starts a K3S cluster: from empty hosts to a running system.
//!
//! In: a plan, and the files of the bootstrap by their paths. Out: steps for the runbook, in order, each with a text and a
//! command.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::plan::{Kind, Plan, ProcedureKind};
use crate::targets::holders;
use crate::targets::k3s::address::{host_namespace, namespace};
use crate::targets::k3s::fields::{SECRETS, certificate_secret_name};
use crate::targets::k3s::tls::{secret_creation_command, tls_secret_name};
use crate::targets::k3s::topology::Nodes;
use crate::targets::k3s::{K3s, Node, acme, edge};
use crate::targets::{RunbookStep, shell};

/// The steps of an operator, from empty hosts to a running system.
pub(super) fn start(plan: &Plan) -> Vec<RunbookStep> {
    let all = K3s::nodes(plan);
    let (Some(nodes), Some((first, others))) = (Nodes::of(plan), all.split_first()) else {
        return Vec::new();
    };
    let folder = format!("generated/{}/k3s", plan.folder);
    let space = namespace(plan.identity());
    let set_up = |node: &Node| {
        let mut lines = K3s::settings_commands(plan, node);
        lines.push(K3s::install_command(plan, node));
        lines
    };
    let mut steps = vec![
        RunbookStep::new(
            "Create the missing secrets:",
            "生成缺少的密钥：",
            format!("cargo xtask secrets {}", plan.folder),
        ),
        RunbookStep::rollout(plan, " --on k3s"),
        RunbookStep::new(
            "The rest of this chapter is for hosts on which nothing may start yet, as when you restore a lost site. Copy the firewall \
             rules to each host. They keep SSH open; to be safe, they are rolled back after a minute \
             unless the last line confirms them. Between hosts they admit only the ports that K3S needs; pod traffic does \
             not pass through them. Disable `ufw` and `firewalld`, which would drop traffic that these rules admit:",
            "本章其余内容用于暂时不能启动任何成员的主机（例如恢复丢失的站点时）。把数据包过滤规则分发到各主机，SSH 会保持开放；为保险起见，若一分钟内没有最后一行命令的确认，规则会自动撤回。主机之间只放行 K3S \
             所需的端口；发往 Pod 的流量不经过它。`ufw` 和 `firewalld` 会丢弃此处放行的流量，请停用它们：",
            host_loop(&all, |node| K3s::load_firewall(plan, node)),
        ),
        RunbookStep::new(
            "Create the token that hosts use to join, start the first server, and copy its credentials for Kubernetes. Keep \
             the token like a password. While this server is lost, replace its address in `kubeconfig` with that of another \
             server. To replace a lost host, give the new machine its name and addresses, and run `rollout`. Certificates of \
             K3S last a year: `status` reports their last 90 days, in which `rollout` renews them:",
            "生成主机加入集群所用的令牌，启动第一台 server，并取得访问 Kubernetes 的凭据。令牌须像密码一样保管。该 server 失联期间，把 \
             `kubeconfig` 中的地址换成另一台 server 的地址。要替换丢失的主机，让新机器沿用其名称和地址，再执行 `rollout`。K3S \
             的证书有效期为一年：最后 90 天内 `status` 会报告，`rollout` 会续期：",
            format!(
                "{}\n{}\n{}\nexport KUBECONFIG=\"$PWD/{}\"",
                K3s::write_token_command(plan, first),
                set_up(first).join("\n"),
                K3s::fetch_credentials_command(plan, first),
                K3s::kubeconfig(plan)
            ),
        ),
    ];
    let roles = others.chunk_by(|one, next| one.is_server == next.is_server);
    let joins = roles.map(|item| {
        host_loop(item, |node| {
            [set_up(node), K3s::wait_joined_commands(node)].concat()
        })
    });
    let joins: Vec<String> = joins.collect();
    if !joins.is_empty() {
        steps.push(RunbookStep::new(
            "Start the other hosts, one at a time:",
            "逐台启动其余主机：",
            joins.join("\n"),
        ));
    }
    steps.push(health_check_step(&nodes));
    steps.push(RunbookStep::new(
        "Run CoreDNS on every host. With the single pod that K3S starts, losing its host would stop all name lookups for five minutes:",
        "在每台主机上运行 CoreDNS。K3S 默认只启动一个 Pod，其所在主机丢失后，所有域名解析会中断五分钟：",
        K3s::spread_dns_commands(all.len()).join("\n"),
    ));
    steps.extend(image_step(plan, &all));
    steps.extend(volume_folder_step(plan, &folder));
    let (english, chinese) = if provided_secret_names(plan)
        .iter()
        .all(|name| acme::certificates(plan).contains(*name))
    {
        (
            "Create the secrets in the namespace. `apply` changes only what differs, so you can run this again:",
            "为命名空间写入密钥。`apply` 只修改有差异的部分，因此可以重复执行：",
        )
    } else {
        (
            "Create the secrets and certificates in the namespace. You provide the certificates: first put the chain and the \
             key of each into the folder that its command names, or the command fails. `apply` changes only what differs, so \
             you can run this again, also for a new certificate:",
            "为命名空间写入密钥和证书。证书须自行提供：先把证书链和私钥放入对应命令所指的目录，否则该命令会失败。\
             `apply` 只修改有差异的部分，因此可以重复执行，更新证书时也是如此：",
        )
    };
    let create = secrets(plan, &folder);
    steps.push(RunbookStep::new(english, chinese, create));
    let agent_namespace = host_namespace(plan.identity());
    let of_hosts = plan.workloads.iter().filter(|group| group.is_per_host());
    let hosts = of_hosts.map(|group| {
        let name = &group.name;
        format!("\nkubectl -n {agent_namespace} rollout status --timeout=15m daemonset/{name}")
    });
    let hosts: String = hosts.collect();
    // Tasks that have ended never become ready. Runs of scheduled tasks come and go, and may have failed.
    let groups = || plan.workloads.iter();
    let tasks = groups().filter(|group| matches!(group.kind, Kind::Task { .. }));
    let tasks: Vec<&str> = tasks.map(|group| group.name.as_str()).collect();
    let has_runs =
        groups().any(|group| matches!(group.kind, Kind::Scheduled(_)) || group.migration.is_some());
    let which = match (&tasks[..], has_runs) {
        ([], _) => None,
        (_, false) => Some("--all".to_owned()),
        (names, true) => {
            let names = names.join(",");
            Some(format!("-l 'app.kubernetes.io/name in ({names})'"))
        }
    };
    let tasks = which.map_or_default(|which| {
        format!("\nkubectl -n {space} wait --for=condition=Complete --timeout=15m job {which}")
    });
    steps.push(RunbookStep::new(
        "Start everything, and wait until it is ready. Use the same commands for later changes, but look at `cargo xtask \
         diff` first: `apply` also calls objects `configured` that stay as they are. It refuses to change the size of a volume until you delete its StatefulSet with \
         `--cascade=orphan`, which leaves the pods running. `diff` prints that command:",
        "启动全部服务，并等待其就绪。以后的变更也用这些命令，但先查看 `cargo xtask diff`：`apply` 对没有变化的对象也会显示 `configured`。\
         卷的大小改变时，`apply` 会拒绝变更，直到用 `--cascade=orphan` 删除 StatefulSet（其 Pod 继续运行）；`diff` 会给出这条命令：",
        format!(
            "kubectl apply -k {folder}\n\
             for group in $(kubectl -n {space} get deployment,statefulset -o name); do\n  \
               kubectl -n {space} rollout status --timeout=15m \"$group\"\n\
             done{tasks}{hosts}"
        ),
    ));
    if !acme::certificates(plan).is_empty() {
        steps.push(RunbookStep::new(
            "Install cert-manager, and tell it from which CA to order the certificates:",
            "安装 cert-manager，并告知它向哪个 CA 申请证书：",
            acme::apply_issuers(plan),
        ));
    }
    steps.extend(edge_check_step(plan, &nodes));
    steps
}

/// How an operator checks that Kubernetes runs, and which losses it survives.
fn health_check_step(nodes: &Nodes<'_>) -> RunbookStep {
    let (english, chinese) = if nodes.servers.len() < 3 {
        (
            "Check that every host is `Ready`. Only one server stores the state of Kubernetes. While it is lost, pods keep \
             running, but a failed pod is not replaced. Snapshots of the state are in \
             `/var/lib/rancher/k3s/server/db/snapshots`:",
            "确认所有主机均为 `Ready`。Kubernetes 的状态只保存在一台 server 上：它失联期间，现有 Pod 继续运行，但不会重建已终止的 Pod。\
             状态快照位于 `/var/lib/rancher/k3s/server/db/snapshots`：",
        )
    } else {
        (
            "Check that every host is `Ready`. You can lose any one of the three servers: the other two still have the state \
             of Kubernetes. Snapshots of the state are on each server, in `/var/lib/rancher/k3s/server/db/snapshots`:",
            "确认所有主机均为 `Ready`。三台 server 中可以失去任意一台：多数派保存着 Kubernetes 的状态。每台 server 的 \
             `/var/lib/rancher/k3s/server/db/snapshots` 中都有状态快照：",
        )
    };
    RunbookStep::new(english, chinese, "kubectl get nodes")
}

/// A loop that runs lines for each of these hosts, which have the same role.
fn host_loop(nodes: &[Node], lines: impl Fn(&Node) -> Vec<String>) -> String {
    let names: Vec<&str> = nodes.iter().map(|node| node.host.as_str()).collect();
    let any = nodes.first().map(|first| Node {
        host: "$host".to_owned(),
        ..first.clone()
    });
    let lines: Vec<String> = any.iter().flat_map(lines).collect();
    let (names, lines) = (names.join(" "), lines.join("\n  "));
    format!("for host in {names}; do\n  {lines}\ndone")
}

/// How to check the edge from outside, one name at a time.
fn edge_check_step(plan: &Plan, nodes: &Nodes<'_>) -> Option<RunbookStep> {
    let hosts = edge::hosts(plan);
    let (_, address) = nodes.all().find(|(host, _)| hosts.contains(&host.name))?;
    let names = plan.edges.iter().flat_map(|edge| {
        let names = edge.names.iter();
        names.map(|name| (name, edge.https))
    });
    let lines: Vec<String> = names
        .filter_map(|(served, port)| {
            let name = &served.name;
            let paths = served.routes.iter().map(|route| route.path.as_str());
            let path = paths.min_by_key(|path| path.len())?;
            Some(format!(
                "curl -sS -o /dev/null -w '%{{http_code}}\\n' --resolve {name}:{port}:{address} https://{name}:{port}{path}"
            ))
        })
        .collect();
    (!lines.is_empty()).then(|| {
        RunbookStep::new(
            "Point your domain names to the hosts with the edge, by DNS or by a load balancer in front of them. Then \
             request each name once. To see whether the edge is ready, run `kubectl -n kube-system rollout status \
             daemonset/traefik`. Use the addresses that the hosts have in Kubernetes. At any other address, such as one that \
             moves between hosts, all users seem to come from one address, and limits per address affect all of them \
             together:",
            "通过 DNS 或前置负载均衡，把用户使用的域名指向承载入口网关的主机，并逐个域名请求一次；\
             入口网关是否就绪，可用 `kubectl -n kube-system rollout status daemonset/traefik` 查看。域名应指向主机在 Kubernetes 中的地址：\
             若使用其他地址（例如在主机间漂移的地址），所有用户看起来都来自同一地址，按地址的限流会同时影响所有人：",
            lines.join("\n"),
        )
    })
}

/// Builds the images that are in no registry, and copies them to every host.
fn image_step(plan: &Plan, nodes: &[Node]) -> Option<RunbookStep> {
    let lines = K3s::build_commands(plan, "$architecture").into_iter();
    let lines = lines.map(|(image, build)| {
        let copy = |Node { host, .. }: &Node| {
            let import = format!("docker save {image} | {}", K3s::import_image_command(host));
            vec![import, K3s::pin_images_command(plan, host)]
        };
        format!("{build}\n{}", host_loop(nodes, copy))
    });
    let lines: Vec<String> = lines.collect();
    let first = &nodes.first()?.host;
    (!lines.is_empty()).then(|| {
        RunbookStep::new(
            "Build the images that are in no registry, and copy them to the hosts:",
            "构建镜像仓库中没有的镜像，并导入各主机：",
            format!(
                "architecture=$(ssh {first} dpkg --print-architecture | tail -n 1)\n{}",
                lines.join("\n")
            ),
        )
    })
}

/// Volumes are directories that must exist.
fn volume_folder_step(plan: &Plan, folder: &str) -> Option<RunbookStep> {
    let lines: Vec<String> = K3s::volume_dir_commands(plan).into_values().collect();
    let (english, chinese) = site_restore_notes(plan, folder);
    (!lines.is_empty()).then(|| {
        RunbookStep::new(
            format!(
                "Create the directories in which members keep their data.{english} If the claim of a volume is deleted, the volume keeps \
                 its data, but waits for that old claim. To give it to the new claim with the same name, run `kubectl patch pv \
                 VOLUME --type=json -p '[{{\"op\":\"remove\",\"path\":\"/spec/claimRef/uid\"}}]'`:"
            ),
            format!(
                "创建各成员存放数据的目录。{chinese}如果某个卷的 PVC 被删除，数据仍会保留，但该卷只等待原来的 PVC；执行 \
                 `kubectl patch pv VOLUME --type=json -p '[{{\"op\":\"remove\",\"path\":\"/spec/claimRef/uid\"}}]'` 后，同名的新 PVC 即可使用它："
            ),
            lines.join("\n"),
        )
    })
}

/// What is different when a lost site comes back from its backups. A member cannot start before its directories exist.
fn site_restore_notes(plan: &Plan, folder: &str) -> (String, String) {
    let mut procedures = plan.operations.values().flatten();
    if !procedures.any(|procedure| procedure.kind == ProcedureKind::Recovery) {
        return (String::new(), String::new());
    }
    (
        format!(
            " If you are restoring a lost site, do not create them yet, and start everything with `kubectl apply -k {folder}` alone. \
             Members then wait for their directories, and the runbook has commands that create each in time. Create all of them \
             when it says to start all other components."
        ),
        format!(
            "如果是在恢复丢失的站点，先不要创建这些目录，并且只用 `kubectl apply -k {folder}` 启动全部服务：成员会等待其目录，\
             运行手册中的命令会适时创建。当手册要求启动其余组件时，再创建全部目录。"
        ),
    )
}

fn provided_secret_names(plan: &Plan) -> BTreeSet<&Name> {
    let names = plan.edges.iter().flat_map(|edge| &edge.names);
    plan.workloads
        .iter()
        .flat_map(|workload| &workload.provided_files)
        .map(|provided| &provided.name)
        .chain(names.map(|name| &name.certificate))
        .collect()
}

fn secrets(plan: &Plan, folder: &str) -> String {
    let first = format!("kubectl apply -f {folder}/namespace.yaml");
    let secrets = secret_manifests(plan, &format!("generated/{}", plan.folder)).into_iter();
    let secrets = secrets.map(|(_, create)| format!("{create} | kubectl apply -f -"));
    let lines: Vec<String> = std::iter::once(first).chain(secrets).collect();
    lines.join("\n")
}

/// The commands that print each Secret with the values that an operator has in files, and one of these files. `folder` has the
/// generated files of the cluster.
pub(super) fn secret_creation_commands(plan: &Plan, folder: &str) -> Vec<(String, String)> {
    let space = namespace(plan.identity());
    let create = |args: &[&str]| {
        let kubectl = ["kubectl", "-n", &space, "create", "secret"];
        let print = ["--dry-run=client", "-o", "yaml"];
        shell::line(kubectl.iter().chain(args).chain(&print))
    };
    let mut all = Vec::new();
    if !plan.secrets.is_empty() {
        let file = format!("{folder}/k3s/.env");
        let from = format!("--from-env-file={file}");
        all.push((file, create(&["generic", SECRETS, &from])));
    }
    for name in provided_secret_names(plan) {
        let [chain, key] = ["crt", "key"].map(|end| format!("{folder}/provided/{name}/tls.{end}"));
        let from = [format!("--cert={chain}"), format!("--key={key}")];
        let line = create(&["tls", &certificate_secret_name(name), &from[0], &from[1]]);
        all.push((key, line));
    }
    all.extend(super::login::secret_creation_commands(plan, folder));
    let (mut holders, mut seen) = (holders(&K3s, plan), BTreeSet::new());
    holders.retain(|own| seen.insert((own.workload.is_per_host(), tls_secret_name(own.workload))));
    all.extend(
        holders
            .iter()
            .map(|holder| secret_creation_command(plan, holder, folder)),
    );
    all
}

/// For each Secret that cert-manager does not write: a file with its values, and the command that prints it as YAML.
pub fn secret_manifests(plan: &Plan, folder: &str) -> Vec<(String, String)> {
    let mut all = secret_creation_commands(plan, folder);
    for name in acme::certificates(plan) {
        all.retain(|(file, _)| *file != format!("{folder}/provided/{name}/tls.key"));
    }
    all
}
