//! Starts the tasks that replicate the metadata log and publish its images.

use super::directories::Incarnation;
use super::storage_tasks::StorageTasks;
use crate::cluster::log_dirs::assignments::Unreported;
use crate::cluster::log_dirs::mover::{Movers, MoversStop};
use crate::cluster::log_dirs::{DirsHandles, ReplicaDirs};
use crate::cluster::metadata_publisher::MetadataPublisher;
use crate::diagnostics::Diagnostics;
use controller::ClusterImage;
use kraft::{Handle, QuorumMembers, RecoveredQuorum, committed_image};
use model::config::{BrokerSettings, RequestSettings};
use runtime::Runtime;
use shard::topic_stats::TopicStatsRegistry;
use std::sync::Arc;
use storage::log_dirs::DirHandles;
use sync::Snapshot;
use tokio::sync::Notify;

/// The handles through which other tasks read and change the cluster's metadata.
pub(super) struct MetadataTasks {
    pub handle: Handle,
    pub members: QuorumMembers,
    /// The latest image that this node has applied to its replicas.
    pub image: Arc<Snapshot<ClusterImage>>,
    pub request_settings: Arc<Snapshot<RequestSettings>>,
    pub image_changed: ImageSubscribers,
    pub unreported: Arc<Unreported>,
}

/// One notification of new images for each type of coordinator, for the lifecycle, and for the fetcher
/// manager of each log directory.
pub(super) struct ImageSubscribers {
    pub groups: Arc<Notify>,
    pub transactions: Arc<Notify>,
    pub registry: Arc<Notify>,
    pub shares: Arc<Notify>,
    pub lifecycle: Arc<Notify>,
    pub fetchers: Vec<Arc<Notify>>,
}

impl MetadataTasks {
    /// Starts the tasks. They record their events in the returned diagnostics.
    pub fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        Incarnation { meta, previous, .. }: &Incarnation,
        quorum: RecoveredQuorum<R>,
        storage: &StorageTasks<R::Disk>,
    ) -> (MetadataTasks, Diagnostics, MoversStop) {
        let DirHandles { checkpoints, failure: dir_failure, set_aside, .. } = &storage.dirs.metadata;
        let members = quorum.replicas.clone();
        let unreported =
            Arc::new(Unreported::new(settings.node_id, storage.dirs.clone(), meta.cluster.clone()));
        let (traffic, (movers, movers_stop)) = (TopicStatsRegistry::default(), Movers::new());
        let diagnostics = Diagnostics::new(rt.clone(), &traffic);
        let handles = DirsHandles {
            dirs: storage.dirs.clone(),
            disks: storage.disks.clone(),
            shards: storage.shards.clone(),
            have_changed: previous.have_dirs_changed(),
            unreported: unreported.clone(),
            movers,
            traffic,
        };
        let (committed, images) = committed_image::channel(
            ClusterImage::new(meta.cluster.clone()),
            diagnostics.timeline.clone(),
            set_aside.accepted_losses.clone(),
        );
        let mut publisher = MetadataPublisher::new(
            settings.node_id,
            ReplicaDirs::new(rt, settings, handles),
            images,
            diagnostics.timeline.clone(),
        );
        let (image, request_settings) = (publisher.published(), publisher.request_settings());
        let image_changed = ImageSubscribers {
            groups: publisher.image_changed(),
            transactions: publisher.image_changed(),
            registry: publisher.image_changed(),
            shares: publisher.image_changed(),
            lifecycle: publisher.image_changed(),
            fetchers: storage.disks.iter().map(|_| publisher.image_changed()).collect(),
        };
        let (handle, controller_tasks) = quorum.start(rt, settings, committed, checkpoints, dir_failure);
        rt.spawn_detached("metadata-publisher", publisher.run());
        controller_tasks.start(rt, settings);
        (
            MetadataTasks { handle, members, image, request_settings, image_changed, unreported },
            diagnostics,
            movers_stop,
        )
    }
}
