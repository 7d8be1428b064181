//! A small HTTP/1.1 client for OAuth token endpoints, JWKS endpoints and schema registries: one request per
//! connection, with a deadline and a size limit. Only a GET without a login follows redirects.

mod proxy;
mod url;

use crate::connection::attempt_deadline;
use crate::endpoint::Endpoint;
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::security::{Lookup, Security};
use crate::socket::Socket;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONNECTION, CONTENT_TYPE, HOST, LOCATION};
use hyper::{Request, Response};
use model::security::Secret;
use model::text::escape;
use model::time::Instant;
use proxy::Proxy;
use std::error::Error;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::{fmt, io};
use tls::{Connector, HandshakeError, MaybeTls, TlsSettings};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use url::Url;

/// Maximum size of a response's status line and headers.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// The number of bytes of an error response that the error quotes.
const QUOTED_BYTES_MAX: usize = 200;
/// Maximum redirects of one request, as in Java.
const REDIRECTS_MAX: usize = 20;

/// An `http://` or `https://` URL, with the certificates to trust.
#[derive(Clone)]
pub struct HttpEndpoint {
    url: Url,
    proxy: Option<Proxy>,
    tls: Option<Connector>,
    /// For redirects to other hosts and ports, if `tls` has a client certificate.
    tls_without_key: Option<Connector>,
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

impl HttpError {
    /// The message for an OAuth endpoint, whose TLS settings are not those of the listener or the client.
    pub fn for_oauth(&self) -> String {
        match self {
            HttpError::Config(why) if !why.contains("ssl.") => why.clone(),
            HttpError::Tls(why) | HttpError::Config(why) => format!(
                "{why}. For this URL, ssl.truststore.location and the other ssl.* settings are options of the \
                 OAuthBearerLoginModule entry in sasl.jaas.config; the default truststore is \
                 tidemark.default.truststore.location, or -Djavax.net.ssl.trustStore in KAFKA_OPTS"
            ),
            _ => self.to_string(),
        }
    }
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

/// `text` without the logins in its URLs, and without the values of its parameters that look like secrets.
pub fn without_credentials(text: &str) -> String {
    let login = r"(://|jdbc:oracle:\w+:)\S*@";
    let assigned = r"(?:passw|pwd|secret|token|sig|credential|key)\w*\s*=";
    let member = r#"(?:password|pwd|secret|token|(?:api|access|secret)\W?key)\\?["']?\s*:"#;
    let scheme = r"bearer\s|authorization\W+basic\s";
    let value = r#""(?:\\.|[^"\\])*"|'[^']*'|\{[^}]*\}|[^\s&;]+"#;
    regex_lite::Regex::new(&format!(r"(?i){login}|((?:{assigned}|{member}|{scheme})\s*)(?:{value})"))
        .expect("the pattern is valid")
        .replace_all(text, "$1$2(hidden)")
        .into_owned()
}

impl HttpEndpoint {
    /// The HTTP API on a broker's listener, with the TLS settings of `security`.
    pub fn of_broker(broker: &Endpoint, security: &Security) -> HttpEndpoint {
        let tls = security.connector().map(|connector| Connector::clone(&connector));
        let (address, authority) = (broker.clone(), broker.to_string());
        let url = Url { is_https: tls.is_some(), address, authority, target: String::new() };
        HttpEndpoint { url, proxy: None, tls, tls_without_key: None }
    }

    /// Whether the URL is `https://`.
    pub fn uses_tls(&self) -> bool {
        self.tls.is_some()
    }

    /// Whether others on the network can read a request: there is no TLS, and the host is not loopback.
    pub fn is_exposed(&self) -> bool {
        let host = &self.url.address.host;
        let is_loopback = host.parse().is_ok_and(|address: std::net::IpAddr| address.is_loopback());
        self.tls.is_none() && !is_loopback && host != "localhost"
    }

    /// Sends a request, and returns the status and the body of the response, whatever the status is.
    pub fn call<'a>(
        &'a self,
        runtime: &'a dyn ToClientRuntime,
        request: JsonRequest<'a>,
        bytes_max: usize,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(u16, Bytes), HttpError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let target = [self.url.path().trim_end_matches('/'), request.path].concat();
            let mut head = Request::builder().method(request.method);
            if let Some(authorization) = request.authorization {
                head = head.header(AUTHORIZATION, authorization.expose());
            }
            if request.body.is_some() {
                head = head.header(CONTENT_TYPE, "application/json");
            }
            let body = Bytes::copy_from_slice(request.body.unwrap_or_default().as_bytes());
            let response = self.send(runtime, head, &target, body, bytes_max, deadline).await?;
            Ok((response.status().as_u16(), response.into_body()))
        })
    }

    /// Parses `url`. For `https`, it loads the `ssl.*` settings that `ssl` returns. Without a truststore, it
    /// trusts `tidemark.default.truststore.*`, or else the system's certificate authorities. `ssl` also gives
    /// `tidemark.proxy.*`.
    pub fn load<'a>(
        runtime: &'a dyn ToClientRuntime,
        url: &'a str,
        ssl: &'a Lookup<'a>,
    ) -> BoxFuture<'a, Result<HttpEndpoint, HttpError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let url = Url::parse(url)?;
            let proxy = Proxy::of_scheme(url.scheme(), ssl)?;
            if !url.is_https {
                return Ok(HttpEndpoint { url, proxy, tls: None, tls_without_key: None });
            }
            let own =
                ["ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location", "ssl.ca.pem"];
            let has_truststore =
                own.into_iter().any(|name| ssl(name).is_some_and(|it| !it.trim().is_empty()));
            let with_key = |name: &str| match name.strip_prefix("ssl.truststore.") {
                Some(part) if !has_truststore => ssl(&format!("tidemark.default.truststore.{part}")),
                _ => ssl(name),
            };
            let is_of_key = |name: &str| name.starts_with("ssl.key") || name.starts_with("ssl.certificate.");
            let without_key = |name: &str| with_key(name).filter(|_| !is_of_key(name));
            let invalid = |error: &dyn fmt::Display| HttpError::Config(error.to_string());
            let settings = TlsSettings::parse(with_key).map_err(|error| invalid(&error))?;
            let tls = runtime.load_tls(&settings).await.map_err(|error| invalid(&error))?;
            let mut tls_without_key = None;
            if settings.has_keystore() {
                let settings = TlsSettings::parse(without_key).map_err(|error| invalid(&error))?;
                tls_without_key = Some(runtime.load_tls(&settings).await.map_err(|error| invalid(&error))?);
            }
            Ok(HttpEndpoint { url, proxy, tls: Some(tls), tls_without_key })
        })
    }

    /// Sends a GET request and returns the body of the response. It follows up to 20 redirects that keep the
    /// scheme. Other hosts and ports do not get the client certificate.
    pub fn get<'a>(
        &'a self,
        runtime: &'a dyn ToClientRuntime,
        bytes_max: usize,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<Bytes, HttpError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let mut next = self.clone();
            for _ in 0..=REDIRECTS_MAX {
                let (head, target) = (Request::builder(), &next.url.target);
                let response = next.send(runtime, head, target, Bytes::new(), bytes_max, deadline).await?;
                let is_redirect = matches!(response.status().as_u16(), 300..=303 | 307 | 308);
                let location = response.headers().get(LOCATION).and_then(|value| value.to_str().ok());
                let Some(location) = location.filter(|_| is_redirect) else {
                    return body_of_success(response);
                };
                next.url = next.url.redirected(location)?;
                let without_key =
                    self.tls_without_key.as_ref().filter(|_| next.url.address != self.url.address);
                next.tls = without_key.or(self.tls.as_ref()).cloned();
            }
            Err(HttpError::Failed(format!("more than {REDIRECTS_MAX} redirects")))
        })
    }

    /// Posts a URL-encoded form with this `Authorization` header, and returns the body of the response.
    pub(crate) async fn post_form(
        &self,
        runtime: &ClientRuntime,
        authorization: &Secret,
        form: &str,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<Bytes, HttpError> {
        let head = Request::builder()
            .method("POST")
            .header(AUTHORIZATION, authorization.expose())
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let body = Bytes::copy_from_slice(form.as_bytes());
        self.send(runtime, head, &self.url.target, body, bytes_max, deadline).await.and_then(body_of_success)
    }

    async fn send(
        &self,
        runtime: &ClientRuntime,
        head: hyper::http::request::Builder,
        target: &str,
        body: Bytes,
        bytes_max: usize,
        deadline: Instant,
    ) -> Result<Response<Bytes>, HttpError> {
        let proxy = self.proxy.as_ref().filter(|proxy| proxy.applies_to(&self.url.address.host));
        let proxy = proxy.map(|proxy| &proxy.address);
        // Without a tunnel, a proxy needs the whole URL.
        let origin = proxy.filter(|_| self.tls.is_none()).map(|_| self.url.origin()).unwrap_or_default();
        let head = head.uri(origin + target).header(HOST, &self.url.authority);
        let head = head.header(ACCEPT, "application/json").header(CONNECTION, "close");
        let request = head.body(Full::new(body)).map_err(|error| HttpError::Config(error.to_string()))?;
        let exchanged =
            async { exchange(self.connect(runtime, proxy, deadline).await?, request, bytes_max).await };
        let result = tokio::select! {
            biased;
            body = exchanged => body,
            () = runtime.sleep_until(deadline) => Err(HttpError::TimedOut),
        };
        match (result, proxy) {
            (Err(error @ (HttpError::Failed(_) | HttpError::TimedOut)), Some(proxy)) => {
                Err(HttpError::Failed(format!("through the proxy {proxy}: {error}")))
            }
            (result, _) => result,
        }
    }

    async fn connect(
        &self,
        runtime: &ClientRuntime,
        proxy: Option<&Endpoint>,
        deadline: Instant,
    ) -> Result<MaybeTls<Socket>, HttpError> {
        let unresolved = || HttpError::Failed("cannot resolve the host name".to_owned());
        let Endpoint { host, port } = proxy.unwrap_or(&self.url.address);
        let addresses = runtime.resolve(host, *port).await.map_err(|_| unresolved())?;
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
        let mut stream = connected?;
        let Some(tls) = &self.tls else { return Ok(MaybeTls::Plain(stream)) };
        if proxy.is_some() {
            proxy::open_tunnel(&mut stream, &self.url.address).await?;
        }
        runtime.start_tls(tls, &self.url.address.host, stream).await.map_err(|error| {
            match error.is_disconnect() {
                true => HttpError::Failed(error.to_string()),
                false => HttpError::Tls(error.to_string()),
            }
        })
    }
}

/// Shows the URL without its query, which may contain a secret.
impl fmt::Display for HttpEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.url.origin(), self.url.path())
    }
}

impl fmt::Debug for HttpEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

fn body_of_success(response: Response<Bytes>) -> Result<Bytes, HttpError> {
    let (status, body) = (response.status().as_u16(), response.into_body());
    if status == 200 {
        return Ok(body);
    }
    let text = String::from_utf8_lossy(&body[..body.len().min(QUOTED_BYTES_MAX)]);
    Err(HttpError::Status { status, text: escape(text.trim()).into_owned() })
}

/// A TLS alert can follow the handshake: in TLS 1.3, that is how a server rejects the client's certificate.
async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<Response<Bytes>, HttpError> {
    let mut io = HyperIo { stream, tls_error: None };
    let result = exchange_with_hyper(&mut io, request, bytes_max).await;
    let Err(HttpError::Failed(_)) = result else { return result };
    // A write may have failed before hyper has read the alert.
    let mut scratch = [0; 1];
    let _ = io.poll_stream(&mut Context::from_waker(Waker::noop()), &mut ReadBuf::new(&mut scratch));
    io.tls_error.map_or(result, |why| Err(HttpError::Tls(why)))
}

/// hyper's errors print only their kind, and have the cause as their source.
fn failed(error: &dyn Error) -> HttpError {
    let causes = std::iter::successors(Some(error), |cause| (*cause).source());
    HttpError::Failed(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
}

async fn exchange_with_hyper(
    io: &mut HyperIo<impl AsyncRead + AsyncWrite + Send + Unpin>,
    request: Request<Full<Bytes>>,
    bytes_max: usize,
) -> Result<Response<Bytes>, HttpError> {
    let handshake = hyper::client::conn::http1::Builder::new().max_buf_size(HEAD_BYTES_MAX).handshake(io);
    let (mut sender, connection) = handshake.await.map_err(|error| failed(&error))?;
    let receiving = async {
        let (head, body) = sender.send_request(request).await.map_err(|error| failed(&error))?.into_parts();
        match (head.status.as_u16(), Limited::new(body, bytes_max).collect().await) {
            (_, Ok(body)) => Ok(Response::from_parts(head, body.to_bytes())),
            (200..300, Err(error)) if error.is::<LengthLimitError>() => Err(HttpError::TooLong(bytes_max)),
            (200..300, Err(error)) => Err(failed(&*error)),
            (_, Err(_)) => Ok(Response::from_parts(head, Bytes::new())),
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
struct HyperIo<S> {
    stream: S,
    /// The TLS error that has failed a read. hyper does not always pass it on.
    tls_error: Option<String>,
}

impl<S: AsyncRead + Unpin> HyperIo<S> {
    fn poll_stream(&mut self, cx: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.stream).poll_read(cx, to));
        if let Some(error) = result.as_ref().err().and_then(HandshakeError::of) {
            self.tls_error.get_or_insert_with(|| error.to_string());
        }
        Poll::Ready(result)
    }
}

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
        ready!(self.poll_stream(cx, &mut read))?;
        to.put_slice(read.filled());
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> hyper::rt::Write for HyperIo<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[path = "http_test.rs"]
mod tests;
