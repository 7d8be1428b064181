//! The APIs of share groups (KIP-932). Clients get UNSUPPORTED_VERSION while `share.version` is 0.

pub(crate) mod acknowledge;
mod batch_size;
pub(crate) mod change_offsets;
pub(crate) mod describe;
pub(crate) mod describe_offsets;
pub(crate) mod fetch;
pub(crate) mod heartbeat;
mod local_handlers;
pub(crate) mod routing;
mod session;
pub(crate) mod state;
