//! A test fixture: the service on a mock node, with tokio's clock and tasks.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use crate::login::Login;
use crate::monitoring::Readiness;
use crate::node::{BoxFuture, Challenges, Client, Duplex, Identity, Node, Reader, Writer};
use crate::origin::AllowedHosts;
use crate::registry_service::{RegistryService, SubjectSchema};
use crate::routes::RouteSet;
use crate::service::{Config, Service};
use crate::socket::{Socket, SocketWriter};
use axum::body::Body;
use axum::extract::Request;
use axum::http::HeaderMap;
use axum::response::Response;
use http_body_util::BodyExt;
use model::security::KafkaPrincipal;
use model::time::{Duration, Instant};
use schema::Schema;
use std::io;
use std::net::Ipv4Addr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use sync::{Counter, Locked};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::sync::Semaphore;

/// The fixture's limit on a request body.
pub(crate) const BODY_BYTES_MAX: usize = 1 << 20;

/// Receives the broker's end of each connection that a session opens, with the broker's ID.
type Brokers = Box<dyn Fn(&Identity, i32, DuplexStream) + Send + Sync>;

/// Node 1 of a cluster in which broker N advertises port 9090 + N of any host.
pub(crate) struct MockNode {
    pub registry: Arc<dyn RegistryService>,
    pub brokers: Brokers,
    /// Closing it begins the shutdown.
    pub running: Arc<Semaphore>,
    pub is_open: bool,
    started: tokio::time::Instant,
    draws: Counter,
}

impl Default for MockNode {
    /// A node whose registry has no schema and whose brokers close each connection.
    fn default() -> MockNode {
        MockNode {
            registry: Arc::new(UnusedRegistry),
            brokers: Box::new(|_, _, _| {}),
            running: Arc::new(Semaphore::new(0)),
            is_open: true,
            started: tokio::time::Instant::now(),
            draws: Counter::default(),
        }
    }
}

impl MockNode {
    pub fn with_registry(self, registry: Arc<dyn RegistryService>) -> MockNode {
        MockNode { registry, ..self }
    }

    pub fn with_brokers(self, serve: impl Fn(&Identity, i32, DuplexStream) + Send + Sync + 'static) -> Self {
        MockNode { brokers: Box::new(serve), ..self }
    }
}

impl Node for MockNode {
    fn kafka_connect(&self) -> BoxFuture<'_, Option<Result<client::connect::Connect, String>>> {
        Box::pin(async { None })
    }

    fn has_active_controller(&self) -> bool {
        true
    }

    fn id(&self) -> i32 {
        1
    }

    fn cluster_id(&self) -> String {
        "test-cluster".to_owned()
    }

    fn now(&self) -> Instant {
        Instant::default() + self.started.elapsed()
    }

    fn wall_ms(&self) -> i64 {
        1_700_000_000_000 + self.started.elapsed().as_millis() as i64
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        Box::pin(tokio::time::sleep_until(self.started + (deadline - Instant::default())))
    }

    fn spawn(&self, _: &'static str, future: BoxFuture<'static, ()>) {
        tokio::spawn(future);
    }

    fn draw(&self) -> u64 {
        self.draws.add(1);
        self.draws.get().wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }

    fn stopping(&self) -> BoxFuture<'static, ()> {
        let running = self.running.clone();
        Box::pin(async move { drop(running.acquire().await) })
    }

    fn readiness(&self) -> Readiness {
        Readiness { is_broker: true, has_controller: true, is_open: self.is_open, is_active: true }
    }

    fn storage_health(&self) -> crate::StorageHealth {
        crate::StorageHealth::default()
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        Box::pin(async move { work() })
    }

    fn catching_up(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(std::future::ready(None))
    }

    fn observe_response(&self, _: Duration) {}

    fn broker_at(&self, _: &str, _: &str, port: u16) -> Option<i32> {
        port.checked_sub(9090).map(i32::from)
    }

    fn connect(&self, identity: &Identity, broker: i32) -> BoxFuture<'static, io::Result<Duplex>> {
        let (client, server) = tokio::io::duplex(64 << 10);
        (self.brokers)(identity, broker, server);
        Box::pin(std::future::ready(Ok(duplex(client))))
    }

    fn registry(&self) -> &dyn RegistryService {
        &*self.registry
    }

    fn inspection(&self) -> &dyn crate::inspection::Inspection {
        unreachable!("no route of this crate inspects the cluster")
    }
}

pub(crate) fn duplex(stream: DuplexStream) -> Duplex {
    let (reader, writer) = tokio::io::split(stream);
    Duplex { reader: Box::new(reader), writer: Box::new(writer) }
}

struct FailsOnce {
    reader: Reader,
    bytes_left: Option<usize>,
    error: io::ErrorKind,
}

impl AsyncRead for FailsOnce {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        if self.bytes_left.take_if(|left| *left == 0).is_some() {
            return Poll::Ready(Err(self.error.into()));
        }
        let result = Pin::new(&mut self.reader).poll_read(cx, buffer);
        self.bytes_left = self.bytes_left.map(|left| left.saturating_sub(buffer.filled().len()));
        result
    }
}

struct Resettable {
    writer: Writer,
    resets: Arc<Locked<bool>>,
}

impl SocketWriter for Resettable {
    fn set_reset_on_close(&mut self, resets: bool) -> io::Result<()> {
        self.resets.with(|it| *it = resets);
        Ok(())
    }
}

impl AsyncWrite for Resettable {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        assert!(!self.resets.with(|resets| *resets), "FIN must not precede a reset");
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}

/// A registry in which no subject has a version. A test that needs more supplies its own.
struct UnusedRegistry;

impl RegistryService for UnusedRegistry {
    fn request<'a>(
        &'a self,
        _: &'a Identity,
        _: ::registry::Request,
    ) -> BoxFuture<'a, Result<::registry::Response, ::registry::Error>> {
        panic!("the test has no registry")
    }

    fn schema_by_key<'a>(
        &'a self,
        _: &'a Identity,
        _: schema::wire::SchemaKey,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Schema, ::registry::Error>> {
        panic!("the test has no registry")
    }

    fn latest_schema<'a>(
        &'a self,
        _: &'a Identity,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, ::registry::Error>> {
        Box::pin(std::future::ready(Ok(None)))
    }
}

/// A complete response.
#[derive(Debug)]
pub(crate) struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
}

impl Reply {
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("not JSON: {self:?}"))
    }
}

/// The service with all routes. Create it inside a `#[tokio::test]`.
pub(crate) struct Fixture {
    pub node: Arc<MockNode>,
    pub service: Arc<Service>,
    /// The user of the next requests.
    pub user: &'static str,
    /// The login of the next requests and connections.
    pub login: Login,
}

impl Fixture {
    pub fn new(node: MockNode) -> Fixture {
        Fixture::with_config(node, config())
    }

    pub fn with_config(node: MockNode, config: Config) -> Fixture {
        let node = Arc::new(node);
        Fixture {
            service: Arc::new(Service::new(node.clone(), config)),
            node,
            user: "alice",
            login: Login::default(),
        }
    }

    /// The service with only these routes.
    pub fn with_routes(routes: RouteSet) -> Fixture {
        let fixture = Fixture::new(MockNode::default());
        assert!(fixture.service.routes.set(routes.finish()).is_ok());
        fixture
    }

    /// Opens a connection on which `Authorization: USER` logs in.
    pub fn connect(&self) -> DuplexStream {
        self.connect_resettable().0
    }

    /// Like [`Fixture::connect`], but one read fails with `error` after the node has read `bytes`.
    pub fn connect_failing(&self, bytes: usize, error: io::ErrorKind) -> DuplexStream {
        let (client, server) = tokio::io::duplex(64 << 10);
        let Duplex { reader, writer } = duplex(server);
        let reader = Box::new(FailsOnce { reader, bytes_left: Some(bytes), error });
        let (service, mock) = (self.service.clone(), Arc::new(MockClient(self.login.clone())));
        let writer = Box::new(Resettable { writer, resets: Arc::new(Locked::new(false)) });
        tokio::spawn(async move { service.serve(Socket { reader, writer }, Vec::new(), mock).await });
        client
    }

    /// Like [`Fixture::connect`], and also returns whether the node's socket is set to send a reset.
    pub fn connect_resettable(&self) -> (DuplexStream, Arc<Locked<bool>>) {
        let ((client, server), resets) = (tokio::io::duplex(64 << 10), Arc::new(Locked::new(false)));
        let Duplex { reader, writer } = duplex(server);
        let socket = Socket { reader, writer: Box::new(Resettable { writer, resets: resets.clone() }) };
        let (service, mock) = (self.service.clone(), Arc::new(MockClient(self.login.clone())));
        tokio::spawn(async move { service.serve(socket, Vec::new(), mock).await });
        (client, resets)
    }

    /// Gives the next requests and connections a login that ends after this many seconds.
    pub fn log_in_for(&mut self, seconds: u64) {
        let (node, end) = (self.node.clone(), self.node.now() + Duration::from_secs(seconds));
        self.login = Login::new(move || node.now() < end);
    }

    /// Sends a request to its route, and reads the whole response.
    pub async fn request(&self, method: &str, target: &str, headers: &[(&str, &str)], body: &str) -> Reply {
        let (parts, body) = self.respond(method, target, headers, body).await.into_parts();
        let body = body.collect().await.expect("the body is complete").to_bytes();
        let text = String::from_utf8_lossy(&body).into_owned();
        Reply { status: parts.status.as_u16(), headers: parts.headers, text }
    }

    /// Like [`Fixture::request`], but leaves the response's body unread.
    pub async fn respond(
        &self,
        method: &str,
        target: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let mut request = Request::builder().method(method).uri(target);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Body::from(body.to_owned())).unwrap();
        self.service.route(identity(self.user), self.login.clone(), false, request).await
    }
}

pub(crate) fn config() -> Config {
    Config {
        serves_api: true,
        hosts: AllowedHosts::new([], []),
        body_bytes_max: BODY_BYTES_MAX,
        memory_bytes: 4 * BODY_BYTES_MAX,
        idle_max: Duration::from_secs(600),
    }
}

pub(crate) fn identity(user: &str) -> Arc<Identity> {
    let (address, listener) = (Ipv4Addr::LOCALHOST.into(), "PLAINTEXT".into());
    Arc::new(Identity { principal: KafkaPrincipal::user(user), address, listener })
}

/// Takes the `Authorization` header as the user's name. Only `admin` may read the metrics.
struct MockClient(Login);

impl Client for MockClient {
    fn uses_tls(&self) -> bool {
        false
    }

    fn is_on_broker_listener(&self) -> bool {
        true
    }

    fn log_in<'a>(
        &'a self,
        header: Option<&'a [u8]>,
    ) -> BoxFuture<'a, Result<(Arc<Identity>, Login), Challenges>> {
        let login = header.map(|name| (identity(&String::from_utf8_lossy(name)), self.0.clone()));
        Box::pin(std::future::ready(login.ok_or(vec!["Basic"])))
    }

    fn metrics<'a>(&'a self, identity: &'a Identity) -> BoxFuture<'a, Option<String>> {
        Box::pin(async move {
            runtime::yield_now().await;
            (identity.principal.name() == "admin").then(|| "up 1\n".to_owned())
        })
    }
}
