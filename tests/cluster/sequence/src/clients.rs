//! The users of the application: one of each [`Kind`] for each edge. They run as a process of their own, on the hosts' network.

use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use http_body_util::BodyExt as _;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

use crate::requests::{Kind, Request, now};

/// A file beside the certificate, with the address of an edge that users do not try.
pub(crate) const NOT_IN_DNS_FILE: &str = "not-in-dns";
const DOMAIN: &str = "shop.example.com";
/// Longer than the proxies hold a client during a switchover.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(35);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
static STOPPED: AtomicBool = AtomicBool::new(false);

/// Prints a line of JSON for each request, until the standard input ends.
#[tokio::main(flavor = "current_thread")]
pub(crate) async fn run(
    certificate: &Path,
    mut edges: Vec<String>,
    is_light: bool,
    has_long_streams: bool,
) -> Result<()> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate)?)?;
    #[expect(
        deprecated,
        reason = "ring builds faster than AWS-LC, and test clients need no post-quantum key exchange"
    )]
    let config = ClientConfig::builder().with_root_certificates(roots);
    let tls = TlsConnector::from(Arc::new(config.with_no_client_auth()));
    let mut users = JoinSet::new();
    let kinds: &[Kind] = if has_long_streams {
        &Kind::ALL
    } else {
        &Kind::SHORT
    };
    for number in 0..edges.len() {
        edges.rotate_left(1);
        for &kind in kinds {
            let user = User {
                kind,
                number,
                // A login to PostgreSQL costs as much CPU time as dozens of writes, and a new client of Redis Cluster far more.
                pause: Duration::from_millis(match (kind == Kind::New, is_light) {
                    (true, true) => 5000,
                    (true, false) => 1500,
                    (false, _) => 300,
                }),
                edges: edges.clone(),
                not_in_dns: certificate.with_file_name(NOT_IN_DNS_FILE),
                tls: tls.clone(),
                connection: None,
            };
            users.spawn(user.run());
        }
    }
    spawn_blocking(|| io::stdin().read_to_end(&mut Vec::new())).await??;
    STOPPED.store(true, Ordering::Relaxed);
    users.join_all().await;
    Ok(())
}

async fn with_timeout<T>(answer: impl Future<Output = T>) -> Result<T> {
    timeout(REQUEST_TIMEOUT, answer)
        .await
        .or_else(|_| bail!("no answer"))
}

struct User {
    kind: Kind,
    number: usize,
    pause: Duration,
    edges: Vec<String>,
    not_in_dns: PathBuf,
    tls: TlsConnector,
    connection: Option<SendRequest<String>>,
}

impl User {
    /// No request is ever repeated.
    async fn run(mut self) {
        while !STOPPED.load(Ordering::Relaxed) {
            let (kind, began) = (self.kind, now());
            let id = format!("{kind:?}-{}-{began}", self.number);
            let error = self.request(&id).await.err();
            if error.is_none() && self.should_stop() {
                return;
            }
            let request = Request {
                kind,
                id,
                began,
                ended: now(),
                error: error.map(|error| format!("{error:#}")),
            };
            println!("{}", serde_json::json!(request));
            sleep(self.pause).await;
        }
    }

    /// The end of a step does not wait for a long stream that still flows.
    fn should_stop(&self) -> bool {
        self.kind == Kind::LongStream && STOPPED.load(Ordering::Relaxed)
    }

    async fn request(&mut self, id: &str) -> Result<()> {
        let mut connection = match self.connection.take() {
            Some(open) if open.is_ready() && matches!(self.kind, Kind::Kept | Kind::Stream) => open,
            _ => with_timeout(self.connect()).await??,
        };
        let request = match self.kind {
            Kind::Kept => hyper::Request::post(format!("/kept/{id}")),
            Kind::New => hyper::Request::post(format!("/new/{id}")),
            Kind::Stream => hyper::Request::get("/stream"),
            Kind::LongStream => hyper::Request::get("/long"),
        };
        let request = request.header("host", DOMAIN).body(String::new())?;
        let response = with_timeout(connection.send_request(request)).await??;
        let ((head, mut frames), mut body) = (response.into_parts(), Vec::new());
        while let Some(frame) = with_timeout(frames.frame()).await? {
            body.extend(frame?.into_data().unwrap_or_default());
            if self.should_stop() {
                break;
            }
        }
        let body = String::from_utf8_lossy(&body).replace(char::is_control, " ");
        ensure!(head.status.is_success(), "{}: {body:.200}", head.status);
        self.connection = Some(connection);
        Ok(())
    }

    /// Like a browser with several A records, it tries the next address if one takes no connection.
    async fn connect(&self) -> Result<SendRequest<String>> {
        let removed = fs_err::read_to_string(&self.not_in_dns).unwrap_or_default();
        for edge in self.edges.iter().filter(|edge| **edge != removed) {
            let connecting = TcpStream::connect((edge.as_str(), 443));
            if let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, connecting).await {
                let stream = self.tls.connect(DOMAIN.try_into()?, stream).await?;
                let (sender, connection) = handshake(TokioIo::new(stream)).await?;
                tokio::spawn(connection);
                return Ok(sender);
            }
        }
        bail!("no edge takes a connection")
    }
}
