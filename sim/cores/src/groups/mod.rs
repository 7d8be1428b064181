//! The machines of the group coordinator. Each has its own clients, and all share a [`broker::Broker`].

pub(crate) mod arbitrary;
mod broker;
pub(crate) mod classic;
mod classic_consumer;
mod cluster;
pub(crate) mod consumer;
mod epochs;
mod events;
mod heartbeats;
mod membership;
mod offsets;
pub(crate) mod rebalance_timeouts;
mod rebalances;
mod requests;
pub(crate) mod share;
pub(crate) mod standalone;
pub(crate) mod streams;
