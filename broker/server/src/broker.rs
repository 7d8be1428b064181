//! One running node, and the order of its shutdown. [`startup`] has the order of its start.

mod bound_listeners;
mod directories;
mod metadata_tasks;
mod replication_tasks;
mod request_tasks;
mod startup;
mod storage_tasks;

pub use startup::Host;

use crate::cluster::broker_lifecycle::Leave;
use crate::cluster::log_dirs::mover::MoversStop;
use crate::context::Context;
use crate::network::acceptor::Acceptors;
use crate::network::http::HttpServer;
use model::time::Duration;
use model::{BrokerEpoch, PartitionKey};
use replica::DRAIN_MAX;
use runtime::{Event, OfflineReason, Runtime};
use shard::messages::Message;
use shard::messages::produce::PlannedChange;
use std::net::SocketAddr;
use std::sync::Arc;
use storage::log_dirs::DirHandles;
use sync::Snapshot;
use tokio::sync::{Notify, SetOnce, mpsc, oneshot};
use tracing::{info, warn};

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
    movers: MoversStop,
}

/// How a broker stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stopped {
    /// Clean shutdown: everything is fsynced, and the next start needs no recovery.
    Clean,
    /// The broker shut down but could not write the clean-shutdown files. No data is lost; the next start
    /// runs recovery.
    Unclean,
    /// The metadata directory or every log directory failed. The next start runs recovery.
    Fenced(OfflineReason),
}

impl<R: Runtime> Broker<R> {
    /// The address of the first listener.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Waits until a log directory failure stops the broker.
    pub async fn stopped(&self) -> Stopped {
        let why = self.context.dirs.metadata.failure.wait().await;
        self.wait_marked_unclean().await;
        Stopped::Fenced(why)
    }

    /// Waits until the next start will treat the replicas as possibly incomplete, since a failed fsync may
    /// have lost data. The wait has a timeout because the disk may hang.
    async fn wait_marked_unclean(&self) {
        let dirs = &self.context.dirs;
        let marked = async {
            let opened = dirs.data.iter().filter_map(|dir| dir.opened.as_ref()).chain([&dirs.metadata]);
            for dir in opened.filter(|dir| dir.failure.has_failed()) {
                dir.checkpoints.marked_unclean().await;
            }
        };
        tokio::select! { biased;
            () = marked => {}
            () = self.rt.sleep_until(self.rt.now() + MARK_UNCLEAN_TIMEOUT) => {}
        }
    }

    /// Shuts down cleanly: stops accepting requests, responds to those that took effect, then fsyncs and
    /// closes all logs.
    pub async fn stop(mut self) -> Stopped {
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
        let dirs = self.context.dirs.clone();
        if dirs.data.len() > 1 {
            // A copy that is left is discarded at the next start.
            within_drain_timeout(&self.rt, self.movers.stop()).await;
        }
        let is_metadata_closed = self.context.metadata.stop().await;
        let has_stopped = within_drain_timeout(&self.rt, self.context.metadata.stop_applying()).await;
        // A switch between two directories may still be running.
        let closed = self.close_dirs(is_metadata_closed, has_stopped || dirs.data.len() == 1).await;

        if dirs.metadata.failure.has_failed() {
            self.wait_marked_unclean().await;
            return Stopped::Fenced(dirs.metadata.failure.wait().await);
        }
        if !closed {
            return Stopped::Unclean;
        }
        self.rt.report(Event::Stopped { broker: self.context.settings.node_id });
        Stopped::Clean
    }

    /// Closes the logs of every directory, and writes the clean-shutdown files. Returns whether all have one.
    async fn close_dirs(&self, is_metadata_closed: bool, may_be_clean: bool) -> bool {
        let (dirs, mut are_all_clean) = (&self.context.dirs, true);
        let own =
            dirs.data.iter().position(|dir| dir.opened.as_ref().is_some_and(|it| it.failure.ends_process()));
        for (index, data) in dirs.data.iter().enumerate() {
            let Some(dir) = &data.opened else { continue };
            let is_own = own == Some(index);
            if !is_own && (dir.failure.has_failed() || dir.stall.is_stalled(self.rt.now())) {
                warn!(dir = data.path, "not closing a log directory that has failed or does not respond");
                are_all_clean = false;
                continue;
            }
            if dirs.data.len() > 1 {
                info!(dir = data.path, "closing a log directory");
            }
            let (shards, mut closed) = (self.context.shards.of_dir(index), may_be_clean);
            for shard in 0..shards.count() {
                let (done, stopped) = oneshot::channel();
                // An error means that the shard has ended, which happens only after a log directory failure.
                shards.send(shard, Message::Stop(done)).await;
                closed &= stopped.await.unwrap_or(false);
            }
            are_all_clean &= closed && (is_metadata_closed || !is_own) && self.mark_clean(dir).await;
        }
        are_all_clean & (own.is_some() || (is_metadata_closed && self.mark_clean(&dirs.metadata).await))
    }

    async fn mark_clean(&self, dir: &DirHandles) -> bool {
        dir.journal.close().await && dir.checkpoints.close(*self.epoch.load()).await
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

/// Returns whether `work` has completed within [`DRAIN_TIMEOUT`].
async fn within_drain_timeout<R: Runtime>(rt: &R, work: impl Future<Output = ()>) -> bool {
    tokio::select! { biased;
        () = work => true,
        () = rt.sleep_until(rt.now() + DRAIN_TIMEOUT) => false,
    }
}
