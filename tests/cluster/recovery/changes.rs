//! A database of the cluster receives the changes of a server outside of it.
//!
//! In: a database that is copied. Out: a check that no copy of it takes changes away. The server outside lets one reader at a time have
//! them, and says so to every other one.

use anyhow::{Context as _, Result, ensure};
use serde_json::json;

use super::RecoveryTest;

/// The name of the server outside among the services.
const SERVICE: &str = "e2e-publisher";

/// The file that describes it, in the folder in which commands run.
const COMPOSE_FILE: &str = "publisher.json";

/// Starts it.
const SCRIPT: &str = include_str!("publisher.sh");

/// What it says to a second reader.
const SECOND_READER_ERROR: &str = "is active for PID";

impl RecoveryTest {
    /// Lets the first database receive the changes of a server outside.
    pub(super) async fn receive_changes(&self) -> Result<()> {
        let Some(database) = self.databases.first() else {
            return Ok(());
        };
        let primary = self.primary(database).await?;
        let layout = self.project.layout();
        let member = layout.service(&primary).context("it is not a service")?;
        let repository_service = layout.service(&self.claims.repository);
        let repository_service = repository_service.context("the repository is not a service")?;
        let networks = repository_service.0["networks"]
            .as_object()
            .into_iter()
            .flatten();
        let networks: Vec<&String> = networks.map(|(name, _)| name).collect();
        let mut file = json!({"services": {}});
        file["services"][SERVICE] = json!({
            "image": member.image(),
            "user": "postgres",
            "networks": networks,
            "command": ["sh", "-c", SCRIPT],
            "healthcheck": {
                "test": ["CMD", "pg_isready", "--host=127.0.0.1"],
                "interval": "1s",
                "retries": 60,
            },
        });
        std::fs::write(self.shell.0.join(COMPOSE_FILE), file.to_string())?;
        let compose = self.publisher_command();
        let up = format!("{compose} up --detach --wait --no-deps {SERVICE}");
        self.shell.run_command(&up).await?;
        let table = "CREATE TABLE lurus_e2e_changes (id int PRIMARY KEY)";
        let publish = format!("{table}; CREATE PUBLICATION lurus_e2e FOR TABLE lurus_e2e_changes");
        let ask = format!("{compose} exec -T {SERVICE} psql --host=127.0.0.1 --username=postgres");
        self.shell
            .run_command(&format!("{ask} --command '{publish}'"))
            .await?;
        database.sql(&self.project, &primary, table).await?;
        let subscribe = format!(
            "CREATE SUBSCRIPTION lurus_e2e CONNECTION 'host={SERVICE} user=postgres dbname=postgres' PUBLICATION lurus_e2e"
        );
        database
            .sql(&self.project, &primary, &subscribe)
            .await
            .map(drop)
    }

    /// How often somebody else than the database wanted its changes.
    pub(super) async fn contention_count(&self) -> Result<usize> {
        if self.databases.is_empty() {
            return Ok(0);
        }
        let logs = format!("{} logs {SERVICE}", self.publisher_command());
        let logs = self.shell.run_command(&logs).await?;
        Ok(logs.matches(SECOND_READER_ERROR).count())
    }

    /// Checks that nobody else wanted them since `before`.
    pub(super) async fn check_no_contention(&mut self, before: usize) {
        let outcome = self.contention_count().await.and_then(|now| {
            ensure!(
                now == before,
                "a restored server asked for them {} times",
                now - before
            );
            Ok(())
        });
        let title = "no restore test takes changes away from a subscriber";
        self.score.check("", title, outcome);
    }

    /// The beginning of commands about the server outside.
    fn publisher_command(&self) -> String {
        let compose = self.compose.display();
        format!("docker compose --file {compose} --file {COMPOSE_FILE}")
    }
}
