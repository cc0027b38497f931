//! The rotation of a password on hosts that refuses no connection: applications use a temporary login while the store changes it.

use lurus_spec::plan::temporary_login::TemporaryLogin;
use lurus_spec::plan::{Body, Kind, Secret, Symbol, Text, Workload};

use super::steps::{Phase, Recreation, Task};

/// Whether an application has the password only in URLs, in which the user can be replaced.
fn can_use_temporary_login(workload: &Workload, secret: &Secret, login: &TemporaryLogin) -> bool {
    let token = Symbol::Secret(secret.name.clone()).token();
    let mark = format!("@secret:{}@", secret.name.env_name());
    let variables = workload.env.values().chain(&workload.command);
    let files = workload.config.iter().flat_map(|folder| &folder.files);
    let templates = files.filter_map(|file| match &file.body {
        Body::Plain(text) => Some(text.tokens().replace(&mark, &token)),
        Body::Lines(_)
        | Body::Commented(..)
        | Body::Xml(_)
        | Body::Verbatim(_)
        | Body::Yaml(_)
        | Body::Json(_) => None,
    });
    let texts = Vec::from_iter(variables.map(Text::tokens).chain(templates));
    let count = |part: &str| {
        let counts = texts.iter().map(|text| text.matches(part).count());
        counts.sum::<usize>()
    };
    let in_urls = count(&format!("://{}:{token}", login.user));
    workload.kind == Kind::Service
        && workload.connections.is_some()
        && in_urls > 0
        && in_urls == count(&token)
}

/// What clients notice, and the phases. The `usual` ones recreate the store's clients and members, and first tell those if they can be told.
pub(super) fn phases<'p>(
    secret: &Secret,
    login: &'p TemporaryLogin,
    usual: &[Phase<'p>],
) -> (String, Vec<Phase<'p>>) {
    let (told, recreated): (Vec<Task<'p>>, Vec<Task<'p>>) = usual
        .iter()
        .flat_map(|phase| &phase.steps)
        .partition(|task| task.update_command.is_some());
    let (members, clients): (Vec<_>, Vec<_>) = recreated.into_iter().partition(|task| {
        task.workload.name == secret.owner || told.iter().any(|one| one.member == task.member)
    });
    let (followers, others): (Vec<_>, Vec<_>) = clients
        .into_iter()
        .partition(|task| can_use_temporary_login(task.workload, secret, login));
    let (user, temporary) = (&login.user, &login.temporary_user);

    let (changed, deferred, restart, connections) = match told.is_empty() {
        true => (
            members,
            Vec::new(),
            "gets a rolling restart",
            "Their connections",
        ),
        false => (
            told,
            members,
            "gets a rolling restart at the end, primary last",
            "Their open connections stay open, but new ones",
        ),
    };

    let mut notices = format!("{} {restart}.", secret.owner);
    if !followers.is_empty() {
        notices += &format!(
            " Applications restart twice, and log in as {temporary} in between, so none of their connections is refused."
        );
    }
    let mut groups = Vec::from_iter(others.iter().map(|task| task.workload.name.as_str()));
    groups.dedup();
    if !groups.is_empty() {
        notices += &format!(
            " The old password is refused before these have the new one, because they are tasks or do not get it in a URL: {}. {connections} may fail until the rotation ends.",
            groups.join(", ")
        );
    }
    notices += " Programs outside the cluster need the new password as soon as it is set.";

    let tell = |command: &'p [String], purpose| {
        Vec::from_iter(
            changed
                .iter()
                .filter(|_| !followers.is_empty() && !command.is_empty())
                .map(|task| Task {
                    update_command: Some(command),
                    purpose,
                    ..*task
                }),
        )
    };
    let recreate = |tasks: &[Task<'p>], recreation| {
        Vec::from_iter(tasks.iter().map(|task| Task {
            recreation,
            ..*task
        }))
    };
    let phases = [
        (
            format!("Create the login {temporary}"),
            tell(&login.create, ": create the temporary login"),
        ),
        (
            "Wait until every member has it".to_owned(),
            tell(&login.check, ": wait for the temporary login"),
        ),
        (
            format!("Let applications log in as {temporary}"),
            recreate(&followers, Recreation::TemporaryLogin),
        ),
        (format!("Set the new password of {user}"), changed.clone()),
        (
            format!("Let all clients log in as {user} with it"),
            [others, followers.clone()].concat(),
        ),
        (
            format!("Remove {temporary}"),
            tell(&login.remove, ": remove the temporary login"),
        ),
        (
            format!("Give the new password to the {} members", secret.owner),
            recreate(&deferred, Recreation::Deferred),
        ),
    ];
    (notices, super::steps::non_empty_phases(phases))
}

#[cfg(test)]
mod tests {
    use lurus_spec::model::Described as _;
    use lurus_spec::prelude::{HostRef, ImageRef, Patroni, Postgres as _, Service};

    use super::*;

    #[test]
    fn a_url_in_a_file_counts_like_one_in_a_variable() {
        let primary = Patroni::new("pg").reference().primary();
        let service = |name: &'static str, text: &str| {
            let service = Service::new(name, ImageRef::new("web")).on([HostRef::new("node-1")]);
            let service = service.memory("64MiB").file("/etc/app.conf", text);
            service.fill("@URL@", primary.dsn("app"))
        };
        let mut cluster = shop::clusters().remove(0);
        cluster.survives.clear();
        cluster.add(service("url", "url = @URL@"));
        cluster.add(service("both", "@URL@ @WORD@").fill("@WORD@", primary.password()));
        let plan = &lurus_spec::compile_plans(&cluster).unwrap().plans["hosts"];
        let mut secrets = plan.secrets.iter();
        let secret =
            secrets.find(|candidate| candidate.name.env_name().as_str() == "PG_APP_PASSWORD");
        let secret = secret.unwrap();
        let login = &plan.temporary_logins[&secret.name];
        let follows = |name: &str| {
            let workload = plan.workload(&name.parse().unwrap()).unwrap();
            can_use_temporary_login(workload, secret, login)
        };
        assert_eq!(["web", "url", "both"].map(follows), [true, true, false]);
    }
}
