//! Checks that one client cannot disturb others: it sends requests that are refused, and large bodies that fill buffers.
//!
//! In: the routes of the edge. Out: one step for each test, which passes if other clients still get answers. This module does not
//! know the services behind the edge.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::join_all;

use super::Https;
use crate::contract::{AddressedMember, Route};
use crate::http::Client;
use crate::service::CheckResult;

/// The number of refused requests before others are sent: more than the failures after which any server on the way is taken out
/// of service.
const REFUSED_REQUESTS: usize = 20;

/// The number of requests after them, enough to reach every server of a small cluster.
const FOLLOW_UP_REQUESTS: usize = 6;

/// The number of unfinished bodies, and the size of each. Together they are larger than the edge's memory.
const UNFINISHED_UPLOADS: usize = 5;
const UPLOAD_BYTES: usize = 60 << 20;

/// The time limit for sending all of them.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(40);

impl Https {
    /// Runs each test through the first member of the edge.
    pub async fn check_isolation(&self) -> Vec<CheckResult> {
        let Some(member) = self.entry.members.first() else {
            return Vec::new();
        };
        let (component, through) = (&self.entry.component, &member.service);
        let mut steps = Vec::new();
        for route in &self.entry.routes {
            let to = &route.to;
            let title = format!(
                "{component}: after {REFUSED_REQUESTS} requests that {to} refuses, it still answers others through {through}"
            );
            steps.push((title, self.check_after_refusals(member, route).await));
        }
        // A streaming service starts to answer before the whole body has arrived, so this test uses its route.
        let waits = self.entry.routes.iter().find(|route| route.streaming);
        if let Some(route) = waits {
            let title = format!(
                "{component}: during {UNFINISHED_UPLOADS} unfinished uploads of {} MiB, others still reach {} through {through}",
                UPLOAD_BYTES >> 20,
                route.to
            );
            steps.push((title, self.check_during_uploads(member, route).await));
        }
        steps
    }

    async fn check_after_refusals(&self, member: &AddressedMember, route: &Route) -> Result<()> {
        let client = Client::secure(member.address.socket(), &route.host, &self.ca)?;
        for _ in 0..REFUSED_REQUESTS {
            let status = client.send_unsupported_method(&route.path).await?.status;
            ensure!(
                status >= 400,
                "a request with an unsupported method gets {status}"
            );
        }
        self.check_others_served(member, route).await
    }

    async fn check_during_uploads(&self, member: &AddressedMember, route: &Route) -> Result<()> {
        let client = Client::secure(member.address.socket(), &route.host, &self.ca)?;
        let bodies =
            (0..UNFINISHED_UPLOADS).map(|_| client.post_unfinished(&route.path, UPLOAD_BYTES));
        let sent = tokio::time::timeout(UPLOAD_TIMEOUT, join_all(bodies));
        // If the edge runs out of memory and a process is killed, the requests that run at the same time fail.
        let (sent, served) = tokio::join!(sent, self.check_others_served(member, route));
        served?;
        let open_uploads = sent.context("the uploads were not accepted in time")?;
        let open_uploads = open_uploads.into_iter().collect::<Result<Vec<_>>>()?;
        self.check_others_served(member, route).await?;
        drop(open_uploads);
        Ok(())
    }

    /// Checks that other clients get answers.
    async fn check_others_served(&self, member: &AddressedMember, route: &Route) -> Result<()> {
        let others = (0..FOLLOW_UP_REQUESTS).map(async |_| {
            let client = Client::secure(member.address.socket(), &route.host, &self.ca)?;
            // Events may arrive together here, because sending the bodies keeps a small machine busy.
            let answered = match route.streaming {
                true => !client.event_times(&route.path).await?.is_empty(),
                false => client.get(&route.path).await?.status == 200,
            };
            ensure!(answered, "the answer is not the expected one");
            Ok(())
        });
        let answers: Result<Vec<()>> = join_all(others).await.into_iter().collect();
        answers
            .map(drop)
            .context("other clients no longer get answers")
    }
}
