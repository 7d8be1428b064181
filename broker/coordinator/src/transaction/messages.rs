//! The inputs and outputs of the transaction coordinator.

use crate::{Token, When};
use model::time::Duration;
use model::{Instant, ProducerId, RetentionClock, Timestamp};
use records::transaction::{TransactionPartitions, TransactionRecord, TransactionState};
use std::collections::BTreeSet;

/// The broker settings that apply to transactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `transaction.max.timeout.ms`.
    pub timeout_ms_max: i32,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub expiration_check_interval: Duration,
    /// `tidemark.transaction.metadata.max.bytes`, for all coordinators of the broker together.
    pub metadata_bytes_max: usize,
    /// The initial state of the clock that id expiration uses.
    pub retention_clock: RetentionClock,
}

/// The circumstances of one step.
#[derive(Clone, Copy, Debug)]
pub struct Environment {
    /// The monotonic clock.
    pub now: Instant,
    /// The wall clock.
    pub wall: Timestamp,
    /// The cluster's `transaction.version`.
    pub transaction_version: i16,
    /// The [`metadata_bytes`](super::Transactions::metadata_bytes) of the broker's other coordinators.
    pub other_metadata_bytes: usize,
}

/// A producer id and one of its epochs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Producer {
    /// The producer id.
    pub id: ProducerId,
    /// The epoch.
    pub epoch: i16,
}

/// The protocol that a client follows, which the version of its request shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The client adds partitions itself, and keeps its epoch from one transaction to the next.
    Classic,
    /// Partition leaders add partitions, and each EndTxn bumps the epoch (`transaction.version` 2).
    EpochBump,
}

/// A request about one transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The transactional id.
    pub transactional_id: String,
    /// What the sender asks for.
    pub operation: Operation,
    /// An unused producer id. The caller supplies it after [`TransactionError::NeedsProducerId`].
    pub new_producer_id: Option<ProducerId>,
}

/// The operations on a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// InitProducerId: aborts any open transaction, and fences all earlier epochs.
    Init {
        /// The producer's `transaction.timeout.ms`.
        timeout_ms: i32,
        /// The id and epoch of a producer that continues after an error (KIP-360).
        current: Option<Producer>,
    },
    /// AddPartitionsToTxn or AddOffsetsToTxn: starts or extends the transaction.
    Add {
        /// The sender.
        producer: Producer,
        /// The partitions to add.
        partitions: TransactionPartitions,
        /// The producer's protocol.
        protocol: Protocol,
    },
    /// AddPartitionsToTxn with `verify_only`: finds the partitions that are not in the transaction.
    Verify {
        /// The producer that writes to the partitions.
        producer: Producer,
        /// The partitions to check.
        partitions: TransactionPartitions,
    },
    /// EndTxn.
    End {
        /// The sender.
        producer: Producer,
        /// Whether to commit or abort.
        commit: bool,
        /// The producer's protocol.
        protocol: Protocol,
    },
}

/// The result of a successful operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Success {
    /// For `Init` and `End`: the id and epoch with which the producer continues.
    Producer(Producer),
    /// For `Add`.
    Added,
    /// For `Verify`: the requested partitions that are not in the transaction.
    Missing(TransactionPartitions),
}

/// The reason why an operation changed nothing, or has not finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionError {
    /// The transactional id is empty or too long.
    InvalidId,
    /// The timeout is not positive, or exceeds `transaction.max.timeout.ms`.
    InvalidTimeout,
    /// The transactional id is unknown, or has another producer id.
    ProducerIdMismatch,
    /// The producer's epoch is not the current one.
    Fenced,
    /// The state does not allow the operation.
    InvalidState,
    /// The previous transaction is still completing. The sender should retry.
    Concurrent,
    /// The transaction would exceed [`PARTITIONS_MAX`](super::PARTITIONS_MAX).
    TooManyPartitions,
    /// The broker's coordinators have reached [`Settings::metadata_bytes_max`].
    MetadataLimitReached,
    /// The caller must repeat the request with [`Request::new_producer_id`].
    NeedsProducerId,
}

/// The response to one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The request's token.
    pub token: Token,
    /// The time at which the caller may send the response.
    pub when: When,
    /// The result.
    pub result: Result<Success, TransactionError>,
}

/// The output of one step.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Effects {
    /// The records to append, in order.
    pub records: Vec<TransactionRecord>,
    /// The responses, also to earlier requests.
    pub responses: Vec<Response>,
    /// The ids whose transactions this step aborted because of their timeout.
    pub timed_out: Vec<String>,
}

/// The markers of a decided transaction. The caller writes one to each partition, and then calls
/// [`markers_written`](super::Transactions::markers_written).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Markers {
    /// The transactional id.
    pub transactional_id: String,
    /// The producer id and epoch of the markers.
    pub producer: Producer,
    /// Whether the transaction is committed or aborted.
    pub commit: bool,
    /// The `transaction.version` by which leaders check the epoch.
    pub transaction_version: i16,
    /// The partitions.
    pub partitions: TransactionPartitions,
}

/// The filters of ListTransactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListFilter {
    /// The states to list. `None` selects all.
    pub states: Option<BTreeSet<TransactionState>>,
    /// The producer ids to list. An empty set selects all.
    pub producer_ids: BTreeSet<ProducerId>,
    /// Selects the ids whose last transaction started more than this many milliseconds ago.
    pub duration_ms: Option<i64>,
}

/// One result of ListTransactions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// The transactional id.
    pub transactional_id: String,
    /// Its producer id.
    pub producer_id: ProducerId,
    /// Its state.
    pub state: TransactionState,
}

/// Figures for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The number of transactional ids.
    pub ids: usize,
    /// The number of open transactions.
    pub ongoing: usize,
    /// The number of decided transactions whose markers are being written.
    pub completing: usize,
    /// The age of the oldest transaction of those two kinds, in milliseconds.
    pub oldest_ms: i64,
}
