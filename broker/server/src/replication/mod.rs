//! Replica fetchers, AlterPartition requests, the repair of corrupt replicas, and the check of removed ones.

pub(crate) mod alter_partition;
pub(crate) mod fetcher;
pub(crate) mod removed_replicas;
pub(crate) mod replica_repair;
pub(crate) mod suspect_leaders;
