//! The copy of a Redis Cluster goes into one with another number of shards.
//!
//! In: a Redis Cluster that is copied, and the command of the runbook that puts a copy back. Out: a check that the other cluster, which
//! runs beside the real one, has every write that was acknowledged before the copy.

use std::time::Instant;

use anyhow::{Context as _, Error, Result, ensure};
use lurus_e2e::contract::{Clients, LocalAddress, RedisCluster};
use lurus_e2e::service;
use lurus_e2e::shell::COMMAND_TIMEOUT;
use serde_json::json;

use super::{RecoveryTest, WRITER};

/// The name of the other cluster among the services.
const SERVICE: &str = "e2e-shards";

/// The file that describes it, in the folder in which commands run.
const COMPOSE_FILE: &str = "shards.json";

/// Starts it. Its arguments are the ports of its shards.
const SCRIPT: &str = include_str!("shards.sh");

/// The variable that says which cluster gets a copy.
const SERVERS_VARIABLE: &str = "REDIS_SERVERS";

impl RecoveryTest {
    /// Copies each Redis Cluster, and puts the copy into another one with a shard more. Nobody may write meanwhile.
    pub(super) async fn change_shards(&mut self) {
        let step = "a backup is restored into more shards";
        for entry in &self.redis {
            eprintln!("{step}");
            let (component, start) = (&entry.component, Instant::now());
            let outcome = self.restore_to_second_cluster(entry).await;
            let (found, outcome) = match outcome {
                Ok(found) => (found.to_string(), Ok(())),
                Err(why) => ("the".to_owned(), Err(why)),
            };
            let title = format!(
                "{component}: {found} acknowledged writes are in a cluster with a shard more"
            );
            self.score.check(component, &title, outcome);
            self.score
                .record_event(step, "backed up, restored and read", start, COMMAND_TIMEOUT);
        }
    }

    /// Returns how many acknowledged writes the other cluster has, and fails if one is missing.
    async fn restore_to_second_cluster(&self, entry: &RedisCluster) -> Result<usize> {
        let component = &entry.component;
        let restore = format!(" restore {component}");
        let lines = self.claims.site_restore.iter().flat_map(|step| &step.lines);
        let mut lines = lines.map(|line| &line.command);
        let restore = lines.find(|command_line| command_line.ends_with(restore.as_str()));
        let restore = restore.context("the runbook does not restore its backup")?;
        self.shell
            .run_command(&self.claims.store(component)?.backup_command)
            .await?;

        let first = entry.members.first().context("it has no members")?;
        let port = first.address.socket().port();
        let compose = self.start_shards(entry, &first.service, port).await?;
        let run_with_env = format!(" run --env {SERVERS_VARIABLE}={SERVICE}:{port} ");
        let restore = restore.replacen(" run ", &run_with_env, 1);
        let found = self.restore_into(entry, &compose, port, &restore).await;
        let remove = format!("{compose} rm --force --stop {SERVICE}");
        self.shell.run_command(&remove).await?;
        found
    }

    /// Puts a copy into the other cluster, and returns how many acknowledged writes it has then.
    async fn restore_into(
        &self,
        entry: &RedisCluster,
        compose: &str,
        port: u16,
        restore: &str,
    ) -> Result<usize> {
        self.shell.run_command(restore).await?;
        let ask = format!("{compose} exec -T {SERVICE} hostname -i");
        let address = self.shell.run_command(&ask).await?;
        let mut other = entry.clone();
        other.members.truncate(1);
        for member in &mut other.members {
            let address = format!("{}:{port}", address.trim());
            member.address = LocalAddress::try_from(address).map_err(Error::msg)?;
        }
        self.find_writes(other).await
    }

    /// Starts a cluster with a shard more than this one, with the image and in the networks of a member. Returns the beginning of
    /// commands about it.
    async fn start_shards(&self, entry: &RedisCluster, member: &str, port: u16) -> Result<String> {
        let member = self.project.layout().service(member);
        let member = member.context("its first member is not a service")?;
        let networks = member.0["networks"].as_object().into_iter().flatten();
        let networks: Vec<&String> = networks.map(|(name, _)| name).collect();
        let copies = usize::try_from(entry.replicas)? + 1;
        let ports = (port..).take(entry.members.len() / copies + 1);
        // Compose would fill in variables of the script.
        let script = SCRIPT.replace('$', "$$");
        let mut command = Vec::from(["sh", "-c", &script, "shards.sh"].map(str::to_owned));
        command.extend(ports.map(|port| port.to_string()));
        let is_whole = format!("redis-cli -p {port} cluster info | grep -q cluster_state:ok");
        let mut file = json!({"services": {}});
        file["services"][SERVICE] = json!({
            "image": member.image(),
            "networks": networks,
            "environment": {"REDISCLI_AUTH": format!("${{{}}}", entry.password_env)},
            "command": command,
            "healthcheck": {"test": ["CMD-SHELL", is_whole], "interval": "1s", "retries": 60},
            "stop_grace_period": "0s",
        });
        std::fs::write(self.shell.0.join(COMPOSE_FILE), file.to_string())?;
        let compose = format!(
            "docker compose --file {} --file {COMPOSE_FILE}",
            self.compose.display()
        );
        let up = format!("{compose} up --detach --wait --no-deps {SERVICE}");
        self.shell.run_command(&up).await?;
        Ok(compose)
    }

    /// Reads every write of the clients of a cluster from another one.
    async fn find_writes(&self, other: RedisCluster) -> Result<usize> {
        let component = other.component.clone();
        let mut clients = Clients::parse(r#"{"cluster": "e2e-shards"}"#, SERVICE)?;
        clients.redis_cluster.push(other);
        let folder = self.compose.parent().context("it is in no folder")?;
        let services = service::services(&clients, &self.secrets, folder, WRITER)?;
        let other = services.first().context("it is not known")?;
        let mut acknowledged = 0;
        for lane in &self.lanes {
            if self.services[lane.service].component() != component {
                continue;
            }
            let last = lane.ledger().attempts();
            let found = other.read_back(&lane.key, last).await?;
            let audit = lane.ledger().audit(&found);
            let (lost, title) = (audit.lost.len(), &lane.title);
            ensure!(
                lost == 0,
                "{lost} of {} writes to {title} are missing",
                audit.acknowledged
            );
            acknowledged += audit.acknowledged;
        }
        ensure!(acknowledged > 0, "no client has written to it");
        Ok(acknowledged)
    }
}
