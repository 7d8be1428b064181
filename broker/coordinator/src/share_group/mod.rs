//! Share groups in the group coordinator (KIP-932): members, their assignments, and the partitions for which
//! the share coordinator has state.
//!
//! Members may share a partition, so an assignment takes effect at once and nothing is revoked. A partition
//! is assigned only after its state is initialized. The group coordinator does not call the share coordinator
//! itself: a response carries [`StateWork`], which the caller performs and reports with
//! [`ShareRequest::Done`].

mod assignor;
pub(crate) mod durable;
mod group;
mod heartbeat;
mod messages;
mod persistence;
mod requests;
mod state_partitions;

pub(crate) use group::ShareGroup;
pub use messages::{
    Assignment, ShareDescription, ShareHeartbeat, ShareMemberDescription, ShareMembership, ShareRequest,
    ShareResponse, StateWork,
};
pub(crate) use persistence::replay;
pub(crate) use requests::handle;

#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
