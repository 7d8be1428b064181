//! What a coordinator needs from its node, kept until the first request starts it.

use crate::shard::handle::Shards;
use crate::support::node_security::NodeSecurity;
use controller::ClusterImage;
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
