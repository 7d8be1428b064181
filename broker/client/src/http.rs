//! A small HTTP/1.1 client for OAuth token endpoints, JWKS endpoints and schema registries: one request per
//! connection, with a deadline and a size limit. It follows no redirects and uses no proxy.

use crate::connection::attempt_deadline;
use crate::endpoint::Endpoint;
use crate::security::{Lookup, Security};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONNECTION, CONTENT_TYPE, HOST};
use hyper::{Request, Uri};
use model::security::Secret;
use model::text::escape;
use model::time::Instant;
use runtime::Runtime;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::{fmt, io};
use tls::{Connector, MaybeTls, TlsSettings};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Maximum size of a response's status line and headers.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// The number of bytes of an error response that the error quotes.
const QUOTED_BYTES_MAX: usize = 200;

/// An `http://` or `https://` URL, with the certificates to trust.
#[derive(Clone)]
pub struct HttpEndpoint {
    /// An IPv6 address has no brackets.
    host: String,
    port: u16,
    /// The host and port as the URL has them.
    authority: String,
    /// The path and the query.
    target: String,
    tls: Option<Connector>,
}

/// The reason an HTTP request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HttpError {
    /// The URL or the TLS settings are invalid.
    #[error("{0}")]
    Config(String),
    /// The TLS handshake failed, for example because the server's certificate is not trusted.
    #[error("{0}")]
    Tls(String),
    /// The connection failed, or the response is not valid HTTP.
    #[error("{0}")]
    Failed(String),
    /// The response was not complete at the deadline.
    #[error("the request timed out")]
    TimedOut,
    /// The status is not 200.
    #[error("HTTP status {status}: {text}")]
    Status {
        /// The status code.
        status: u16,
        /// The start of the body, escaped.
        text: String,
    },
    /// The body is longer than this limit.
    #[error("the response is longer than {0} bytes")]
    TooLong(usize),
}

/// A request to a JSON API.
#[derive(Clone, Copy, Debug)]
pub struct JsonRequest<'a> {
    /// The method, such as `GET`.
    pub method: &'a str,
    /// The percent-encoded path and query, which follow the path of the endpoint's URL.
    pub path: &'a str,
    /// The value of the `Authorization` header.
    pub authorization: Option<&'a Secret>,
    /// The JSON to send.
    pub body: Option<&'a str>,
}

/// The value of an `Authorization` header for `USER:PASSWORD`.
pub fn basic_authorization(user_info: &str) -> Secret {
    Secret::new(format!("Basic {}", STANDARD.encode(user_info)))
}

impl HttpEndpoint {
    /// The HTTP API on a broker's listener, with the TLS settings of `security`.
    pub fn of_broker(broker: &Endpoint, security: &Security) -> HttpEndpoint {
        let tls = security.connector().map(|connector| Connector::clone(&connector));
        HttpEndpoint {
            host: broker.host.clone(),
            port: broker.port,
            authority: broker.to_string(),
            target: String::new(),
            tls,
        }
    }

    /// Whether others on the network can read a request: there is no TLS, and the host is not loopback.
    pub fn is_exposed(&self) -> bool {
        let is_loopback = self.host.parse().is_ok_and(|address: std::net::IpAddr| address.is_loopback());
        self.tls.is_none() && !is_loopback && self.host != "localhost"
    }

    /// Sends a request, and returns the status and the body of the response, whatever the status is.
    pub async fn call<R: Runtime>(
        &self,
        runtime: &R,
        request: JsonRequest<'_>,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<(u16, Bytes), HttpError> {
        let base = self.target.split('?').next().unwrap_or_default().trim_end_matches('/');
        let mut head = Request::builder().method(request.method).uri([base, request.path].concat());
        if let Some(authorization) = request.authorization {
            head = head.header(AUTHORIZATION, authorization.expose());
        }
        if request.body.is_some() {
            head = head.header(CONTENT_TYPE, "application/json");
        }
        let body = Bytes::copy_from_slice(request.body.unwrap_or_default().as_bytes());
        self.send(runtime, head, body, bytes_max, deadline).await
    }

    /// Parses `url`. For `https`, it loads the `ssl.*` settings that `ssl` returns. Without a truststore, the
    /// system's certificate authorities are trusted.
    pub async fn load<R: Runtime>(
        runtime: &R,
        url: &str,
        ssl: &Lookup<'_>,
    ) -> Result<HttpEndpoint, HttpError> {
        // The errors omit the URL, which may contain a password.
        let invalid = |why: &str| HttpError::Config(format!("invalid URL: {why}"));
        let uri: Uri = url.trim().parse().map_err(|error| invalid(&format!("{error}")))?;
        let (is_https, authority) = match (uri.scheme_str(), uri.authority()) {
            (Some("http"), Some(authority)) => (false, authority),
            (Some("https"), Some(authority)) => (true, authority),
            _ => return Err(invalid("it must start with http:// or https://")),
        };
        if authority.as_str().contains('@') {
            return Err(invalid("it must not contain a user name or password"));
        }
        let port = match authority.port_u16() {
            Some(port) => port,
            None if authority.as_str() != authority.host() => {
                return Err(invalid("the port is out of range"));
            }
            None if is_https => 443,
            None => 80,
        };
        let mut tls = None;
        if is_https {
            let settings = TlsSettings::parse(ssl).map_err(|error| HttpError::Config(error.to_string()))?;
            let loaded = Connector::load(runtime, &settings).await;
            tls = Some(loaded.map_err(|error| HttpError::Config(error.to_string()))?);
        }
        Ok(HttpEndpoint {
            host: authority.host().trim_matches(['[', ']']).to_owned(),
            port,
            authority: authority.to_string(),
            target: uri.query().map_or(uri.path().to_owned(), |query| format!("{}?{query}", uri.path())),
            tls,
        })
    }

    /// Sends a GET request and returns the body of the response.
    pub async fn get<R: Runtime>(
        &self,
        runtime: &R,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<Bytes, HttpError> {
        self.send(runtime, Request::get(&self.target), Bytes::new(), bytes_max, deadline)
            .await
            .and_then(body_of_success)
    }

    /// Posts a URL-encoded form with this `Authorization` header, and returns the body of the response.
    pub async fn post_form<R: Runtime>(
        &self,
        runtime: &R,
        authorization: &Secret,
        form: &str,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<Bytes, HttpError> {
        let head = Request::post(&self.target)
            .header(AUTHORIZATION, authorization.expose())
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        self.send(runtime, head, Bytes::copy_from_slice(form.as_bytes()), bytes_max, deadline)
            .await
            .and_then(body_of_success)
    }

    async fn send<R: Runtime>(
        &self,
        runtime: &R,
        head: hyper::http::request::Builder,
        body: Bytes,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<(u16, Bytes), HttpError> {
        let head =
            head.header(HOST, &self.authority).header(ACCEPT, "application/json").header(CONNECTION, "close");
        let request = head.body(Full::new(body)).map_err(|error| HttpError::Config(error.to_string()))?;
        let exchanged = async { exchange(self.connect(runtime, deadline).await?, request, bytes_max).await };
        tokio::select! {
            biased;
            body = exchanged => body,
            () = runtime.sleep_until(deadline) => Err(HttpError::TimedOut),
        }
    }

    async fn connect<R: Runtime>(
        &self,
        runtime: &R,
        deadline: Instant,
    ) -> Result<MaybeTls<R::Stream>, HttpError> {
        let unresolved = || HttpError::Failed("cannot resolve the host name".to_owned());
        let addresses = runtime.resolve(&self.host, self.port).await.map_err(|_| unresolved())?;
        let mut connected = Err(unresolved());
        for (tried, address) in addresses.iter().enumerate() {
            let deadline = attempt_deadline(runtime.now(), deadline, addresses.len() - tried);
            connected = tokio::select! {
                biased;
                stream = runtime.connect(*address) => {
                    stream.map_err(|error| HttpError::Failed(format!("connect: {}", error.kind())))
                }
                () = runtime.sleep_until(deadline) => Err(HttpError::TimedOut),
            };
            if connected.is_ok() {
                break;
            }
        }
        let stream = connected?;
        let Some(tls) = &self.tls else { return Ok(MaybeTls::Plain(stream)) };
        tls.connect(runtime, &self.host, stream).await.map_err(|error| match error.is_disconnect() {
            true => HttpError::Failed(error.to_string()),
            false => HttpError::Tls(error.to_string()),
        })
    }
}

/// Shows the URL without its query, which may contain a secret.
impl fmt::Display for HttpEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        write!(f, "{scheme}://{}{}", self.authority, self.target.split('?').next().unwrap_or_default())
    }
}

impl fmt::Debug for HttpEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

fn body_of_success((status, body): (u16, Bytes)) -> Result<Bytes, HttpError> {
    if status == 200 {
        return Ok(body);
    }
    let text = String::from_utf8_lossy(&body[..body.len().min(QUOTED_BYTES_MAX)]);
    Err(HttpError::Status { status, text: escape(text.trim()).into_owned() })
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<(u16, Bytes), HttpError> {
    let failed = |error: hyper::Error| HttpError::Failed(error.to_string());
    let handshake =
        hyper::client::conn::http1::Builder::new().max_buf_size(HEAD_BYTES_MAX).handshake(HyperIo(stream));
    let (mut sender, connection) = handshake.await.map_err(failed)?;
    let receiving = async {
        let response = sender.send_request(request).await.map_err(failed)?;
        let status = response.status().as_u16();
        match (status, Limited::new(response.into_body(), bytes_max).collect().await) {
            (_, Ok(body)) => Ok((status, body.to_bytes())),
            (200, Err(error)) if error.is::<LengthLimitError>() => Err(HttpError::TooLong(bytes_max)),
            (200, Err(error)) => Err(HttpError::Failed(error.to_string())),
            (_, Err(_)) => Ok((status, Bytes::new())),
        }
    };
    let mut receiving = std::pin::pin!(receiving);
    tokio::select! {
        biased;
        body = &mut receiving => return body,
        // The connection passes its error to the response.
        _ = connection => {}
    }
    receiving.await
}

/// Adapts a stream to hyper's I/O traits.
struct HyperIo<S>(S);

impl<S: AsyncRead + Unpin> hyper::rt::Read for HyperIo<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut to: hyper::rt::ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        // Reading into hyper's buffer directly would need `unsafe`.
        let mut chunk = [0; 4096];
        let length = chunk.len().min(to.remaining());
        let mut read = ReadBuf::new(&mut chunk[..length]);
        ready!(Pin::new(&mut self.0).poll_read(cx, &mut read))?;
        to.put_slice(read.filled());
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> hyper::rt::Write for HyperIo<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[path = "http_test.rs"]
mod tests;
