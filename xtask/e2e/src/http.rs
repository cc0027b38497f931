//! Sends HTTP/1.1 requests to one address of this machine, with or without TLS.
//!
//! In: an address and, for TLS, the host name and the trusted certificates. Out: answers, and the times at which the parts of a
//! streamed answer arrived. Each request opens a new connection.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures_util::{SinkExt as _, StreamExt as _};
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;

/// The time limit for a request, including its connection.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A client for one server.
#[derive(Clone)]
pub(crate) struct Client {
    address: SocketAddr,
    host: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    authorization: Option<String>,
}

/// A complete answer.
pub(crate) struct FullResponse {
    pub(crate) status: u16,
    pub(crate) text: String,
}

impl FullResponse {
    /// The first characters, for a message.
    pub(crate) fn excerpt(&self) -> String {
        self.text.chars().take(200).collect()
    }
}

/// The certificates that a client trusts.
#[derive(Clone)]
pub(crate) struct TrustedCas(Arc<ClientConfig>);

impl TrustedCas {
    /// Trusts only the certificates in these PEM files.
    pub(crate) fn read(files: impl Iterator<Item = PathBuf>) -> Result<Self> {
        let texts = files.map(|file| crate::files::read(&file));
        Self::from_pem(texts.collect::<Result<Vec<_>>>()?.join("\n").as_bytes())
    }

    pub(crate) fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.0)
    }

    /// Trusts only the certificates in this text.
    pub(crate) fn from_pem(pem: &[u8]) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem) {
            roots.add(certificate.context("a certificate cannot be read")?)?;
        }
        #[expect(
            deprecated,
            reason = "ring builds faster than AWS-LC, and test clients need no post-quantum key exchange"
        )]
        let config = ClientConfig::builder()
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self(Arc::new(config)))
    }
}

impl Client {
    /// A client without TLS.
    pub(crate) fn plaintext(address: SocketAddr) -> Self {
        Self {
            address,
            host: address.to_string(),
            tls: None,
            authorization: None,
        }
    }

    /// The same client, which logs in as this user, without a password.
    pub(crate) fn with_user(mut self, user: Option<&str>) -> Self {
        let login = user.map(|user| BASE64_STANDARD.encode(format!("{user}:")));
        self.authorization = login.map(|login| format!("Basic {login}"));
        self
    }

    /// A client with TLS that sends `host` by SNI and in the header.
    pub(crate) fn secure(address: SocketAddr, host: &str, ca: &TrustedCas) -> Result<Self> {
        let name = ServerName::try_from(host.to_owned())
            .with_context(|| format!("`{host}` is not a valid host name"))?;
        Ok(Self {
            address,
            host: host.to_owned(),
            tls: Some((TlsConnector::from(Arc::clone(&ca.0)), name)),
            authorization: None,
        })
    }

    /// `GET path`. Fails when no complete answer arrives in time. An error status is no failure here.
    pub(crate) async fn get(&self, path: &str) -> Result<FullResponse> {
        let request = self.request(Method::GET, path);
        self.full_response(request.body(Full::default())?).await
    }

    /// Sends a request with a method that applications do not support.
    pub(crate) async fn send_unsupported_method(&self, path: &str) -> Result<FullResponse> {
        let request = self.request(Method::from_bytes(b"PROPFIND")?, path);
        self.full_response(request.body(Full::default())?).await
    }

    /// Starts to `POST` a body of `length` bytes to `path`, but does not send the last byte. The return value keeps the
    /// connection open; it is `None` if the server refuses the body before.
    pub(crate) async fn post_unfinished(
        &self,
        path: &str,
        length: usize,
    ) -> Result<Option<impl Sized + use<>>> {
        let (connector, name) = self.tls.clone().context("the edge has TLS")?;
        let stream = TcpStream::connect(self.address).await?;
        let mut stream = connector.connect(name, stream).await?;
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: {}\r\nContent-Length: {length}\r\n\r\n",
            self.host
        );
        let mut body = vec![b'x'; length - 1];
        body.splice(0..0, head.into_bytes());
        let sent = async {
            stream.write_all(&body).await?;
            stream.flush().await
        };
        Ok(sent.await.is_ok().then_some(stream))
    }

    /// `POST path` with a text, and with headers for the login.
    pub(crate) async fn post(
        &self,
        path: &str,
        headers: &[(&str, &str)],
        text: String,
    ) -> Result<FullResponse> {
        let mut request = self.request(Method::POST, path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        self.full_response(request.body(Full::from(text))?).await
    }

    /// `GET path`. The answer must be JSON with status 200.
    pub(crate) async fn get_json<T: serde::de::DeserializeOwned>(&self, path: &str) -> Result<T> {
        let answer = self.get(path).await?;
        let (status, text) = (answer.status, answer.excerpt());
        ensure!(status == 200, "{path} answered {status}: {text}");
        serde_json::from_str(&answer.text)
            .with_context(|| format!("{path} gave an unexpected answer: {text}"))
    }

    /// `POST path` for server-sent events. Returns the time at which each part with events arrived, up to the end of the answer.
    pub(crate) async fn event_times(&self, path: &str) -> Result<Vec<Instant>> {
        let request = self.request(Method::POST, path);
        let request = request.header(ACCEPT, "text/event-stream");
        let request = request.header(CONTENT_TYPE, "application/json");
        let request = request.body(Full::from(r#"{"stream": true}"#))?;
        with_timeout(async {
            let response = self.send(request).await?;
            let status = response.status();
            ensure!(status.as_u16() == 200, "{path} answered {status}");
            let kind = response.headers().get(CONTENT_TYPE);
            if !kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream")) {
                bail!("{path} answered with {kind:?} instead of events");
            }
            let mut body = response.into_body();
            let mut arrival_times = Vec::new();
            while let Some(frame) = body.frame().await {
                let frame = frame.context("the stream was interrupted")?;
                let data = frame.data_ref();
                if data.is_some_and(|data| data.windows(5).any(|part| part == b"data:")) {
                    arrival_times.push(Instant::now());
                }
            }
            Ok(arrival_times)
        })
        .await
    }

    /// Opens a WebSocket on `path`, sends a ping, and waits for the pong.
    pub(crate) async fn websocket(&self, path: &str) -> Result<()> {
        let request = format!("ws://{}{path}", self.host);
        with_timeout(async {
            let stream = self.connect().await?;
            let (mut socket, _) = client_async(request, stream).await?;
            socket.send(Message::Ping("lurus-e2e".into())).await?;
            // The server may send other messages first.
            while let Some(message) = socket.next().await.transpose()? {
                match message {
                    Message::Pong(carried) => {
                        ensure!(carried == "lurus-e2e", "the pong does not match the ping");
                        return Ok(());
                    }
                    Message::Close(_) => break,
                    Message::Text(_)
                    | Message::Binary(_)
                    | Message::Ping(_)
                    | Message::Frame(_) => {}
                }
            }
            bail!("the server closed the connection before it answered a ping")
        })
        .await
    }

    fn request(&self, method: Method, path: &str) -> hyper::http::request::Builder {
        let mut request = Request::builder().method(method).uri(path);
        if let Some(login) = &self.authorization {
            request = request.header(AUTHORIZATION, login);
        }
        request.header(HOST, &self.host)
    }

    /// The whole answer to a request.
    async fn full_response(&self, request: Request<Full<Bytes>>) -> Result<FullResponse> {
        with_timeout(async {
            let response = self.send(request).await?;
            let status = response.status().as_u16();
            let body = response.into_body().collect().await?.to_bytes();
            Ok(FullResponse {
                status,
                text: String::from_utf8_lossy(&body).into_owned(),
            })
        })
        .await
    }

    async fn send(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>> {
        let stream = TokioIo::new(self.connect().await?);
        let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
        // The task runs until the answer is read. The reader receives its error too.
        tokio::spawn(connection);
        Ok(sender.send_request(request).await?)
    }

    async fn connect(&self) -> Result<Box<dyn Connection>> {
        let stream = TcpStream::connect(self.address)
            .await
            .with_context(|| format!("cannot connect to {}", self.address))?;
        Ok(match &self.tls {
            None => Box::new(stream),
            Some((connector, name)) => Box::new(connector.connect(name.clone(), stream).await?),
        })
    }
}

/// A connection with or without TLS.
trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<C: AsyncRead + AsyncWrite + Send + Unpin> Connection for C {}

async fn with_timeout<T>(answer: impl Future<Output = Result<T>>) -> Result<T> {
    match tokio::time::timeout(TIMEOUT, answer).await {
        Ok(answer) => answer,
        Err(_) => bail!("no answer within {} s", TIMEOUT.as_secs()),
    }
}
