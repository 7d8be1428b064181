//! Memory pools, budgets and other parts that depend on no other folder of this crate.

pub(crate) mod client_pools;
pub(crate) mod decompression;
pub(crate) mod fd_budget;
pub(crate) mod frame_pool;
pub(crate) mod incidents;
pub(crate) mod principal;
pub(crate) mod re2;
pub(crate) mod request_memory;
#[cfg(test)]
#[path = "image_fixture_test.rs"]
pub(crate) mod test_image;

#[cfg(test)]
#[path = "cluster_fixture_test.rs"]
pub(crate) mod test_cluster;
