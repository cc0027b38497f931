//! Counts what a team would be sent: a receiver that the test adds to the description, and its server on the host outside the cluster.

use std::any::Any;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context as _, Result};
use lurus_spec::component::Cluster;
use lurus_spec::product::alertmanager::{Alertmanager, Receiver};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub(super) const PORT: u16 = 9099;

pub(super) fn add_receiver(cluster: &mut Cluster, address: SocketAddr) {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(alertmanager) = component.downcast_mut::<Alertmanager>() {
            *alertmanager = alertmanager
                .clone()
                .receiver(Receiver::webhook("e2e", format!("http://{address}/")));
        }
    }
}

/// The names of the alerts, one for each notification that was not about a resolved one.
#[derive(Clone, Default)]
pub(super) struct Inbox(Arc<Mutex<Vec<String>>>);

impl Inbox {
    pub(super) async fn listen(address: SocketAddr) -> Result<Self> {
        let (listener, inbox) = (TcpListener::bind(address).await?, Self::default());
        let shared = inbox.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(shared.clone().receive(stream));
            }
        });
        Ok(inbox)
    }

    pub(super) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    async fn receive(self, stream: TcpStream) -> Result<()> {
        let (mut stream, mut head) = (BufReader::new(stream), String::new());
        while stream.read_line(&mut head).await? > 2 {}
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("Content-Length: "));
        let mut body = vec![0; length.context("no length")?.parse()?];
        stream.read_exact(&mut body).await?;
        let sent: serde_json::Value = serde_json::from_slice(&body)?;
        let name = sent["groupLabels"]["alertname"]
            .as_str()
            .filter(|_| sent["status"] == "firing");
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend(name.map(str::to_owned));
        Ok(stream
            .write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
            .await?)
    }
}
