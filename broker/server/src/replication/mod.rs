//! Replica fetchers, AlterPartition requests, the repair of corrupt replicas, and the check of removed ones.

pub(crate) mod alter_partition;
mod corrupt_leaders;
pub(crate) mod fetcher;
mod peer_reads;
mod read_back;
pub(crate) mod removed_replicas;
pub(crate) mod replica_repair;
pub(crate) mod segment_repair;
pub(crate) mod suspect_leaders;
