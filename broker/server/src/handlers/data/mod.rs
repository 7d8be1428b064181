//! Handlers of the APIs that write and read partitions.

pub(crate) mod delete_records;
pub(crate) mod describe_producers;
pub(crate) mod fetch;
pub(crate) mod init_producer_id;
pub(crate) mod late_markers;
pub(crate) mod leader_hints;
pub(crate) mod list_offsets;
pub(crate) mod offset_for_leader_epoch;
pub(crate) mod offset_queries;
pub(crate) mod produce;
pub(crate) mod write_txn_markers;
