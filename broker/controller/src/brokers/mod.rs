//! Broker registration, heartbeats, sessions and log directories.

pub(crate) mod directories;
pub(crate) mod heartbeat;
pub(crate) mod registration;
pub(crate) mod restart_order;
pub(crate) mod sessions;
