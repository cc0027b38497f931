//! Tests etcd. The test does not write to it, but components that depend on it must keep working when its leader is lost.
//!
//! In: an entry of the contract and the output of `etcdctl`. Out: the leader, and whether the members agree.

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use super::Victim;
use crate::compose::ContainerExec;
use crate::contract::{self, Member};

pub struct Etcd {
    pub(super) entry: contract::Etcd,
}

/// How many entries a member may be behind the most recent one and still count as up to date.
const MAX_LAG: u64 = 100;

/// One element of `etcdctl endpoint status --write-out=json`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Endpoint {
    status: Status,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    header: Header,
    #[serde(default)]
    leader: u64,
    #[serde(default)]
    raft_index: u64,
}

#[derive(Debug, Clone, Deserialize)]
struct Header {
    member_id: u64,
}

impl Etcd {
    pub async fn leader(&self, inside: &impl ContainerExec) -> Result<Victim> {
        // A member that is away does not answer, and is not the leader.
        let answers = self.statuses(inside).await.into_iter();
        let statuses = answers.filter_map(|(member, status)| Some((member, status.ok()?)));
        let leader = leader(&statuses.collect::<Vec<_>>())?;
        let role = format!("leader of {}", self.entry.component);
        Ok(Victim::unused_member(&leader.service, role))
    }

    pub async fn check_healthy(&self, inside: &impl ContainerExec) -> Result<()> {
        let answers = self.statuses(inside).await.into_iter();
        let statuses = answers.map(|(member, status)| Ok((member, status?)));
        let statuses = statuses.collect::<Result<Vec<_>>>()?;
        // The leader can be a member that joined after these.
        ensure!(agreed_leader_id(&statuses)? != 0, "etcd has no leader");
        let indices = statuses.iter().map(|(_, status)| status.raft_index);
        let furthest = indices.max().unwrap_or(0);
        for (member, status) in statuses {
            let (service, behind) = (&member.service, furthest - status.raft_index);
            ensure!(behind <= MAX_LAG, "{service} is {behind} entries behind");
        }
        Ok(())
    }

    /// The status of each member, in the order of the contract.
    async fn statuses(&self, inside: &impl ContainerExec) -> Vec<(&Member, Result<Status>)> {
        let mut statuses = Vec::new();
        for member in &self.entry.members {
            let text = inside.exec(&member.service, &member.status).await;
            let status = text.and_then(|text| {
                parse(&text).with_context(|| format!("inside {}", member.service))
            });
            statuses.push((member, status));
        }
        statuses
    }
}

/// Reads the status of the only member that the command queries.
fn parse(text: &str) -> Result<Status> {
    let endpoints: Vec<Endpoint> =
        serde_json::from_str(text).context("cannot read the status of etcd")?;
    match endpoints.as_slice() {
        [endpoint] => Ok(endpoint.status.clone()),
        other => bail!(
            "the status command queries {} members instead of one",
            other.len()
        ),
    }
}

/// The id of the leader that all these members follow.
fn agreed_leader_id(statuses: &[(&Member, Status)]) -> Result<u64> {
    let (_, first) = statuses.first().context("no member of etcd answers")?;
    let mut all = statuses.iter();
    let agree = all.all(|(_, status)| status.leader == first.leader);
    ensure!(agree, "the members of etcd follow different leaders");
    Ok(first.leader)
}

/// The leader that all these members report.
fn leader<'a>(statuses: &[(&'a Member, Status)]) -> Result<&'a Member> {
    let followed = agreed_leader_id(statuses)?;
    let leads = |(_, status): &&(&Member, Status)| status.header.member_id == followed;
    let (leader, _) = statuses.iter().find(leads).context("etcd has no leader")?;
    Ok(leader)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The output of etcd 3.5, shortened.
    fn sample_output(member: u64, leader: u64) -> String {
        format!(
            r#"[{{"Endpoint":"http://127.0.0.1:2379","Status":{{"header":{{"cluster_id":14841639068965178418,"member_id":{member},
            "revision":12,"raft_term":2}},"version":"3.5.16","dbSize":24576,"leader":{leader},"raftIndex":18,"raftTerm":2}}}}]"#
        )
    }

    /// The service of the leader, of members `a`, `b`, … with these ids and leaders.
    fn leader_of(pairs: &[(u64, u64)]) -> Result<String> {
        let members: Vec<Member> = ["a", "b", "c"]
            .map(|service| serde_json::from_value(serde_json::json!({"service": service})).unwrap())
            .into();
        let mut statuses = Vec::new();
        for (member, (id, leader)) in members.iter().zip(pairs) {
            statuses.push((member, parse(&sample_output(*id, *leader))?));
        }
        Ok(leader(&statuses)?.service.clone())
    }

    #[test]
    fn the_leader_is_the_member_that_all_follow() {
        let large = 10276657743932975437;
        let leader = leader_of(&[(1, large), (large, large), (2, large)]);
        assert_eq!(leader.unwrap(), "b");
    }

    #[test]
    fn members_that_disagree_have_no_leader() {
        let refusal = |pairs| leader_of(pairs).unwrap_err().to_string();
        assert!(refusal(&[(1, 1), (2, 1), (3, 2)]).contains("different leaders"));
        assert!(refusal(&[(1, 0), (2, 0)]).contains("no leader"));
        // A leader that does not answer.
        assert!(refusal(&[(1, 3), (2, 3)]).contains("no leader"));
        assert!(refusal(&[]).contains("no member of etcd answers"));
    }
}
