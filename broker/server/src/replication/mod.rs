//! Replica fetchers, AlterPartition requests and the repair of corrupt replicas.

pub(crate) mod alter_partition;
pub(crate) mod fetcher;
pub(crate) mod replica_repair;
pub(crate) mod suspect_leaders;
