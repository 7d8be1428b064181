//! The resigned role: the leader stepped down because an append failed, a majority stopped fetching, or the
//! process is shutting down. It notifies the other voters, so that they need not wait for a timeout.

use crate::request_tracker::RequestTracker;
use model::{BrokerId, Instant};

#[derive(Clone, Debug)]
pub(crate) struct Resigned {
    /// The preferred candidates for the next election, best first.
    pub(crate) successors: Vec<BrokerId>,
    pub(crate) end_epoch_requests: RequestTracker,
    /// When the replica becomes unattached. `None` during shutdown.
    pub(crate) deadline: Option<Instant>,
}
