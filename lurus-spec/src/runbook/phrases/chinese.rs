//! The runbook in Chinese.

use super::{OrderStep, Phrases};
use crate::localization::Language;
use crate::model::FailureDomain;
use crate::plan::ProcedureKind;

pub(in crate::runbook) const CHINESE: Phrases = Phrases {
    language: Language::Chinese,
    comma: "、",
    semicolon: "；",
    colon: "：",
    none: "无。",
    language_name: "中文",
    file_suffix: ".zh",
    generated_note: "这里的所有文件均根据集群描述自动生成。",
    targets_intro: "运维手册按部署目标分开，每一部分只包含适用于该目标的命令：",
    chapter: "章节",
    target: "部署目标",
    layout_link: |layout| {
        format!("各目标共有的内容：[主机、连接、容灾能力以及可从备份恢复的数据]({layout})。")
    },
    picture_help: |cluster| {
        format!("`cargo xtask graph {cluster} --svg` 可绘制各组件及其所在的主机。")
    },
    diagram_intro: "组件之间的连接（不含监控连接）：",
    former_name: |name| {
        format!(
            "该集群已改名，但在各主机上仍沿用原名 `{name}`：容器、卷、命名空间和指标均以原名命名。"
        )
    },

    connect: "连接",
    components: "组件一览",
    components_header: ["组件", "类型", "运行内容", "主机", "配置", "页面"],
    start_files: "以下文件用于启动各组件；在 `hosts` 上，每台主机各有一份：",
    service: |count, summary| format!("{count} × {summary}"),
    task: |summary| format!("一次性任务：{summary}"),

    front_page_title: |cluster, target| format!("{target} 上的 {cluster}"),
    commands_intro: "所有命令均在仓库根目录下执行。大写单词（例如 `MEMBER_ID`）需要替换为实际值；输出中的 `…` 表示省略的内容。",
    without_build: "**来不及编译？** 如果本集群由流水线部署，请把最近一次部署任务的 `program.tar.gz` 下载到仓库克隆中，然后运行 `tar -xzf program.tar.gz && export PATH=$PWD/target/program:$PATH`。",
    terms: "`spec/` 中的*描述*定义了本集群。*组件*是集群中有名称的一部分，例如一个数据库；*成员*是组件的一个实例；*存储*是保存数据的组件。",
    failures: "故障排查",
    status_intro: "以下命令列出未运行的成员以及配置漂移（与描述不符之处），并给出修复命令：",
    lost_member_intro: "首先查看哪些成员已停止。如果某一步要向一个成员查询其他成员的情况，请选择仍在运行的成员：",
    find_page_help: "然后在下面查找您看到的现象或告警名称。每个组件的页面都以检查开头。成员进程退出后会在数秒内重启，主机重启后也是如此；手动停止的成员会保持停止。",
    alert: "告警",
    alerts: "告警",
    custom_alerts: "不在此列表中的告警来自您自己的规则，位于 `spec/` 中。",
    certificate_expired: |rotate| {
        format!(
            "**证书过期**（成员之间的 TLS）：运行 `{rotate} --certificates`。如果过期的是 CA 证书，改用 `--ca`。上面的 `status` 命令会指出是哪一种。"
        )
    },

    daily_commands: |arguments| {
        format!(
            "`cargo xtask logs {arguments}` 显示组件或成员的日志。参数相同时，`exec` 打开其控制台，`restart` 执行滚动重启。"
        )
    },
    planned: "计划内维护",
    start: "启动",
    platform_intro: |start, front| {
        format!("[逐步设置主机并启动集群]({start})。出现问题时，请看[手册首页]({front})。")
    },
    steps_intro: "步骤：",
    platform_provided: "以下组件的功能由平台提供，因此不部署：",
    delegated_component: |component, does| format!("{component}：由平台{does}。"),

    unsupported: "在这里不起作用的设置",
    unmet_intro: "所有部署目标共用一份描述，但并非每个目标都支持其中的全部内容。下列设置在这里不起作用，因此在这里的测试无法验证这些设置。",
    omitted: |component| format!("不部署 {component}：它不支持该目标"),
    all_settings: "全部设置",

    layout: "布局",
    network_header: |network, range, gateway| format!("{network}（{range}，网关 {gateway}）"),
    hosts: "主机",
    hosts_header: ["主机", "可用区", "规格"],
    members_intro: "各主机上的成员：",

    encryption: "加密",
    encryption_header: ["存储", "状态", "含义"],
    encryption_states: [
        "全部为明文",
        "提供 TLS，但其成员和客户端仍使用明文",
        "其成员和客户端使用 TLS；仍接受明文连接",
        "拒绝明文连接",
    ],
    no_plaintext: "主机之间没有明文连接。",
    plaintext_intro: "主机之间的下列连接为明文，同一网络中的任何人都能读取。",
    plaintext_header: ["网络", "来源", "目标", "内容"],
    plaintext_kinds: ["密码和数据", "请求", "同组成员之间的通信", "指标"],

    flows: "允许的连接",
    flows_intro: "集群内部只有下列连接，防火墙规则根据此表生成。",
    flows_header: ["来源", "目标"],
    peers: "同组成员",
    anyone: "任意外部客户端",
    any_external_address: "任意外部地址",
    by_platform: |target| format!("在 {target} 上：任意外部客户端，经由平台"),
    network: |network| format!("{network} 网络"),

    survival: "容灾能力",
    claims: "集群声明可承受以下故障，编译器已验证所有组合：",
    no_claim: "描述中没有声明容灾目标。下表列出当前布局可承受的故障。",
    claim: |claim| {
        if let Some(zone) = &claim.named_domain {
            return format!("可用区 {zone} 故障（其中所有主机同时失效）");
        }
        let count = claim.count;
        match claim.domain {
            FailureDomain::Host => format!("任意 {count} 台主机故障"),
            FailureDomain::Zone => format!("任意 {count} 个可用区故障（其中所有主机同时失效）"),
        }
    },
    failover_time: |time| format!("，并在 {time} 内完成故障转移"),
    clients_intro: "对下列应用，只有其驱动及时放弃无响应的服务器，该时限才成立；多数驱动默认做不到：",
    client_setting: |server, setting| format!("连接 {server} 时须设置{setting}："),
    survival_intro: "该结论只考虑成员的分布，不包括复制延迟、磁盘故障和软件缺陷。",
    survival_header: [
        "组件",
        "所需成员",
        "可失去的主机数",
        "可失去的可用区数",
        "使其停止服务的最小故障",
    ],
    serves_with: |what, at_least, of| format!("{what}：{of} 个中至少 {at_least} 个"),
    optional_dependencies: |names| format!("失去 {names} 时继续服务"),
    stopped_by: |hosts, cause, what, [left, of, at_least]| {
        let stops = cause.map_or_default(|cause| format!("，导致 {cause} 停止"));
        format!(
            "主机 {} 故障{stops}（{what}：{of} 个中剩 {left} 个，需要 {at_least} 个）",
            hosts.join("、")
        )
    },
    no_loss: "无",
    dependents_intro: "组件停止时，依赖它的组件也会停止：",
    accepted_exceptions: |claim, components| format!("{claim}；以下组件可以停止：{components}"),

    no_backups: "集群没有备份：误删的数据，以及在所有成员上同时丢失的数据，都无法找回。",
    recovery_title: "可恢复的数据",
    no_recovery_claim: "描述中没有声明数据恢复目标。下表列出当前备份所能达到的程度。",
    recovery_intro: |[lost, took]| {
        format!(
            "以下组件的数据可以从备份中恢复。RPO（恢复点目标）是最多丢失多长时间的数据，RTO（恢复时间目标）是恢复所需的最长时间。计算值根据备份计划和数据量得出。恢复演练会在不影响运行中集群的情况下还原备份，并测量实际值（单位为秒）：`{lost}` 和 `{took}`。"
        )
    },
    recovery_header: [
        "组件",
        "恢复来源",
        "RPO（声明值）",
        "RPO（计算值）",
        "RTO（声明值）",
        "RTO（计算值）",
    ],
    backups_on: |backups, hosts, beside| {
        let beside =
            beside.map_or_default(|names| format!("{names} 也有成员在同一主机上，会同时失去。"));
        format!(
            "**{backups}** 的备份保存在 {hosts} 上。失去这些备份时，失去的是历史，而不是数据：其他主机上的成员仍有最新状态，但在生成新的备份之前，无法恢复到更早的状态。{beside}"
        )
    },
    backups_offsite: |backups| {
        format!("**{backups}** 的备份保存在集群之外，即使集群的所有主机都丢失，备份仍然存在。")
    },
    key_storage: |keys| format!("恢复的数据还需要以下密钥，它们不在任何备份中：{keys}。"),
    passphrase_storage: |backups, place| match place {
        Some(place) => format!(
            "**{backups}** 的备份已加密。其口令在集群之外也有保存：{place}。没有口令，就无法恢复任何数据。"
        ),
        None => format!(
            "**{backups}** 的备份已加密，但描述中没有说明其口令在集群之外保存在何处。如果口令随集群一起丢失，就无法恢复任何数据。"
        ),
    },
    may_be_lost: "以下数据没有备份，可以丢失：",
    lost_component: |component, why| format!("**{component}**：{why}"),
    not_backed_up: |names| format!("以下组件的数据没有备份：{names}。"),

    order: "部署顺序",
    order_intro: "主机可以按任意顺序开机：成员会一直重试，直到其依赖就绪。首次部署时，按以下顺序启动组件。同一组件的所有成员一起启动，因为有些成员要与其他成员一起运行才会健康。前置组件都健康且检查通过后，再启动下一个组件；互不依赖的组件可以同时启动。变更也按此顺序进行，但每次只处理一台主机；移除组件时顺序相反。其他组件全部运行后，Prometheus 的检查才会通过。首次接入用户之前，先用接近真实的流量进行压力测试，并确认没有告警触发。",
    order_step: |step| {
        let OrderStep {
            component,
            hosts,
            needs,
            tasks,
            check,
        } = step;
        let place = hosts.unwrap_or("集群之外");
        let needs = needs.map_or_default(|needs| format!("，在 {needs} 之后"));
        let tasks = tasks.map_or_default(|tasks| format!("；随后 {tasks} 必须成功结束"));
        let check = check.map_or_default(|check| format!(" — [检查]({check})"));
        format!("**{component}**：{place}{needs}{tasks}{check}")
    },

    recovery: (
        "从备份恢复",
        "误删或误改的数据，以及所有成员同时丢失的数据，可以从备份中恢复。PostgreSQL 的时间点恢复（PITR）会重放 WAL 归档（预写日志），直到您指定的时间。如果只有一个成员丢失了数据，不要使用备份：它会从其他成员复制，见[故障排查](#failure)。开始之前，先记下出错的时间。在数据找回并经人确认之前，保留现有的所有数据，包括已损坏的数据。",
    ),
    host: super::HostPhrases {
        title: "重启或摘除主机",
        reboot: "逐台重启主机：先切走主节点角色并停止成员，所有检查通过后再处理下一台。`--all` 或 `--needed` 可选择主机，`--plan` 只显示步骤。命令中断后重新执行即可。如果主机本身不健康，请加上 `--anyway`：",
        drain: "摘除主机以便维护。其成员保持停止（重启主机后也是如此），定时任务会被跳过。除非设置静默，否则相关告警会触发：",
        undrain: "让主机恢复服务。如果期间用 `--without` 部署过，请随后执行 `rollout`：",
        columns: ["摘除的主机", "期间不可用的组件"],
        automatic: |host| {
            format!(
                "[重启和维护主机]({host})、`rollout` 以及 `restart` 都会自动切换。也可以手动切换。"
            )
        },
    },
    switchover: (
        "手动切换",
        "维护一台主机之前，先把其成员的主节点角色切换到其他主机，然后停止成员、进行维护、重新启动。所有检查持续通过一分钟后，再处理下一台主机。",
    ),
    fail_back: (
        "回切",
        "故障转移之后，即使一切正常，有些角色也可能不在原来的成员上。此时再次发生故障，影响会比第一次更大，因此应把角色切换回去。",
    ),
    resize: (
        "增加与移除成员",
        "修改描述，并在生效之前查看 `cargo xtask diff`：它会说明新增或移除的成员需要什么。这里的步骤是对[通常步骤](#start)的补充。",
    ),
    moving: (
        "更换主机地址",
        "配置文件通过地址引用主机。有些组件还把其他成员的地址保存在自己的数据中，配置文件无法修改。因此，即使只更换一台主机的地址，也应逐台主机进行，而不是逐个组件进行。",
    ),
    procedure_kind: |kind| match kind {
        ProcedureKind::Check => "检查",
        ProcedureKind::Failure => "故障",
        ProcedureKind::Recovery => "恢复",
        ProcedureKind::Switchover => "维护",
        ProcedureKind::FailBack => "回切",
        ProcedureKind::Resize => "扩缩容",
        ProcedureKind::Move => "新地址",
    },
    full_stop: "。",
    prints: [
        "预期输出：",
        "每条命令的预期输出：",
        "预期输出包含：",
        "每条命令的预期输出包含：",
    ],
    prints_inline: [
        |words| format!("预期输出 {words}："),
        |words| format!("每条命令预期输出 {words}："),
        |words| format!("预期输出包含 {words}："),
        |words| format!("每条命令的预期输出包含 {words}："),
    ],
    choose_one: "选择适用的一条命令执行：",
    manual_steps: "也可以手动执行：",
    prints_nothing: "预期没有输出：",
    repeated: |words, number| format!("{number} 次 {words}"),
    pages_at: |address| format!("其页面位于 <{address}>。"),
    dependents_link: |list| format!("它停止时，[依赖它的组件]({list})也会停止。"),

    secrets: "密钥",
    secrets_intro: |cluster| {
        format!(
            "生成的文件不包含密钥的值。`cargo xtask secrets {cluster}` 会生成缺少的密钥，不会修改已有的密钥。本手册中的命令无需在命令行上提供密钥，成员的环境变量中已有。"
        )
    },
    secrets_header: ["环境变量", "用途"],
    provided_intro: |cluster, file| {
        format!(
            "以下密钥由第三方提供，无法自动生成。请将每个值原样写入 `generated/{cluster}/{file}` 中对应行的 `=` 之后，不加引号，然后运行 `cargo xtask secrets {cluster}`。缺少密钥时，需要该密钥的程序不会启动。"
        )
    },
    provided_header: ["行", "从何处获取"],

    change_secret: "轮换密钥",
    change_secret_intro: |cluster, file| {
        format!(
            "`cargo xtask secrets rotate` 会生成新值，并交给所有使用该密钥的成员。开始之前，它会列出每个步骤以及客户端受到的影响，并请您确认。最后一步完成之前，旧值一直保留在 `generated/{cluster}/{file}` 中：如果命令中断，重新运行即可继续。如果新值由第三方提供，或者您想自行指定，请先将其写入该文件。`NAME` 替换为密钥的环境变量；省略则更换全部密钥："
        )
    },
    change_secret_default: "使用该密钥的成员通过滚动重启换上新值，所属组件的成员在先。全部重启之前，使用旧值和新值的成员可能会互相拒绝。",
    change_secret_custom: "以下密钥按各自的步骤更换：",
    rotation_summary: |variable, explains| format!("{variable}：{explains}"),
    change_step: |number, says, members| match members {
        "" => format!("（{number}）{says}。"),
        members => format!("（{number}）{says}：{members}。"),
    },
    change_clients: "让其他使用它的成员换上新值",
};
