//! What it costs to give a database another owner or another name.
//!
//! In: the databases that an author described. Out: keys of `contents.json` that tell such changes apart, and the cost of each. The
//! primary gives a database to its new owner, with everything in it. Programs that still log in as the former owner then fail, and so
//! do its scheduled jobs, so a rollout stops first. A former owner that is a member of the new one loses nothing.

use crate::localization::Words;
use crate::plan::cost::REMOVAL_SUFFIX;
use crate::plan::{Cost, KeyCost};
use crate::product::postgres::common::{Contents, SqlDatabase};
use crate::yaml::{Node, map};

/// The file with the keys.
pub(super) const FILE: &str = "contents.json";

/// Where the keys are in the file. Each is `database.orders.app`, so that a new database adds a key, another owner changes the part below
/// `database.orders`, and a database that is no longer described takes away one for which only `database` has a cost. That word is in
/// the key itself. COMPAT(0.1.0): a file without any of them has not lost a database.
pub(super) const OWNERS_KEY: &str = "owners";

/// Each database with its owner.
fn database_owners(contents: &Contents<'_>) -> Vec<[String; 2]> {
    let databases = contents.databases.iter().map(|set| &set.value);
    let owned = databases.map(|database| {
        let owner = contents.owner(database);
        [database.name.to_string(), owner.to_string()]
    });
    owned.collect()
}

/// The roles that have the privileges of a database's owner. What one of them owns there goes to the owner when it loses them.
pub(super) fn owner_role_members(contents: &Contents<'_>, database: &SqlDatabase) -> Vec<String> {
    let owner = contents.owner(database);
    let users = contents.users.iter().map(|set| &set.value.name);
    let members = users.filter(|user| *user != owner && contents.groups_of(user).contains(owner));
    members.map(ToString::to_string).collect()
}

/// A name in a key, where a dot would begin another part.
fn key_segment(name: &str) -> String {
    name.replace('.', "%2E")
}

/// The keys, for the file; `None` if other servers decide what is here.
pub(super) fn keys(contents: &Contents<'_>, databases: Databases) -> Option<Node> {
    let owned = database_owners(contents).into_iter();
    let keys = owned.map(|[database, owner]| {
        let key = format!(
            "database.{}.{}",
            key_segment(&database),
            key_segment(&owner)
        );
        (key, true)
    });
    match databases {
        Databases::CreatedByMember | Databases::CreatedExternally => Some(map(keys)),
        Databases::Received => None,
    }
}

/// What a change of each key costs.
pub(in crate::product) fn key_costs(contents: &Contents<'_>, databases: Databases) -> Vec<KeyCost> {
    let key = |key: String, cost| KeyCost {
        file: FILE,
        key: format!("{OWNERS_KEY}.database{key}"),
        cost,
    };
    let (rename, chinese) = match databases {
        Databases::CreatedByMember => (
            "to keep its data under the new name, stop its applications, run `psql -d postgres -c 'ALTER DATABASE OLD RENAME TO NEW'` on the primary, and deploy the new files immediately",
            "如需以新名称保留数据：先停止应用程序，在主库上执行 `psql -d postgres -c 'ALTER DATABASE OLD RENAME TO NEW'`，并立即部署新文件",
        ),
        Databases::CreatedExternally => (
            "to keep its data, keep the name, or dump the data and restore it into the new database",
            "如需保留数据：保留原名称，或导出数据并恢复到新数据库",
        ),
        Databases::Received => return Vec::new(),
    };
    let leftover_cost = Cost::DataDanger(Words::new(
        format!(
            "a database that is no longer described stays as it is, but applications cannot log in to it, and one with a new name starts empty; {rename}"
        ),
        format!("不再描述的数据库保持原样，但应用程序无法登录；新名称的数据库是空的；{chinese}"),
    ));
    // A database that only goes keeps its data. Another in its place suggests a new name.
    let mut costs = vec![
        key(String::new(), leftover_cost),
        key(REMOVAL_SUFFIX.to_owned(), Cost::Nothing),
    ];
    for [database, owner] in database_owners(contents) {
        let tables = Cost::Procedure(Words::new(
            format!(
                "{owner} gets the tables, and whatever still logs in as the former owner gets `permission denied`: stop that first; or avoid the downtime, and describe the former owner with `.member_of(\"{owner}\")` until nothing uses it"
            ),
            format!(
                "表将归 {owner} 所有，仍以原所有者登录的程序会得到 `permission denied`：请先停止这些程序；如需避免停机，请为原所有者添加 `.member_of(\"{owner}\")`，直到不再有程序使用它"
            ),
        ));
        let [database, with_owner] = [key_segment(&database), key_segment(&owner)];
        costs.push(key(format!(".{database}"), tables));
        costs.push(key(format!(".{database}.{with_owner}"), Cost::Nothing));
    }
    for database in contents.databases.iter().map(|set| &set.value) {
        let name = key_segment(database.name.as_str());
        for member in owner_role_members(contents, database) {
            costs.push(key(
                format!(".{name}.{}", key_segment(&member)),
                Cost::Nothing,
            ));
        }
    }
    costs
}

/// Who creates the databases, and what is in them.
#[derive(Clone, Copy, Debug)]
pub(in crate::product) enum Databases {
    /// The scripts do both.
    CreatedByMember,
    /// Something else creates them, and lets a pooler look up passwords there. The scripts do the rest.
    CreatedExternally,
    /// As before, and other servers send everything that is in them, except the privileges on new schemas.
    Received,
}
