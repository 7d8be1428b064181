//! The static settings of transactions.

use super::static_configs::StaticConfigs;

/// Settings that c6f19e4 ignored, whatever their value. A node that started with an invalid value must still
/// start, so it warns and uses the default.
pub(super) const DEFAULT_IF_INVALID: [&str; 10] = [
    "add.partitions.to.txn.retry.backoff.max.ms",
    "add.partitions.to.txn.retry.backoff.ms",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms",
    "transaction.max.timeout.ms",
    "transaction.partition.verification.enable",
    "transaction.remove.expired.transaction.cleanup.interval.ms",
    "transaction.state.log.load.buffer.size",
    "transaction.state.log.num.partitions",
    "transaction.state.log.segment.bytes",
    "transactional.id.expiration.ms",
];

/// Settings for the transaction coordinator and its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionSettings {
    /// `transaction.max.timeout.ms`: the largest `transaction.timeout.ms` that a producer may have.
    pub timeout_ms_max: i32,
    /// `transactional.id.expiration.ms`: time without a change after which a transactional id is removed.
    pub id_expiration_ms: u64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`: interval between checks for expired ids.
    pub expiration_check_ms: u64,
    /// `add.partitions.to.txn.retry.backoff.ms`: backoff before a partition leader asks the coordinator
    /// again.
    pub add_partitions_backoff_ms: u64,
    /// `add.partitions.to.txn.retry.backoff.max.ms`: time for which a partition leader asks again while the
    /// previous transaction completes.
    pub add_partitions_retry_ms: u64,
    /// `tidemark.transaction.metadata.max.bytes`: memory for transactional ids and their partitions.
    pub metadata_bytes_max: u64,
    /// `transaction.state.log.num.partitions`.
    pub topic_partitions: u32,
    /// `transaction.state.log.replication.factor`. If unset, the factor is 3 or the number of brokers,
    /// whichever is smaller.
    pub topic_replication_factor: Option<u16>,
    /// `transaction.state.log.min.isr`. If unset, it is 2 with at least three replicas, and otherwise 1.
    pub topic_min_isr: Option<u32>,
    /// `transaction.state.log.segment.bytes`.
    pub topic_segment_bytes: u32,
}

impl TransactionSettings {
    pub(super) fn read(given: &StaticConfigs<'_>) -> TransactionSettings {
        let optional = |name| given.optional(name).map(|value| value.number());
        TransactionSettings {
            timeout_ms_max: given.number("transaction.max.timeout.ms") as i32,
            id_expiration_ms: given.number("transactional.id.expiration.ms") as u64,
            expiration_check_ms: given.number("transaction.remove.expired.transaction.cleanup.interval.ms")
                as u64,
            add_partitions_backoff_ms: given.number("add.partitions.to.txn.retry.backoff.ms") as u64,
            add_partitions_retry_ms: given.number("add.partitions.to.txn.retry.backoff.max.ms") as u64,
            metadata_bytes_max: given.number("tidemark.transaction.metadata.max.bytes") as u64,
            topic_partitions: given.number("transaction.state.log.num.partitions") as u32,
            topic_replication_factor: optional("transaction.state.log.replication.factor").map(|n| n as u16),
            topic_min_isr: optional("transaction.state.log.min.isr").map(|n| n as u32),
            topic_segment_bytes: given.number("transaction.state.log.segment.bytes") as u32,
        }
    }
}

#[cfg(test)]
#[path = "transactions_test.rs"]
mod tests;
