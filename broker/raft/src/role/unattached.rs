//! The unattached role, in which every replica starts, whatever its role was before. A former leader must not
//! resume its old epoch: unsynced records may have been lost, and their offsets would be assigned again in
//! the same epoch (KAFKA-10527).

use crate::request_tracker::RequestTracker;
use crate::voters::ReplicaKey;
use model::Instant;

#[derive(Clone, Debug)]
pub(crate) struct Unattached {
    /// This replica's vote in this epoch.
    pub(crate) voted: Option<ReplicaKey>,
    /// When the replica starts an election. `None` for an observer, and before the start.
    pub(crate) deadline: Option<Instant>,
    /// The fetches that are sent to the voters to discover the leader.
    pub(crate) discovery: RequestTracker,
}
