//! What the runbook says about restores, in English and in Chinese. No program reads these sentences.

use std::fmt::Display;

use crate::localization::{Language, Words};

/// Several texts as one paragraph.
pub(super) fn paragraph(parts: impl IntoIterator<Item = Words>) -> Words {
    let parts = Vec::from_iter(parts);
    let all = |language| Vec::from_iter(parts.iter().map(|part| part.of(language)));
    Words::new(
        all(Language::English).join(" "),
        all(Language::Chinese).concat(),
    )
}

/// Defines a function for each text, so that rustc checks its placeholders.
macro_rules! texts {
    ($($name:ident($($value:ident),*): $english:literal, $chinese:literal;)*) => {
        $(pub(super) fn $name($($value: impl Display),*) -> Words {
            Words::new(format!($english), format!($chinese))
        })*
    };
}

// Several procedures
texts! {
    check_repository():
        "Check that the repository can take backups. \
         If it cannot, the output says why and what to do:",
        "检查是否可以保存备份。\
         如果不可以，输出会说明原因和处理方法：";
    start_repository():
        "Start the repository if it is not running:",
        "如果备份仓库没有运行，则启动它：";
    back_up_all():
        "Back up each store now. \
         The stores stay online:",
        "立即备份每个存储，期间存储照常工作：";
    list_times():
        "List the points in time that can be restored. \
         Times are in UTC:",
        "查看可以恢复到哪些时间点（均为 UTC 时间）：";
    run_setup_tasks():
        "Run its setup tasks, and wait until they finish:",
        "运行初始化任务，并等待其结束：";
}

// The recovered server
texts! {
    past_title(name):
        "Query or dump {name} as it was at an earlier time",
        "查询或转储 {name} 在较早时间的数据";
    past(folder, name):
        "A recovered server has all databases of one time, beside the live data of a member. \
         Use it to find the right time, to read old rows, or to get a dump; any number of tables and databases can \
         then be restored from it without another recovery. \
         The commands choose a replica if one can load into the primary, and take no lock. \
         That member needs as much free disk space as the data has. \
         The server is deleted after 24 hours without use, or when the member's disk is nearly full. \
         `cargo xtask psql {folder} {name} --past` queries it.",
        "恢复服务器在某个成员的真实数据旁边，包含同一时间点的所有数据库。\
         可以用它确定正确的时间、读取旧的行或取得转储；之后可从中恢复任意多的表和数据库，无需再次恢复。\
         如果有副本能向主库载入数据，这些命令就选择副本，并且不加锁。\
         该成员所需的可用磁盘空间与数据大小相同。\
         该服务器在 24 小时未使用或该成员的磁盘将满时被删除。\
         使用 `cargo xtask psql {folder} {name} --past` 查询它。";
    recover_past():
        "Recover it. \
         Replace `DATE TIME` with the time in UTC, such as `2026-12-20 14:05:00`:",
        "恢复它。\
         把 `DATE TIME` 替换为 UTC 时间，例如 `2026-12-20 14:05:00`：";
    query_past():
        "Query it:",
        "查询它：";
    discard_past():
        "Delete it when you no longer need it:",
        "不再需要时将其删除：";
}

// Tables
texts! {
    find_primary(first):
        "Find the primary, which is the `Leader`. \
         If it is not {first}, run the next commands there:",
        "找出主库，即 `Leader`。\
         如果不是 {first}，请在主库上执行后面的命令：";
    rows_title(name):
        "Rows of {name} were deleted or overwritten",
        "{name} 的行被误删或覆盖";
    rows():
        "Use this after a `DELETE` or an `UPDATE` without `WHERE`, or a `TRUNCATE`. \
         Everything keeps running. \
         The rows are restored into `TABLE_restored`, beside the live table, so that you can merge them or swap \
         them in. \
         They come from a recovered server, which needs as much free disk space on one member as the data has.",
        "在执行了不带 `WHERE` 的 `DELETE` 或 `UPDATE`，或者 `TRUNCATE` 之后使用。\
         一切照常运行。\
         这些行恢复到现有表旁边的 `TABLE_restored` 中，之后可以合并，也可以整体换入。\
         它们来自恢复服务器，该服务器在一个成员上所需的可用磁盘空间与数据大小相同。";
    restore_rows():
        "Restore the rows. \
         Replace `DATE TIME` with a time just before the mistake, in UTC, such as `2026-12-20 14:05:00`:",
        "恢复这些行。\
         把 `DATE TIME` 替换为出错前一刻的 UTC 时间，例如 `2026-12-20 14:05:00`：";
    merge_rows():
        "Add the rows that the table lacks, in one transaction that fires no trigger:",
        "在一个不触发触发器的事务中补回表中缺少的行：";
    check_swap():
        "After a merge, you are done. To replace all rows instead, first check that the restored ones fit:",
        "合并之后即已完成。如果要改为替换所有行，请先检查恢复出的行是否适用：";
    swap_rows():
        "Replace all rows in one transaction, which keeps the current ones in `TABLE_before`:",
        "在一个事务中替换所有行，现有的行保留在 `TABLE_before` 中：";
    dropped_title(name):
        "A table of {name} was dropped",
        "{name} 的一张表被删除";
    dropped(folder, name):
        "Everything keeps running. \
         The table is restored as it was just before the drop, with its partitions, indexes, privileges and its \
         own foreign keys; no other table changes. \
         It comes from a recovered server, which needs as much free disk space on one member as the data has. \
         `cargo xtask restore {folder} {name} --table TABLE --to TIME` does this too, and takes an LSN for `TIME`.",
        "一切照常运行。\
         该表恢复到被删除前一刻的状态，包括其分区、索引、权限和自身的外键；其他表不变。\
         它来自恢复服务器，该服务器在一个成员上所需的可用磁盘空间与数据大小相同。\
         也可以使用 `cargo xtask restore {folder} {name} --table TABLE --to TIME`，其中 `TIME` 可以是 LSN。";
    list_drops():
        "List when tables were dropped or truncated in the last hour, newest first. \
         The value with the slash is the WAL position (LSN). \
         To look further back, raise the number of hours at the end; each takes up to 30 seconds:",
        "查看最近 1 小时内表被删除或清空的时间，最新的在前。\
         带斜杠的值是WAL 位置（LSN）。\
         如需查看更早的记录，把末尾的小时数改大，每小时最多需要半分钟：";
    table_still_exists(name):
        "If the table is still there, but empty or wrong, follow \"Rows of {name} were deleted or overwritten\" \
         instead.",
        "如果表仍然存在，但内容已清空或有误，请改按“{name} 的行被误删或覆盖”操作。";
    restore_table():
        "Restore the table. \
         Replace `MOMENT` with the LSN from the list, such as `0/08001310`:",
        "恢复该表。\
         把 `MOMENT` 替换为列表中的 LSN，例如 `0/08001310`：";
    complete_table():
        "If the command prints statements, they add what could not be restored automatically: foreign keys of \
         other tables, and this table's foreign keys to rows that are gone. \
         Run them once the data is consistent. \
         It also names the views and other objects that were dropped with the table: re-create those from the \
         application's migrations.",
        "如果命令输出了语句，它们用于补充无法自动恢复的内容：其他表的外键，以及该表指向已不存在的行的外键。\
         数据相符后执行它们。\
         命令还会列出随表一起删除的视图和其他对象：请根据应用的迁移脚本重新创建。";
}

// One database
texts! {
    database_title(name):
        "Point-in-time recovery of one database of {name}",
        "对 {name} 的一个数据库进行时间点恢复";
    database():
        "Use this after a bad migration, for example. \
         Everything keeps running. \
         The database is restored beside the live one under another name, so that you can inspect it before \
         clients use it. \
         It lacks everything that was written after the recovery target. \
         It comes from a recovered server, which needs as much free disk space on one member as the data has; and \
         each member needs room for the database.",
        "例如，在错误的数据库迁移之后使用。\
         一切照常运行。\
         该数据库以另一个名称恢复在真实数据库旁边，可以先检查，再交给客户端使用。\
         恢复目标之后写入它的内容都不在其中。\
         它来自恢复服务器，该服务器在一个成员上所需的可用磁盘空间与数据大小相同；每个成员还需要容纳该数据库的空间。";
    restore_database():
        "Restore the database. \
         Replace `DATE TIME` with a time just before the mistake, in UTC, such as `2026-12-20 14:05:00`:",
        "恢复该数据库。\
         把 `DATE TIME` 替换为出错前一刻的 UTC 时间，例如 `2026-12-20 14:05:00`：";
    inspect_database():
        "Inspect `DATABASE_restored`, and go on only if it is correct.",
        "检查 `DATABASE_restored`，确认无误后再继续。";
    swap_database():
        "Switch the clients to the restored database. \
         Their connections are dropped once:",
        "把恢复的数据库交给客户端使用。\
         现有连接会断开一次：";
    after_database():
        "Drop `DATABASE_before` when nobody needs anything from it any more.",
        "确认不再需要 `DATABASE_before` 中的任何内容后，将其删除。";
}

// All of PostgreSQL
texts! {
    pitr_title(name):
        "Point-in-time recovery of all of {name}",
        "对整个 {name} 进行时间点恢复";
    pitr(name, time, data):
        "Use this only if most of the data is wrong. \
         Everything that was written after the recovery target is lost. \
         The command recovers beside the live data while {name} serves, and stops it only for the switch. \
         Without disk space for that, or with the steps below, expect a downtime of about {time} for {data}.",
        "仅在大部分数据有误时使用。\
         恢复目标之后写入的内容会全部丢失。\
         该命令在 {name} 继续服务时于真实数据旁边恢复，只在切换时停止它。\
         如果磁盘空间不足，或者按下面的步骤操作，期间无法读写（{data} 的数据约需 {time}）。";
    pitr_of_groups():
        "All groups return to their last common restore point before the target.",
        "所有组都回到恢复目标之前最后一个共同的还原点。";
    pitr_of_one_group():
        "If a single table or database is wrong, restore only that.",
        "如果只是一张表或一个数据库有误，请只恢复它。";
    stop_clients(name):
        "Stop the services that use {name}, and let any scheduled run of theirs end. \
         They may hold newer data in memory, and must not write it to the restored data:",
        "停止使用 {name} 的服务，并等待其正在运行的定时任务结束。\
         它们的内存中可能还有较新的数据，不能让其写入恢复后的数据：";
    start_clients(name):
        "Start the services that use {name}:",
        "启动使用 {name} 的服务：";
    stop_members():
        "Stop all members:",
        "停止所有成员：";
    save_data_directory():
        "Save the current data directory, in case you need it again. \
         This needs as much free disk space as the data has:",
        "保留现有数据，以便需要时退回。\
         所需的可用磁盘空间与数据大小相同：";
    remove_cluster_state():
        "Remove Patroni's cluster state, or no member would become the primary with older data:",
        "清除 Patroni 的集群状态，否则成员不会以较旧的数据成为主库：";
    choose_restore_point():
        "Choose the restore point for all groups. \
         Replace `DATE TIME` with the recovery target in UTC, or leave that argument out for the newest data:",
        "为所有组选择还原点。\
         把 `DATE TIME` 替换为恢复目标的 UTC 时间；如需最新数据，则省略该参数：";
    restore_groups():
        "Restore one member of each group. \
         Replace `POINT` with what follows `point=`. \
         The command asks before it overwrites anything:",
        "在每个组的一个成员上恢复数据。\
         把 `POINT` 替换为 `point=` 之后的内容。\
         命令在覆盖之前会要求确认：";
    restore_member():
        "Restore the data on one member. \
         Replace `DATE TIME` with the recovery target, in UTC, such as `2026-12-20 14:05:00`. \
         The command asks before it overwrites anything:",
        "在一个成员上恢复数据。\
         把 `DATE TIME` 替换为恢复目标的 UTC 时间，例如 `2026-12-20 14:05:00`。\
         命令在覆盖之前会要求确认：";
    start_member():
        "Start this member:",
        "启动该成员：";
    wait_for_primary():
        "Wait until it is the primary. \
         This prints nothing, and exits by itself:",
        "等待它成为主库。\
         命令没有输出，会自行结束：";
    set_passwords():
        "The restore also restored the old passwords. \
         Set the current ones:",
        "当时的密码也一并恢复了。\
         设置当前的密码：";
    without_standby():
        "Until a replica streams again, the primary acknowledges commits that no other host has.",
        "在从库恢复流复制之前，主库会确认其他主机上都没有的提交。";
    repair_subscriptions():
        "If the restore printed statements for subscriptions or logical replication clients, run them now. \
         Otherwise these silently miss rows.",
        "如果恢复命令输出了针对订阅或逻辑复制客户端的语句，现在执行它们。\
         否则那里会缺少数据，且没有任何报错。";
    settle_transactions():
        "Complete the distributed transactions that were committing at the restore point. \
         Repeat this until it prints nothing:",
        "完成在还原点时正在提交的分布式事务。\
         重复执行，直到没有输出：";
    accept_groups():
        "A group that has started empty is a new database system. \
         Let the repository accept it; its earlier backups stay:",
        "恢复后为空的组是一个新的数据库系统。\
         让备份仓库接受它；它以前的备份会保留：";
    inspect_data():
        "Have somebody who knows the data inspect it now. \
         If the recovery target was wrong, stop the member and restore again. \
         The remaining steps discard the previous data.",
        "现在请熟悉数据的人检查。\
         如果恢复目标不对，停止该成员并重新恢复。\
         后面的步骤会放弃原来的数据。";
    rebuild_replicas():
        "Rebuild the other members from it:",
        "让其他成员从头复制：";
    back_up_again():
        "Make a new backup at once:",
        "立即生成新的备份：";
}

// Other stores
texts! {
    part_title(parts, name, parts_in_chinese):
        "Some {parts} of {name} are lost",
        "{name} 的部分{parts_in_chinese}丢失";
    part(name):
        "They are restored from a backup while {name} stays in use. \
         Its current data does not change.",
        "从备份中恢复，期间程序可继续使用 {name}，其中现有的内容保持不变。";
    restore_part():
        "Restore them. \
         Replace `DATE TIME` with the time of the backup, and `PATTERN` with a name, in which `*` matches any \
         text.",
        "恢复它们。\
         把 `DATE TIME` 替换为备份的时间，把 `PATTERN` 替换为名称，其中 `*` 代表任意文本。";
    file_patterns():
        "The name of a file begins with its volume, as in `'uploads/2026/*'`.",
        "文件名以其数据卷开头，例如 `'uploads/2026/*'`。";
    asks_first():
        "The command asks for confirmation:",
        "命令会先要求确认：";
    store_title(name):
        "The data of {name} is lost or wrong",
        "{name} 的数据丢失或有误";
    store(name, copies):
        "All of {name} is restored from one of its backups, which are made on the schedule `{copies}`. \
         Everything that was written after that backup is lost. \
         Everything that uses {name} is stopped meanwhile.",
        "整个 {name} 会回到它的某个备份（按计划 `{copies}` 生成），此后写入的内容会丢失。\
         期间，所有使用 {name} 的程序都会停止。";
    files_may_be_incomplete():
        "Each backup has the files as they were while it ran, so a file that was being written may be incomplete.",
        "每个备份保存的是其运行期间的文件，当时正在写入的文件可能不完整。";
    members_resync():
        "If only some members have lost their data, do not use this: they resync from the others.",
        "如果只有部分成员丢失了数据，不要使用此操作：它们会从其他成员复制。";
    stop_users(name):
        "Stop everything that uses {name}, and let any scheduled run of theirs end, \
         so that none writes to it before the restore, or from memory afterwards:",
        "停止所有使用 {name} 的程序，并等待其正在运行的定时任务结束，\
         避免它们在恢复之前写入，或在恢复之后写入内存中较新的数据：";
    back_up_first(name):
        "If {name} still answers, back up its current data, so that you can return to it. \
         After the restore, the list marks this backup as superseded, and it is restored only if you name its \
         time:",
        "如果 {name} 仍有应答，先备份其中现有的内容，以便需要时退回。\
         恢复之后，列表会把这个备份标记为已被取代（superseded），只有指明其时间才会使用它：";
    empty_volumes():
        "Delete the files in its volumes, because a backup is restored only into empty ones:",
        "删除其数据卷中的文件，因为备份只能恢复到空的数据卷中：";
    erase_store():
        "Delete its data, because a backup is restored only into an empty store:",
        "删除其中的内容，因为备份只能恢复到空的存储中：";
    start_empty(name):
        "Start {name}, which is empty now:",
        "启动 {name}，此时其中没有数据：";
    restore_backup():
        "Restore the backup. \
         Replace `DATE TIME` with its time from the list, such as `2026-12-20 12:00:05`. \
         The command asks for confirmation:",
        "恢复备份。\
         把 `DATE TIME` 替换为列表中该备份的时间，例如 `2026-12-20 12:00:05`。\
         命令会先要求确认：";
    start_users(name):
        "Start everything that uses {name} again:",
        "重新启动所有使用 {name} 的程序：";
    back_up_restored():
        "Make a new backup at once, so that the newest one has the restored data:",
        "立即重新备份，使最新的备份包含刚刚恢复的内容：";
}

// The site
texts! {
    site_title():
        "The whole site is lost",
        "整个站点丢失";
    site_from_bucket():
        "The backups are in their bucket, so this needs new machines, this Git repository, the bucket's key and \
         the backup passphrase.",
        "备份保存在存储桶中，因此需要新机器、本代码仓库、存储桶的密钥和备份口令。";
    site_from_offsite(host):
        "The backups were on {host}. \
         If its disk survived, put it into the new machine. \
         Otherwise they come from the off-site copy, for which you need a key of its bucket. \
         After a break-in, begin with \"Somebody has broken into the hosts\". \
         Beyond that, this needs new machines, this Git repository and the backup passphrase.",
        "备份原来保存在 {host} 上。\
         如果其磁盘仍在，把它装入新机器；否则从异地副本取回备份，这需要其存储桶的密钥。\
         遭到入侵后，请先按照“主机遭到入侵”操作。\
         除此之外，需要新机器、本代码仓库和备份口令。";
    site_from_tar(host):
        "The backups were on {host}. \
         If its disk survived, put it into the new machine. \
         Otherwise you need the tar file from \"Keep an off-site copy of the backups\". \
         Beyond that, this needs new machines, this Git repository and the backup passphrase.",
        "备份原来保存在 {host} 上。\
         如果其磁盘仍在，把它装入新机器；否则需要按照“保存异地副本”生成的 tar 文件。\
         除此之外，需要新机器、本代码仓库和备份口令。";
    site_needs_keys(data_keys):
        "It also needs these keys, which are in no backup: {data_keys}.",
        "还需要以下密钥，它们不在任何备份中：{data_keys}。";
    site_duration(data, time):
        "Third-party secrets and provided certificates are in no backup either, but can be issued again. \
         Once the machines are set up, restoring {data} takes about {time}.",
        "第三方密钥和自备证书同样不在备份中，但可以重新签发。\
         机器就绪后，恢复 {data} 的数据约需 {time}。";
    site_download():
        "A download of the off-site copy takes additional time.",
        "下载异地副本所需的时间另计。";
    site_without_storage_class(folder):
        "First remove `.storage_class(…)` from the description, and run `cargo xtask gen --allow-danger={folder}`, \
         which gives up the old volumes. \
         Then follow the new runbook, on machines that no other cluster shares. \
         With a storage class, all stores would start empty as soon as the manifests are applied.",
        "请先从描述中删除 `.storage_class(…)` 并运行 `cargo xtask gen --allow-danger={folder}` 放弃原有的卷，\
         然后在不与其他集群共用的机器上按照新的运维手册操作。\
         使用存储类时，清单一经应用，所有存储都会以空数据启动。";
    put_back_secrets(secrets_file, folder, pass, pass_kept):
        "Put `{secrets_file}` back if you have a copy of it, or decrypt it with `cargo xtask secrets {folder}` if \
         it is sealed in `secrets/`. \
         If not, write the backup passphrase into a new one, as the line `{pass}=…`. \
         The passphrase is stored here: {pass_kept}.",
        "如果有 `{secrets_file}` 的副本，把它放回原处；如果它已加密保存在 `secrets/` 中，则用 `cargo xtask secrets {folder}` 解密。\
         否则新建该文件，写入备份口令（`{pass}=…` 一行）。\
         口令保存在：{pass_kept}。";
    put_back_keys(data_keys):
        "Do the same for {data_keys}: a new key cannot decrypt what the application has stored.",
        "同样写入 {data_keys}：新密钥无法解密应用已保存的数据。";
    generate_secrets(folder):
        "Then run `cargo xtask secrets {folder}`, which generates the other secrets.",
        "然后运行 `cargo xtask secrets {folder}` 重新生成其他密钥。";
    set_up_hosts():
        "Set up the machines and deploy their files, as for the first deployment. \
         Start only what the next steps name: a database that starts empty now would take the place of yours.",
        "按照首次部署的方式设置机器并分发文件。\
         只启动以下步骤中指明的成员：此时若有数据库以空数据启动，就会取代您的数据库。";
    take_over():
        "If another target or release 0.2.0 made the backups, and that cluster is really gone, take them over:",
        "如果备份由另一个目标或 0.2.0 版本生成，且那个集群确实已不存在，则接管这些备份：";
    take_over_offsite():
        "The new hosts upload nothing yet, so a rehearsal leaves production's off-site copy alone. \
         If the former site is lost for good, let them take the copy over:",
        "新主机此时不会上传任何内容，因此演练不会影响生产环境的异地副本。\
         如果原站点确实已永久丢失，让新主机接管该副本：";
    load_offsite():
        "If the backups come from an off-site copy, load them into the repository now.",
        "如果备份来自异地副本，现在把它们导入备份仓库。";
    restore_to_end(name):
        "Restore {name} to the end of its WAL archive:",
        "恢复 {name}，直到 WAL 归档的末尾：";
    start_with_dependencies():
        "Start its dependencies, and then this member:",
        "先启动它的依赖，再启动该成员：";
    start_replicas():
        "Start the other members, which clone it:",
        "启动其他成员，它们会从该成员复制：";
    start_proxies():
        "Start its load balancers and poolers, so that clients need not wait for the other stores:",
        "启动其前面的负载均衡和连接池，让客户端无需等待其他存储：";
    start_volume_server():
        "That has created its volumes. \
         Stop it again, and start the server through which they are restored:",
        "这样就创建了它的数据卷。\
         再次停止它，并启动用于恢复这些数据卷的服务器：";
    restore_newest(name):
        "Restore the newest backup of {name}. \
         The command asks for confirmation:",
        "恢复 {name} 的最新备份。\
         命令会先要求确认：";
    start_the_rest():
        "Start all other components in their [order](#order), and complete their checks.",
        "按[顺序](#order)启动其余组件，并完成各自的检查。";
}
