//! ISR changes, leader elections, reassignment and unclean recovery.

pub(crate) mod alter_partition;
pub(crate) mod assign_directories;
pub(crate) mod elect_leaders;
pub(crate) mod election;
pub(crate) mod lost_replicas;
pub(crate) mod partition_change;
pub(crate) mod reassign_partitions;
pub(crate) mod reassignment;
pub(crate) mod silent_followers;
pub(crate) mod unclean_recovery;
