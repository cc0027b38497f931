//! Tests the log store: one user writes a line, and another user, who may not write, reads it.
//!
//! In: an entry of the contract. Out: the results for each user. This module does not know what applications write there.

use anyhow::{Result, bail, ensure};

use crate::contract::{self, AddressedMember};
use crate::env_file::EnvFile;
use crate::http::{Client, FullResponse};
use crate::service::CheckResult;
use crate::tls::ClusterCa;

/// A log store with its users.
pub struct LogStore {
    pub entry: contract::ClickHouse,
    writer: User,
    reader: User,
    trust: ClusterCa,
}

struct User {
    name: String,
    password: String,
}

/// ClickHouse's error codes for a write by a user who may only read.
const READ_ONLY_CODES: &[&str] = &["164", "497"];

/// The error codes for a change of tables by a user who may not do this.
const DDL_PROHIBITED_CODES: &[&str] = &["392", "497"];

/// The error codes for an unknown user. Since version 20 this is the same code as for a wrong password.
const UNKNOWN_USER_CODES: &[&str] = &["192", "516"];

/// The beginning of the lines that this run writes.
const LINE_PREFIX: &str = "lurus-e2e";

impl LogStore {
    pub fn new(entry: &contract::ClickHouse, secrets: &EnvFile, trust: &ClusterCa) -> Result<Self> {
        let user = |user: &contract::User| -> Result<User> {
            Ok(User {
                name: user.user.clone(),
                password: secrets.get(&user.password_env)?.to_owned(),
            })
        };
        Ok(Self {
            writer: user(&entry.writer)?,
            reader: user(&entry.reader)?,
            entry: entry.clone(),
            trust: trust.clone(),
        })
    }

    /// Writes a line through each started member and reads it, and checks that forbidden actions are refused.
    pub async fn exercise(&self, is_started: impl Fn(&str) -> bool) -> Vec<CheckResult> {
        let Self { entry, reader, .. } = self;
        let (writes, reads) = (&entry.writer.user, &reader.name);
        let mut steps = Vec::new();
        for member in self.started_members(is_started) {
            let service = &member.service;
            let title = |what: String| format!("{}: {what} through {service}", entry.component);
            let at = match self.trust.http(member.address.socket(), entry.tls) {
                Ok(at) => at,
                Err(why) => return vec![(title("a client connects".to_owned()), Err(why))],
            };
            let what = format!("{reads} reads a line that {writes} wrote");
            steps.push((title(what), self.check_written(&at, service).await));
            let what = format!("{reads} may not write");
            let outcome =
                expect_refusal(&at, Some(reader), &self.insert(service), READ_ONLY_CODES).await;
            steps.push((title(what), outcome));
            let what = format!("{writes} may not drop the table");
            let drop = format!("DROP TABLE {}", entry.table);
            let outcome =
                expect_refusal(&at, Some(&self.writer), &drop, DDL_PROHIBITED_CODES).await;
            steps.push((title(what), outcome));
            let what = "a query without a user is refused".to_owned();
            let outcome = expect_refusal(&at, None, "SELECT 1", UNKNOWN_USER_CODES).await;
            steps.push((title(what), outcome));
        }
        steps
    }

    /// Checks that each written line is still there exactly once.
    pub async fn read_back(&self, is_started: impl Fn(&str) -> bool) -> Result<()> {
        for member in self.started_members(is_started) {
            let at = self.trust.http(member.address.socket(), self.entry.tls)?;
            self.check_line(&at, &member.service).await?;
        }
        Ok(())
    }

    fn started_members(
        &self,
        is_started: impl Fn(&str) -> bool,
    ) -> impl Iterator<Item = &AddressedMember> {
        let members = self.entry.members.iter();
        members.filter(move |member| is_started(&member.service))
    }

    async fn check_written(&self, at: &Client, service: &str) -> Result<()> {
        let insert = self.insert(service);
        let answer = send_query(at, Some(&self.writer), &insert).await?;
        ensure!(answer.status == 200, "the write: {}", describe(&answer));
        self.check_line(at, service).await
    }

    /// Checks that the line that was written through a member is found once.
    async fn check_line(&self, at: &Client, service: &str) -> Result<()> {
        let contract::ClickHouse { table, text, .. } = &self.entry;
        let select =
            format!("SELECT count() FROM {table} WHERE {text} = '{LINE_PREFIX} {service}'");
        let answer = send_query(at, Some(&self.reader), &select).await?;
        ensure!(answer.status == 200, "the read: {}", describe(&answer));
        match answer.text.trim() {
            "1" => Ok(()),
            lines => bail!("{lines} lines are found, but 1 was written"),
        }
    }

    fn insert(&self, service: &str) -> String {
        let entry = &self.entry;
        let (table, time, text) = (&entry.table, &entry.time, &entry.text);
        format!("INSERT INTO {table} ({time}, {text}) VALUES (now(), '{LINE_PREFIX} {service}')")
    }
}

/// Checks that a query is refused with one of these errors.
async fn expect_refusal(
    at: &Client,
    user: Option<&User>,
    query: &str,
    codes: &[&str],
) -> Result<()> {
    let answer = send_query(at, user, query).await?;
    ensure!(answer.status != 200, "the query was not refused");
    let code = answer.text.strip_prefix("Code: ");
    let code = code.and_then(|text| text.split(['.', ',']).next());
    ensure!(
        code.is_some_and(|code| codes.contains(&code)),
        "the query was refused for another reason: {}",
        describe(&answer)
    );
    Ok(())
}

/// Sends a query as a user. The password is in a header, so the address does not contain it.
async fn send_query(at: &Client, user: Option<&User>, query: &str) -> Result<FullResponse> {
    let headers: Vec<(&str, &str)> = match user {
        Some(User { name, password }) => {
            vec![("X-ClickHouse-User", name), ("X-ClickHouse-Key", password)]
        }
        None => Vec::new(),
    };
    at.post("/", &headers, query.to_owned()).await
}

fn describe(answer: &FullResponse) -> String {
    format!("{} {}", answer.status, answer.excerpt().trim())
}
