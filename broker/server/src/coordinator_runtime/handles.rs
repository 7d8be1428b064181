//! What a coordinator needs from its node, kept until the first request starts it.

use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use shard::handle::Shards;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::Notify;

/// A coordinator's access to local logs, other brokers and the metadata.
pub struct CoordinatorHandles {
    pub shards: Shards,
    pub security: NodeSecurity,
    pub image: Arc<Snapshot<ClusterImage>>,
    /// Notified for each new `image`.
    pub image_changed: Arc<Notify>,
}
