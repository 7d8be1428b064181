//! One running node, and the order of its shutdown. [`startup`] has the order of its start.

mod bound_listeners;
mod metadata_tasks;
mod replication_tasks;
mod request_tasks;
mod startup;
mod storage_tasks;

use crate::cluster::broker_lifecycle::Leave;
use crate::context::Context;
use crate::network::acceptor::Acceptors;
use crate::network::http::HttpServer;
use crate::shard::messages::Message;
use crate::shard::produce::handover::{DRAIN_MAX, PlannedChange};
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::journal::Journal;
use model::time::Duration;
use model::{BrokerEpoch, PartitionKey};
use runtime::internal::Event;
use runtime::{OfflineReason, Runtime};
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, SetOnce, mpsc, oneshot};
use tracing::warn;

/// Maximum wait, after a log directory failure, for the replicas to be marked as possibly incomplete.
const MARK_UNCLEAN_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum wait at shutdown for connections to send their pending responses.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum wait for the controller to approve a controlled shutdown, which moves this broker's leaderships.
const CONTROLLED_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// A running node: a broker, a controller, or both.
pub struct Broker<R: Runtime> {
    rt: R,
    addr: SocketAddr,
    /// Broker epoch of this incarnation; -1 on a controller-only node.
    epoch: Arc<Snapshot<BrokerEpoch>>,
    /// Sender of the controlled shutdown request. Set only on a broker whose cluster has other nodes.
    leaving: Option<mpsc::Sender<Leave>>,
    context: Arc<Context>,
    acceptors: Vec<Acceptors<R>>,
    http: Arc<HttpServer>,
    /// Set to close all connections at once.
    force_close: Arc<SetOnce<()>>,
    /// Stops the transaction coordinators.
    stop_transactions: Arc<Notify>,
    checkpoints: Checkpoints,
    journal: Journal,
    dir_failure: LogDirFailure,
}

/// How a broker stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stopped {
    /// Clean shutdown: everything is fsynced, and the next start needs no recovery.
    Clean,
    /// The broker shut down but could not write the clean-shutdown files. No data is lost; the next start
    /// runs recovery.
    Unclean,
    /// The log directory failed. The next start runs recovery.
    Fenced(OfflineReason),
}

impl<R: Runtime> Broker<R> {
    /// The address of the first listener.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Waits until a log directory failure stops the broker.
    pub async fn stopped(&self) -> Stopped {
        let why = self.dir_failure.wait().await;
        self.wait_marked_unclean().await;
        Stopped::Fenced(why)
    }

    /// Waits until the next start will treat the replicas as possibly incomplete, since a failed fsync may
    /// have lost data. The wait has a timeout because the disk may hang.
    async fn wait_marked_unclean(&self) {
        tokio::select! { biased;
            () = self.checkpoints.marked_unclean() => {}
            () = self.rt.sleep_until(self.rt.now() + MARK_UNCLEAN_TIMEOUT) => {}
        }
    }

    /// Shuts down cleanly: stops accepting requests, responds to those that took effect, then fsyncs and
    /// closes all logs.
    pub async fn stop(self) -> Stopped {
        self.controlled_shutdown().await;
        self.acceptors.iter().for_each(Acceptors::close);
        self.http.stop().await;
        self.context.close();
        let (acceptors, metadata) = (&self.acceptors, &self.context.metadata);
        let drained = async {
            metadata.report_listeners_closed().await;
            for acceptor in acceptors {
                acceptor.wait_until_drained().await;
            }
        };
        tokio::select! { biased;
            () = drained => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_TIMEOUT) => {
                warn!("closing the remaining connections: they did not drain in time");
                let _ = self.force_close.set(());
                // Each connection ends at its next poll. After that no requests can arrive.
                for acceptor in acceptors {
                    acceptor.wait_until_drained().await;
                }
            }
        }
        // The next coordinator writes the markers that are still missing.
        self.stop_transactions.notify_one();
        self.context.shares.stop();
        let mut closed = self.context.metadata.stop().await;
        tokio::select! { biased;
            () = self.context.metadata.stop_applying() => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_TIMEOUT) => {}
        }
        for shard in 0..self.context.shards.count() {
            let (done, stopped) = oneshot::channel();
            if self.context.shards.send(shard, Message::Stop(done)).await {
                // An error means that the shard has ended, which happens only after a log directory failure.
                closed &= stopped.await.unwrap_or(false);
            }
        }
        let closed = closed && self.journal.close().await && self.checkpoints.close(*self.epoch.load()).await;
        if self.dir_failure.has_failed() {
            self.wait_marked_unclean().await;
            return Stopped::Fenced(self.dir_failure.wait().await);
        }
        if !closed {
            return Stopped::Unclean;
        }
        self.rt.report(Event::Stopped { broker: self.context.settings.node_id });
        Stopped::Clean
    }

    /// Waits briefly for the followers of the partitions that a controller can give another leader.
    async fn hand_over(&self) {
        let Context { metadata, settings, shards, .. } = &*self.context;
        if metadata.write_target().is_none() {
            return;
        }
        let deadline = self.rt.now() + DRAIN_MAX;
        // This covers the leaderships that the image below does not have yet.
        for shard in 0..shards.count() {
            tokio::select! { biased;
                _ = shards.send(shard, Message::BeginShutdown) => {}
                () = self.rt.sleep_until(deadline) => {}
            }
        }
        let (image, me) = (metadata.committed_image(), settings.node_id);
        let has_successor = |key: &PartitionKey| {
            image.partition(*key).is_some_and(|it| it.leader == Some(me) && it.isr.len() > 1)
        };
        let led = image.partitions_in_sync_on(me).filter(has_successor);
        let changes = led.map(|partition| PlannedChange { partition, proposal: None }).collect();
        shards.drain(changes, self.rt.sleep_until(deadline)).await;
    }

    /// Requests a controlled shutdown, which moves this broker's leaderships to other replicas.
    async fn controlled_shutdown(&self) {
        let Some(leaving) = &self.leaving else { return };
        self.hand_over().await;
        let (leave, left) = oneshot::channel();
        let left = async { leaving.send(leave).await.is_ok() && left.await.is_ok() };
        tokio::select! { biased;
            _ = left => {}
            () = self.rt.sleep_until(self.rt.now() + CONTROLLED_SHUTDOWN_TIMEOUT) => {
                warn!("controlled shutdown timed out; stopping anyway");
            }
        }
    }
}
