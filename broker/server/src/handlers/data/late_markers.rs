//! Recognizes markers of the classic protocol that may have been sent in an earlier leader epoch.
//!
//! After a leader change, a coordinator sends its marker to the new leader and completes the transaction. TCP
//! may deliver the first copy much later, when its receiver leads the partition again. That copy would end
//! the producer's current transaction, which has the same producer epoch.
//!
//! WriteTxnMarkers has no leader epoch. But a Tidemark coordinator has one request in flight on a connection,
//! so it has sent each request after the previous one arrived. The leader therefore rejects a marker if the
//! leader epoch has changed since then. A coordinator that still needs the marker sends it again.

use crate::transactions::batch_sender::BatchEntry;
use controller::ClusterImage;
use model::{LeaderEpoch, PartitionIndex};
use protocol::messages::write_txn_markers::WritableTxnMarker;
use std::sync::Arc;

/// The `transaction.version` from which the producer epoch identifies a late marker.
const EPOCH_BUMP_VERSION: i8 = 2;

/// The state that a connection keeps between its WriteTxnMarkers requests.
#[derive(Default)]
pub(in crate::handlers) struct MarkerState {
    /// The image at the last request with a classic marker.
    image: Option<Arc<ClusterImage>>,
}

/// The check for the markers of one request.
pub(super) struct LateMarkerCheck {
    previous: Option<Arc<ClusterImage>>,
    current: Arc<ClusterImage>,
}

impl MarkerState {
    /// Records a request. Returns `None` unless it has a classic marker from a Tidemark coordinator. Another
    /// sender may pipeline its requests, or retry on a new connection.
    pub(super) fn begin_request(
        &mut self,
        client_id: Option<&str>,
        markers: &[WritableTxnMarker],
        current: Arc<ClusterImage>,
    ) -> Option<LateMarkerCheck> {
        let is_coordinator =
            client_id.is_some_and(|id| id.ends_with(<WritableTxnMarker as BatchEntry>::NAME));
        (is_coordinator && markers.iter().any(is_classic))
            .then(|| LateMarkerCheck { previous: self.image.replace(current.clone()), current })
    }
}

impl LateMarkerCheck {
    /// Whether the coordinator may have sent the marker before the partition's current leader epoch.
    pub(super) fn may_be_late(&self, marker: &WritableTxnMarker, topic: &str, index: PartitionIndex) -> bool {
        let epoch = |image: &ClusterImage| Some(image.topic_named(topic)?.partition(index)?.leader_epoch);
        let previous = self.previous.as_deref().and_then(epoch).unwrap_or(LeaderEpoch(0));
        is_classic(marker) && epoch(&self.current).is_some_and(|current| current != previous)
    }
}

fn is_classic(marker: &WritableTxnMarker) -> bool {
    marker.transaction_version < EPOCH_BUMP_VERSION
}

#[cfg(test)]
#[path = "late_markers_test.rs"]
mod tests;
