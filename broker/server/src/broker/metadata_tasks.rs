//! Starts the tasks that replicate the metadata log and publish its images.

use super::storage_tasks::StorageTasks;
use crate::cluster::local_replicas::LocalReplicas;
use crate::cluster::metadata_publisher::MetadataPublisher;
use crate::diagnostics::Diagnostics;
use crate::kraft::{Handle, QuorumMembers, RecoveredQuorum, committed_image};
use crate::storage::log_dir::LogDir;
use controller::ClusterImage;
use log::MetaProperties;
use model::config::{BrokerSettings, RequestSettings};
use runtime::Runtime;
use std::sync::Arc;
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
}

/// One notification of new images for each type of coordinator, and one for the fetcher manager.
pub(super) struct ImageSubscribers {
    pub groups: Arc<Notify>,
    pub transactions: Arc<Notify>,
    pub registry: Arc<Notify>,
    pub shares: Arc<Notify>,
    pub fetchers: Arc<Notify>,
}

impl MetadataTasks {
    /// Starts the tasks. They record their events in the returned diagnostics.
    pub fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        meta: &MetaProperties,
        quorum: RecoveredQuorum<R>,
        storage: &StorageTasks<R::Disk>,
    ) -> (MetadataTasks, Diagnostics) {
        let shards = &storage.shards;
        let LogDir { checkpoints, failure: dir_failure, set_aside, .. } = &*storage.dir;
        let members = quorum.replicas.clone();
        let local_replicas = LocalReplicas::new(rt, settings, shards, storage.dir.clone());
        let diagnostics = Diagnostics::new(rt.clone(), &local_replicas.traffic);
        let (committed, images) = committed_image::channel(
            ClusterImage::new(meta.cluster.clone()),
            diagnostics.timeline.clone(),
            set_aside.accepted_losses.clone(),
        );
        let mut publisher = MetadataPublisher::new(settings.node_id, local_replicas, images);
        let (image, request_settings) = (publisher.published(), publisher.request_settings());
        let image_changed = ImageSubscribers {
            groups: publisher.image_changed(),
            transactions: publisher.image_changed(),
            registry: publisher.image_changed(),
            shares: publisher.image_changed(),
            fetchers: publisher.image_changed(),
        };
        let (handle, controller_tasks) = quorum.start(rt, settings, committed, checkpoints, dir_failure);
        rt.spawn_detached("metadata-publisher", publisher.run());
        controller_tasks.start(rt, settings);
        (MetadataTasks { handle, members, image, request_settings, image_changed }, diagnostics)
    }
}
