//! A share-partition on its partition's leader (KIP-932): the records in flight, and their locks.
//!
//! | state | event | next state |
//! |---|---|---|
//! | available | a fetch | acquired, with a higher delivery count |
//! | acquired | accept | acknowledged |
//! | acquired | reject, gap | archived |
//! | acquired | renew | acquired, with a new lock |
//! | acquired | release, lock timeout, end of the session | available; archived at the delivery limit |
//! | archiving | its dead letter is written | archived |
//!
//! In a group with a dead-letter topic (KIP-1191), a rejection and the delivery limit lead to archiving.
//!
//! The start offset passes the acknowledged and archived records at the front. Changes take effect in memory
//! at once and are never rolled back. The caller writes them to the share coordinator, and responds to an
//! acknowledgement only after that. As in Kafka, an acquisition is not stored, so locks end with the
//! leadership.

mod dead_letters;
mod in_flight;
mod messages;
mod partition;
mod throttle;

pub use dead_letters::{DeadLetter, DeadLetterCause};
pub use messages::{
    AcknowledgeError, AcknowledgeType, Acknowledgement, Acquired, Demand, InFlightSummary, Limits, LogBatch,
};
pub use partition::{IN_FLIGHT_MAX, SharePartition};
