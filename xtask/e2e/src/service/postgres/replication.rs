//! Reads the roles of members and the state of replication.
//!
//! In: the state that Patroni or the members report. Out: the leader, a follower, and what is missing until all members have
//! joined. This module does not know how the state was queried.

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;

/// The answer of Patroni's `GET /cluster`, or the combined answers of the members.
#[derive(Debug, Deserialize)]
pub(super) struct Cluster {
    pub(super) members: Vec<ClusterMember>,
}

#[derive(Debug, Deserialize)]
pub(super) struct ClusterMember {
    pub(super) name: String,
    pub(super) role: String,
    pub(super) state: String,
}

/// The name of the only leader.
pub(super) fn leader(cluster: &Cluster) -> Result<&str> {
    let members = cluster.members.iter();
    let mut leaders = members.filter(|member| member.role == "leader");
    match (leaders.next(), leaders.next()) {
        (Some(leader), None) => Ok(&leader.name),
        (None, _) => bail!("the cluster has no leader"),
        (Some(one), Some(other)) => bail!("both {} and {} are leaders", one.name, other.name),
    }
}

/// The name of a member that is not the leader: the synchronous standby if there is one, because commits wait for it.
pub(super) fn follower(cluster: &Cluster) -> Option<&str> {
    let members = cluster.members.iter();
    let mut followers = members.filter(|member| member.role != "leader");
    let is_synchronous = |member: &&ClusterMember| member.role.ends_with("_standby");
    let synchronous = followers.clone().find(is_synchronous);
    let follower = synchronous.or_else(|| followers.next());
    follower.map(|member| member.name.as_str())
}

/// Checks that one of `names` is the leader, all others stream from it, and, if `synchronous`, one of them is a synchronous
/// standby.
pub(super) fn check_healthy(cluster: &Cluster, names: &[&str], synchronous: bool) -> Result<()> {
    let leader = leader(cluster)?;
    for name in names {
        let member = cluster.members.iter().find(|member| member.name == *name);
        let member = member.with_context(|| format!("{name} is not in the cluster"))?;
        let expected = match *name == leader {
            true => "running",
            false => "streaming",
        };
        let ClusterMember { role, state, .. } = member;
        ensure!(
            state == expected,
            "{name} ({role}) is {state}, not {expected}"
        );
    }
    let mut members = cluster.members.iter();
    let needs_standby = synchronous && names.len() > 1;
    let is_safe = !needs_standby || members.any(|member| member.role.ends_with("_standby"));
    ensure!(is_safe, "no standby is synchronous");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answer of Patroni 3.2, shortened.
    const ANSWER: &str = r#"{"members": [
        {"name": "pg-1", "role": "sync_standby", "state": "streaming", "api_url": "http://10.0.1.10:8008/patroni", "timeline": 1, "lag": 0},
        {"name": "pg-2", "role": "leader", "state": "running", "timeline": 1},
        {"name": "pg-3", "role": "replica", "state": "streaming", "timeline": 1, "lag": 0}], "scope": "lurus-pg"}"#;

    const NAMES: [&str; 3] = ["pg-1", "pg-2", "pg-3"];

    fn read(answer: &str) -> Cluster {
        serde_json::from_str(answer).unwrap()
    }

    #[test]
    fn the_leader_and_the_follower_that_commits_wait_for_are_found() {
        assert_eq!(leader(&read(ANSWER)).unwrap(), "pg-2");
        assert_eq!(follower(&read(ANSWER)), Some("pg-1"));
        let none = ANSWER.replace("sync_standby", "replica");
        assert_eq!(follower(&read(&none)), Some("pg-1"));
        assert_eq!(follower(&read(r#"{"members": []}"#)), None);
    }

    #[test]
    fn each_shortfall_is_named() {
        check_healthy(&read(ANSWER), &NAMES, true).unwrap();
        for (from, to, shortfall) in [
            (
                r#""replica", "state": "streaming""#,
                r#""replica", "state": "creating replica""#,
                "pg-3 (replica) is creating replica, not streaming",
            ),
            ("sync_standby", "replica", "no standby is synchronous"),
            ("leader", "replica", "the cluster has no leader"),
            ("sync_standby", "leader", "both pg-1 and pg-2 are leaders"),
            ("pg-3", "pg-4", "pg-3 is not in the cluster"),
        ] {
            let cluster = read(&ANSWER.replace(from, to));
            let why = check_healthy(&cluster, &NAMES, true).unwrap_err();
            assert_eq!(why.to_string(), shortfall);
        }
        let asynchronous = read(&ANSWER.replace("sync_standby", "replica"));
        check_healthy(&asynchronous, &NAMES, false).unwrap();
    }
}
