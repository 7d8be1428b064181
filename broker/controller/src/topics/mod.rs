//! Creation and deletion of topics, replica placement and the mutation quota.

pub(crate) mod assignment;
pub(crate) mod create_partitions;
pub(crate) mod create_topics;
pub(crate) mod default_factor;
pub(crate) mod default_min_isr;
pub(crate) mod delete_topics;
pub(crate) mod mutation_quota;
pub(crate) mod placement;
pub mod protection;
pub(crate) mod topic_name;
