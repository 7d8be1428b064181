//! Accepts connections on the listeners of one type (broker or controller).
//!
//! `admission` applies the connection limits. A listener never stops accepting at a limit, because a probe
//! would wait behind the clients in the kernel's queue. It passes such connections to `over_limit`, and
//! admits those that wait in the order of their first requests.

use super::admission::{Admission, ListenerGroup, Verdict};
use super::connection::{self, Accepted, Port};
use super::http::HttpServer;
use super::login::LoginClient;
use super::login::pending::PendingLogins;
use super::over_limit::{self, Otherwise, Waiting};
use crate::context::Context;
use model::config::SocketBuffers;
use model::time::Duration;
use runtime::{Listener, Runtime, Stream, Task};
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Permits;
use tokio::sync::{Semaphore, SetOnce, mpsc};
use tracing::debug;

/// How long accepting pauses when the system is out of descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// Interval between checks of whether the limits admit a waiting connection.
const ADMIT_INTERVAL: Duration = Duration::from_millis(10);

/// One permit for each descriptor that the connections of one listener type may use.
#[derive(Clone)]
pub struct ConnectionPermits {
    pub(super) free: Arc<Semaphore>,
    pub(super) max: u32,
}

impl ConnectionPermits {
    /// Permits for `max` connections.
    pub fn new(max: u32) -> ConnectionPermits {
        let max = max.min(Semaphore::MAX_PERMITS as u32);
        ConnectionPermits { free: Arc::new(Semaphore::new(max as usize)), max }
    }
}

/// The accept tasks of one listener type, and the permits of their connections.
pub struct Acceptors<R: Runtime> {
    accepting: Vec<R::Task<()>>,
    permits: ConnectionPermits,
}

impl<R: Runtime> Acceptors<R> {
    /// Starts accepting on `listeners`, which are of one type. Each may have `over_limit_max` connections
    /// beyond the limits. Setting `force_close` closes all connections immediately.
    pub fn open(
        rt: &R,
        listeners: Vec<(R::Listener, Port)>,
        permits: ConnectionPermits,
        over_limit_max: usize,
        context: &Arc<Context>,
        http: &Arc<HttpServer>,
        force_close: &Arc<SetOnce<()>>,
    ) -> Acceptors<R> {
        let group = ListenerGroup { connections: Permits::default(), listeners: listeners.len() };
        let open = |(listener, port)| {
            let (context, http, force_close) = (context.clone(), http.clone(), force_close.clone());
            let (queue, waiting) = mpsc::channel(over_limit_max);
            let acceptor = Acceptor {
                admission: Admission::new(rt.clone(), port, context.clone(), permits.clone(), group.clone()),
                buffers: context.settings.socket_buffers(),
                shared: Shared { rt: rt.clone(), port, context, http, force_close },
                over_limit: PendingLogins::default(),
                over_limit_max,
                queue,
            };
            rt.spawn("accept", acceptor.run(listener, waiting))
        };
        Acceptors { accepting: listeners.into_iter().map(open).collect(), permits }
    }

    /// Stops accepting connections.
    pub fn close(&self) {
        self.accepting.iter().for_each(Task::abort);
    }

    /// Waits until all connections have ended. Call `close` first.
    pub async fn wait_until_drained(&self) {
        let _ = self.permits.free.acquire_many(self.permits.max).await;
    }
}

/// What the connections of one listener share.
#[derive(Clone)]
pub(super) struct Shared<R> {
    pub(super) rt: R,
    pub(super) port: Port,
    pub(super) context: Arc<Context>,
    pub(super) http: Arc<HttpServer>,
    pub(super) force_close: Arc<SetOnce<()>>,
}

/// The task of one listener.
struct Acceptor<R: Runtime> {
    shared: Shared<R>,
    admission: Admission<R>,
    buffers: SocketBuffers,
    /// The places of the connections that are not admitted.
    over_limit: PendingLogins,
    over_limit_max: usize,
    queue: mpsc::Sender<Waiting>,
}

impl<R: Runtime> Acceptor<R> {
    /// Accepts connections until the task is aborted.
    async fn run(mut self, mut listener: R::Listener, mut queue: mpsc::Receiver<Waiting>) {
        let rt = self.shared.rt.clone();
        loop {
            let accepted = tokio::select! { biased;
                Some(first) = queue.recv() => {
                    self.admit_waiting(first, &mut listener).await;
                    continue;
                }
                accepted = listener.accept() => accepted,
            };
            let Some((stream, peer)) = self.check(accepted).await else { continue };
            match self.admission.decide(peer.ip().to_canonical()).await {
                Some(Verdict::Admitted(slot, pending)) => {
                    let secured = self.shared.port.secured_listener(&self.shared.context).zip(pending);
                    let login = secured.map(|(listener, pending)| {
                        Box::new((LoginClient::new(listener, peer, &pending), pending))
                    });
                    let serving =
                        connection::run(self.shared.clone(), Accepted::New(stream), peer, slot, login);
                    rt.spawn_detached("connection", rt.inline(serving));
                }
                Some(Verdict::OverAddressLimit(at)) => {
                    self.set_aside(stream, peer, Otherwise::Close(at)).await
                }
                Some(Verdict::Rejected) => {}
                None => self.set_aside(stream, peer, Otherwise::Wait(self.queue.clone())).await,
            }
        }
    }

    /// Waits until the limits give a verdict on `first`, or it is closed. New connections queue behind it.
    async fn admit_waiting(&mut self, first: Waiting, listener: &mut R::Listener) {
        let rt = self.shared.rt.clone();
        while !first.verdict.is_closed() {
            if let Some(verdict) = self.admission.decide(first.ip).await {
                // If the connection has just been closed, this frees its slot.
                return drop(first.verdict.send(verdict));
            }
            let accepted = tokio::select! { biased;
                accepted = listener.accept() => accepted,
                () = rt.sleep_until(rt.now() + ADMIT_INTERVAL) => continue,
            };
            if let Some((stream, peer)) = self.check(accepted).await {
                self.set_aside(stream, peer, Otherwise::Wait(self.queue.clone())).await;
            }
        }
    }

    /// Sets the buffer sizes of a new connection, or pauses after an error.
    async fn check(
        &self,
        accepted: std::io::Result<(R::Stream, SocketAddr)>,
    ) -> Option<(R::Stream, SocketAddr)> {
        if let Err(error) = &accepted {
            debug!(%error, "failed to accept a connection");
            self.shared.rt.sleep_until(self.shared.rt.now() + ACCEPT_BACKOFF).await;
        }
        let (stream, peer) = accepted.ok()?;
        if let Err(error) = stream.set_buffer_sizes(self.buffers.send, self.buffers.receive) {
            debug!(%peer, %error, "cannot set the sizes of a socket's buffers");
        }
        Some((stream, peer))
    }

    /// Gives a connection that is not admitted one of the extra places.
    async fn set_aside(&mut self, stream: R::Stream, peer: SocketAddr, otherwise: Otherwise) {
        let rt = &self.shared.rt;
        // `PendingLogins` has a place for every second slot.
        let Some(place) = self.over_limit.wait_for_place(rt, peer.ip(), 2 * self.over_limit_max).await else {
            return debug!(%peer, "closing connection: too many from its address are over the limit");
        };
        rt.spawn_detached(
            "over-limit",
            over_limit::serve(self.shared.clone(), stream, peer, place, otherwise),
        );
        // The connection that lost its place frees its descriptor before the next one is accepted.
        runtime::yield_now().await;
    }
}
