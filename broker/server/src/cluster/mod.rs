//! The broker's part in the cluster: registration and heartbeats, applying committed metadata, and requests
//! to the active controller.

mod added_replicas;
pub(crate) mod auto_join;
pub(crate) mod broker_lifecycle;
pub(crate) mod catch_up;
pub(crate) mod controller_channel;
pub(crate) mod controller_registration;
pub(crate) mod disk_fencing;
pub(crate) mod forwarding;
pub(crate) mod ignored_configs;
pub(crate) mod lifecycle_error;
pub(crate) mod local_replicas;
pub(crate) mod log_dirs;
pub(crate) mod lost_replicas;
pub(crate) mod metadata_publisher;
pub(crate) mod producer_id_manager;
pub(crate) mod remote_offsets;
