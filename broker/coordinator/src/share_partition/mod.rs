//! A share-partition on its partition's leader (KIP-932): the records in flight, and their locks.
//!
//! | state | event | next state |
//! |---|---|---|
//! | available | a fetch | acquired, with a higher delivery count |
//! | acquired | accept | acknowledged |
//! | acquired | reject, gap | archived |
//! | acquired | renew | acquired, with a new lock |
//! | acquired | release, lock timeout, end of the session | available; archived at the delivery limit |
//!
//! The start offset passes the acknowledged and archived records at the front. Changes take effect in memory
//! at once and are never rolled back. The caller writes them to the share coordinator, and responds to an
//! acknowledgement only after that. As in Kafka, an acquisition is not stored, so locks end with the
//! leadership.

mod in_flight;
mod messages;
mod partition;

pub use messages::{
    AcknowledgeError, AcknowledgeType, Acknowledgement, Acquired, Demand, InFlightSummary, Limits, LogBatch,
};
pub use partition::{IN_FLIGHT_MAX, SharePartition};
