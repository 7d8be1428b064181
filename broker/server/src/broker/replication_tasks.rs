//! Starts the tasks that only a node with the broker role has. Most of them send its broker epoch.

use super::directories::Incarnation;
use super::metadata_tasks::MetadataTasks;
use super::startup::Startup;
use super::storage_tasks::ShardOutputs;
use crate::cluster::broker_lifecycle::{Identity, Lifecycle, LifecycleHandles};
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::log_dirs::{assignments, health};
use crate::cluster::producer_id_manager::{self, ProducerIdReceiver};
use crate::context::Context;
use crate::network::listeners;
use crate::replication::fetcher::Cluster;
use crate::replication::{alter_partition, fetcher, removed_replicas, replica_repair, segment_repair};
use controller::ClusterImage;
use model::BrokerEpoch;
use model::config::{BrokerSettings, CleanerSettings};
use model::time::Duration;
use runtime::Runtime;
use shard::log_cleaner::{self, AllInSyncAt};
use shard::scrub;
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
            dirs: storage.dirs.clone(),
            image_changed: metadata.image_changed.lifecycle.clone(),
        };
        Lifecycle::new(rt.clone(), settings, identity, &metadata.members, handles)
    }

    /// Starts the allocation of producer IDs, the detection of pauses, and the tasks of each log directory.
    pub(super) fn start_replication_tasks(
        &self,
        context: &Arc<Context>,
        epoch: Arc<Snapshot<BrokerEpoch>>,
        from_shards: Vec<ShardOutputs>,
        id_requests: ProducerIdReceiver,
    ) {
        let Startup { rt, settings, storage, metadata, .. } = self;
        producer_id_manager::start(
            rt,
            settings.node_id,
            epoch.clone(),
            self.channel("producer-ids"),
            id_requests,
        );
        self.start_pause_detection(context.clone());
        if storage.disks.len() > 1 {
            assignments::start(rt, metadata.unreported.clone(), epoch.clone(), self.channel("assignments"));
        }
        from_shards.into_iter().for_each(|outputs| self.start_dir_tasks(context, epoch.clone(), outputs));
    }

    fn channel(&self, purpose: &str) -> ControllerChannel {
        let (me, MetadataTasks { handle, members, .. }) = (self.settings.node_id, &self.metadata);
        ControllerChannel::new(self.rt.clone(), me, handle.clone(), members, format!("broker-{me}-{purpose}"))
    }

    /// Starts AlterPartition, the cleaner, the scrub, the repairs, the comparison of removed replicas and the
    /// fetchers. Each directory has its own, so that a hung one stops no other.
    fn start_dir_tasks(
        &self,
        context: &Arc<Context>,
        epoch: Arc<Snapshot<BrokerEpoch>>,
        outputs: ShardOutputs,
    ) {
        let Startup { rt, settings, security, storage, metadata } = self;
        let ShardOutputs { index, assignments, proposals, corruption: (corruption, reports) } = outputs;
        let (dir, shards) =
            (storage.disks[index].as_ref().expect("it has shards"), storage.shards.of_dir(index));
        let (for_isr, handle) = (self.channel("alterations"), metadata.handle.clone());
        alter_partition::start(
            rt,
            settings.node_id,
            epoch.clone(),
            for_isr,
            handle,
            shards.clone(),
            proposals,
        );
        let (image, for_cleaner) = (metadata.image.clone(), context.clone());
        let all_in_sync_at: AllInSyncAt =
            Box::new(move |key| Box::pin(for_cleaner.clone().all_in_sync_at(key)));
        log_cleaner::start(
            rt,
            cleaner_settings(settings, image.clone()),
            shards.clone(),
            corruption.clone(),
            all_in_sync_at,
        );
        scrub::start(rt, dir, settings, shards.clone(), corruption.clone());
        if storage.dirs.are_several() {
            health::watch(rt, settings, storage.dirs.clone(), (index, dir.clone()), image.clone());
        }

        let cluster = Cluster {
            settings: Arc::new(settings.clone()),
            security: security.clone(),
            epoch,
            image,
            request_settings: metadata.request_settings.clone(),
            space: dir.space.clone(),
            journal: dir.journal.clone(),
            directory: storage.dirs.data[index].id(),
            remote: storage.remote.clone(),
        };
        removed_replicas::start(rt, cluster.clone(), dir);
        segment_repair::start(rt, cluster.clone(), shards.clone(), self.channel("repair"), corruption);
        let (failure, space, for_repair) = (dir.failure.clone(), dir.space.clone(), self.channel("damage"));
        replica_repair::start(rt, cluster.clone(), shards.clone(), failure, space, for_repair, reports);
        let (suspect_leaders, quotas) = (context.suspect_leaders.clone(), context.quotas.clone());
        let changed = metadata.image_changed.fetchers[index].clone();
        fetcher::start(rt, cluster, shards, suspect_leaders, quotas, assignments, changed);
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
}

fn cleaner_settings(
    settings: &BrokerSettings,
    image: Arc<Snapshot<ClusterImage>>,
) -> log_cleaner::CurrentSettings {
    let (me, given) = (settings.node_id, settings.given.clone());
    Arc::new(move || {
        let image = image.load();
        let layers = image.layers_below(me, &given);
        (CleanerSettings::resolve(&layers), CleanerSettings::threads(&layers))
    })
}
