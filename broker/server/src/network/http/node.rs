//! This node as the `http` crate sees it.

use super::registry::HttpRegistry;
use super::sessions::Sessions;
use crate::cluster::catch_up::CatchUp;
use crate::context::Context;
use crate::inspection::Inspector;
use client::ToClientRuntime;
use client::connect::Connect;
use http::inspection::Inspection;
use http::{BoxFuture, Duplex, Identity, Readiness, RegistryService, StorageHealth};
use kraft::node_security::NodeSecurity;
use model::time::Duration;
use model::{BrokerId, Instant};
use runtime::{CompletedRequest, Event, Runtime};
use std::io;
use std::sync::Arc;
use sync::Locked;
use tokio::sync::Semaphore;

/// The API key that represents HTTP in events and metrics.
const NO_API: i16 = -1;

pub(super) struct HttpNode<R: Runtime> {
    rt: R,
    context: Arc<Context>,
    sessions: Arc<Sessions<R>>,
    registry: HttpRegistry,
    inspector: Arc<Inspector<R>>,
    running: Arc<Semaphore>,
    catch_up: Locked<CatchUp>,
    /// The one permit for CPU-bound work.
    computing: Arc<Semaphore>,
}

impl<R: Runtime> HttpNode<R> {
    /// `running` is closed when the node begins to shut down.
    pub(super) fn new(
        rt: R,
        context: Arc<Context>,
        sessions: Sessions<R>,
        security: NodeSecurity,
        running: Arc<Semaphore>,
    ) -> Self {
        let inspector = Arc::new(Inspector::new(rt.clone(), context.clone(), security));
        let is_first = context.cluster_queries.set(Arc::<Inspector<R>>::downgrade(&inspector)).is_ok();
        assert!(is_first, "a node has one HTTP server");
        HttpNode {
            inspector,
            rt,
            registry: HttpRegistry(context.clone()),
            context,
            sessions: Arc::new(sessions),
            running,
            catch_up: Locked::new(CatchUp::default()),
            computing: Arc::new(Semaphore::new(1)),
        }
    }
}

impl<R: Runtime> http::Node for HttpNode<R> {
    fn id(&self) -> i32 {
        self.context.settings.node_id.0
    }

    fn cluster_id(&self) -> String {
        self.context.image().cluster_id().0.to_string()
    }

    fn has_active_controller(&self) -> bool {
        self.context.metadata.leadership().active().is_some()
    }

    fn kafka_connect(&self) -> BoxFuture<'_, Option<Result<Connect, String>>> {
        Box::pin(async {
            let setting = |name: &str| self.context.settings.given.get(name).map(|value| value.to_string());
            let url = setting("tidemark.connect.url").filter(|url| !url.trim().is_empty())?;
            // The `ssl.*` settings are the listeners', and their key is not for other servers.
            let outgoing = |name: &str| setting(name).filter(|_| name.starts_with("tidemark."));
            Some(Connect::new(self.rt.to_client_runtime(), &url, &outgoing).await)
        })
    }

    fn now(&self) -> Instant {
        self.rt.now()
    }

    fn wall_ms(&self) -> i64 {
        self.rt.wall_ms()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let rt = self.rt.clone();
        Box::pin(async move { rt.sleep_until(deadline).await })
    }

    fn spawn(&self, name: &'static str, future: BoxFuture<'static, ()>) {
        self.rt.spawn_detached(name, future);
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        let (rt, computing) = (self.rt.clone(), self.computing.clone());
        Box::pin(async move {
            // The work keeps the permit, because it continues if the request is abandoned.
            let permit = computing.acquire_owned().await;
            rt.compute(move || {
                work();
                drop(permit);
            })
            .await;
        })
    }

    fn draw(&self) -> u64 {
        self.rt.draw()
    }

    fn stopping(&self) -> BoxFuture<'static, ()> {
        let running = self.running.clone();
        Box::pin(async move { drop(running.acquire().await) })
    }

    fn readiness(&self) -> Readiness {
        let context = &self.context;
        Readiness {
            is_broker: context.settings.roles.broker,
            has_controller: context.metadata.leadership().active().is_some(),
            is_open: context.is_open(),
            is_active: context.image().broker(context.settings.node_id).is_some_and(|it| it.is_active()),
        }
    }

    fn storage_health(&self) -> StorageHealth {
        let context = &self.context;
        let unopened = context.unopened();
        StorageHealth {
            disk: Some(context.dirs.disk_state()),
            leaders_not_open: unopened.leaders,
            followers_not_open: unopened.followers,
        }
    }

    fn catching_up(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move {
            let (context, Readiness { is_broker, is_open, is_active, .. }) =
                (&self.context, self.readiness());
            // A broker is unfenced only after it has caught up with the metadata log.
            if !is_broker {
                let current_at =
                    context.metadata.read(|seen| seen.quorum.current_at(seen.now)).await.flatten();
                return current_at.is_none().then(|| "the metadata log is behind the quorum's".to_owned());
            }
            if !(is_open && is_active) {
                self.catch_up.with(CatchUp::reset);
                return Some("the broker is not active".to_owned());
            }
            let remaining = self.catch_up.with(|it| it.remaining(&context.image(), context.settings.node_id));
            (remaining > 0).then(|| format!("{remaining} of this broker's replicas have not joined the ISR"))
        })
    }

    fn observe_response(&self, elapsed: Duration) {
        let nanos = u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX);
        self.rt.report(Event::Answered(CompletedRequest { api: NO_API, version: 0, nanos }));
    }

    fn broker_at(&self, listener: &str, host: &str, port: u16) -> Option<i32> {
        let image = self.context.image();
        let at_endpoint = (image.brokers())
            .filter(|broker| broker.endpoint(listener).is_some_and(|at| at.host == host && at.port == port));
        // The registration of a removed broker may have the same endpoint as its replacement.
        at_endpoint.min_by_key(|broker| broker.fenced).map(|broker| broker.id.0)
    }

    fn connect(&self, identity: &Identity, broker: i32) -> BoxFuture<'static, io::Result<Duplex>> {
        Box::pin(self.sessions.clone().connect(identity.clone(), BrokerId(broker)))
    }

    fn registry(&self) -> &dyn RegistryService {
        &self.registry
    }

    fn inspection(&self) -> &dyn Inspection {
        &*self.inspector
    }
}
