//! Memory pools, counters, timers and other parts that depend on no other folder of this crate.

pub(crate) mod activations;
pub(crate) mod capabilities;
pub(crate) mod client_pools;
pub(crate) mod deadline_timer;
pub(crate) mod decompression;
pub(crate) mod fd_budget;
pub(crate) mod fd_permits;
pub(crate) mod file_records;
pub(crate) mod frame_pool;
pub(crate) mod idle_fetch_wait;
pub(crate) mod incidents;
pub(crate) mod known_history;
mod login_failures;
pub(crate) mod node_client;
pub(crate) mod node_security;
pub(crate) mod principal;
pub(crate) mod replay_budget;
pub(crate) mod request_memory;
pub(crate) mod state_diff;
#[cfg(test)]
#[path = "image_fixture_test.rs"]
pub(crate) mod test_image;
pub(crate) mod topic_requests;
pub(crate) mod topic_stats;

#[cfg(test)]
#[path = "cluster_fixture_test.rs"]
pub(crate) mod test_cluster;
