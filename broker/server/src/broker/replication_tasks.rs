//! Starts the tasks that only a node with the broker role has. Most of them send its broker epoch.

use super::startup::Startup;
use super::storage_tasks::{Incarnation, ShardOutputs};
use crate::cluster::broker_lifecycle::{Identity, Lifecycle, LifecycleHandles};
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::producer_id_manager::{self, ProducerIdReceiver};
use crate::context::Context;
use crate::network::listeners;
use crate::replication::fetcher::Cluster;
use crate::replication::{alter_partition, fetcher, removed_replicas, replica_repair, segment_repair};
use crate::shard::cleanup::log_cleaner;
use crate::shard::scrub;
use model::BrokerEpoch;
use model::time::Duration;
use runtime::Runtime;
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Snapshot;

/// Interval at which the only controller checks whether its quorum has become dynamic.
const QUORUM_CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl<R: Runtime> Startup<R> {
    /// The lifecycle of a broker whose client listeners have the `bound` addresses.
    pub(super) fn lifecycle(&self, incarnation: Incarnation, bound: &[SocketAddr]) -> Lifecycle<R> {
        let Startup { rt, settings, storage, metadata, .. } = self;
        let identity = Identity {
            meta: incarnation.meta,
            incarnation: incarnation.id,
            endpoints: listeners::advertised_endpoints(settings, bound),
            previous: incarnation.previous,
        };
        let handles = LifecycleHandles {
            metadata: metadata.handle.clone(),
            published: metadata.image.clone(),
            dir_failure: storage.dir.failure.clone(),
            space: storage.dir.space.clone(),
            stall: storage.dir.stall.state(),
            checkpoints: storage.dir.checkpoints.clone(),
        };
        Lifecycle::new(rt.clone(), settings, identity, &metadata.members, handles)
    }

    /// Starts AlterPartition, the allocation of producer IDs, the cleaner, the detection of pauses, replica
    /// repair, the comparison of removed replicas and the fetchers.
    pub(super) fn start_replication_tasks(
        &self,
        context: &Arc<Context>,
        epoch: Arc<Snapshot<BrokerEpoch>>,
        from_shards: ShardOutputs,
        id_requests: ProducerIdReceiver,
    ) {
        let Startup { rt, settings, security, storage, metadata } = self;
        let (me, shards) = (settings.node_id, &storage.shards);
        let [for_isr, for_ids, for_repair, for_handovers] =
            ["alterations", "producer-ids", "damage", "repair"].map(|purpose| {
                let client_id = format!("broker-{me}-{purpose}");
                ControllerChannel::new(rt.clone(), me, metadata.handle.clone(), &metadata.members, client_id)
            });
        let (handle, proposals) = (metadata.handle.clone(), from_shards.proposals);
        alter_partition::start(rt, me, epoch.clone(), for_isr, handle, shards.clone(), proposals);
        producer_id_manager::start(rt, me, epoch.clone(), for_ids, id_requests);
        self.start_log_cleaner(context.clone());
        scrub::start(
            rt,
            storage.dir.disk.clone(),
            &self.settings,
            shards.clone(),
            self.storage.corruption.clone(),
        );
        self.start_pause_detection(context.clone());

        let cluster = Cluster {
            settings: Arc::new(settings.clone()),
            security: security.clone(),
            epoch,
            image: metadata.image.clone(),
            request_settings: metadata.request_settings.clone(),
            space: storage.dir.space.clone(),
        };
        let failure = storage.dir.failure.clone();
        removed_replicas::start(rt, cluster.clone(), &storage.dir);
        segment_repair::start(rt, cluster.clone(), shards.clone(), for_handovers, storage.corruption.clone());
        replica_repair::start(
            rt,
            cluster.clone(),
            shards.clone(),
            failure,
            storage.dir.space.clone(),
            for_repair,
            from_shards.corruption,
        );
        let (suspect_leaders, quotas) = (context.suspect_leaders.clone(), context.quotas.clone());
        let (assignments, changed) = (from_shards.assignments, metadata.image_changed.fetchers.clone());
        fetcher::start(rt, cluster, shards.clone(), suspect_leaders, quotas, assignments, changed);
    }

    fn start_pause_detection(&self, context: Arc<Context>) {
        let (rt, pauses) = (self.rt.clone(), self.storage.pauses.clone());
        self.rt.spawn_detached("pauses", async move {
            // No other node can fence the only controller.
            while !context.may_have_other_controllers() {
                tokio::select! { biased;
                    () = context.closing() => return,
                    () = context.sleep_until(context.now() + QUORUM_CHECK_INTERVAL) => {}
                }
            }
            pauses.watch(&rt, |since| context.is_current(since), context.closing()).await;
        });
    }

    fn start_log_cleaner(&self, context: Arc<Context>) {
        log_cleaner::start(
            &self.rt,
            &self.settings,
            self.metadata.image.clone(),
            self.storage.shards.clone(),
            self.storage.corruption.clone(),
            Box::new(move |key| Box::pin(context.clone().all_in_sync_at(key))),
        );
    }
}
