//! The pools of memory whose release depends on a client, and the order in which connections get it.
//! `docs/reference/resource-limits.md` describes them for operators.
//!
//! A connection leases memory for a request that is still arriving, for requests that wait for their
//! responses, and for a response until the socket has taken it. `network::progress` reports a lease as
//! stalled when the client does not do its part, and a pool under pressure then has the connection closed.

use model::Instant;
use model::config::{BrokerSettings, Layers, Overrides};
use model::time::Duration;
use sync::{Pool, Ticket, Usage};

/// Bytes that a connection may hold without a lease: for an arriving request, for pending requests, for a
/// response and for a fetch session each.
pub const UNPOOLED_BYTES: usize = 64 * 1024;

/// The longest request that clients send with their default settings: 1 MiB of batches and the fields around
/// them.
pub const ORDINARY_BYTES_MAX: usize = (1 << 20) + UNPOOLED_BYTES;

/// How much later a waiter queues for each [`Class`] below the best. Better classes cannot overtake it for
/// longer.
const CLASS_DELAY: Duration = Duration::from_secs(3);

/// Bytes of records in a connection's first response while the pool is in heavy use.
const FIRST_WINDOW: usize = 1 << 20;

/// A response this long does not fit into socket buffers: the client has read it.
const PROOF_BYTES: usize = 512 * 1024;

/// All memory pools whose release depends on clients.
pub struct Pools {
    /// Arriving requests of up to [`ORDINARY_BYTES_MAX`].
    pub arriving: Pool,
    /// Longer ones, which would otherwise block the queue of ordinary requests.
    pub arriving_large: Pool,
    /// For all clients but followers.
    pub clients: FetchPools,
    /// For followers' fetches: slow consumers must not delay replication.
    pub followers: FetchPools,
}

/// The pools that a fetch uses.
pub struct FetchPools {
    /// Requests that have taken effect and wait for their responses, and responses that wait for earlier
    /// ones.
    pub pending: Pool,
    /// Responses until the socket has taken them, including batches that the tail cache has dropped
    /// meanwhile.
    pub responses: Pool,
    /// Fetch sessions.
    pub sessions: Pool,
}

impl Pools {
    /// Sized by the settings. `request_bytes` is `queued.max.request.bytes` or its default.
    pub fn new(settings: &BrokerSettings, request_bytes: usize) -> Pools {
        let none = Overrides::new();
        let layers = Layers::fixed(&settings.given, &none);
        let size = |name| layers.broker_value(name).expect("the config has a default").number() as usize;
        let fetch_pools = |pending, responses, sessions| FetchPools {
            // A long wait is normal here, so the connection that holds the most is closed first.
            pending: Pool::evicting_largest(pending, size("tidemark.pending.memory.bytes")),
            responses: Pool::new(responses, settings.response_memory_bytes as usize),
            sessions: Pool::new(sessions, size("tidemark.fetch.session.memory.bytes")),
        };
        Pools {
            arriving: Pool::new("arriving_requests", request_bytes),
            arriving_large: Pool::new("arriving_large_requests", request_bytes),
            clients: fetch_pools("pending_requests", "responses", "fetch_sessions"),
            followers: fetch_pools(
                "follower_pending_requests",
                "follower_responses",
                "follower_fetch_sessions",
            ),
        }
    }

    /// The pools for a follower's fetch, or for a consumer's.
    pub fn of_fetch(&self, is_follower: bool) -> &FetchPools {
        if is_follower { &self.followers } else { &self.clients }
    }

    /// The state of every pool.
    pub fn usage(&self) -> Vec<Usage> {
        let fetch =
            [&self.clients, &self.followers].map(|pools| [&pools.pending, &pools.responses, &pools.sessions]);
        let requests = [&self.arriving, &self.arriving_large];
        requests.into_iter().chain(fetch.into_iter().flatten()).map(Pool::usage).collect()
    }
}

/// What a connection has shown so far, in one direction. Better classes get memory first and may pause for
/// longer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// It has completed a large transfer, and has not stalled since.
    Proven,
    /// It has completed a transfer.
    Known,
    /// It has completed none.
    #[default]
    New,
}

impl Class {
    /// The place in a pool's queue for a connection of this class.
    pub fn ticket(self, now: Instant) -> Ticket {
        Ticket { now: pool_time(now), delay: CLASS_DELAY * self as u32, class: self as u8 }
    }
}

/// An instant as pools take it.
pub fn pool_time(at: Instant) -> Duration {
    Duration::from_nanos(at.0)
}

/// How a connection has read its responses so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadHistory {
    /// Its class for response memory.
    pub class: Class,
    /// Bytes of records that its next response may have while the pool is in heavy use. Like TCP's congestion
    /// window, it doubles with success and falls back after a stall.
    window: usize,
}

impl Default for ReadHistory {
    fn default() -> ReadHistory {
        ReadHistory { class: Class::New, window: FIRST_WINDOW }
    }
}

impl ReadHistory {
    /// The history after a response of `bytes` has been written.
    pub fn after(self, bytes: usize, stalled: bool) -> ReadHistory {
        if stalled {
            return ReadHistory { class: Class::Known, window: UNPOOLED_BYTES };
        }
        let class = if bytes >= PROOF_BYTES { Class::Proven } else { Class::Known };
        ReadHistory { class: self.class.min(class), window: self.window.max(bytes.saturating_mul(2)) }
    }

    /// Bytes of records that the next fetch response may have, unless its first batch is longer.
    pub fn response_bytes_max(self, pool: &Usage) -> usize {
        let share = |parts: usize| (pool.capacity / parts).max(FIRST_WINDOW);
        if pool.waiting == 0 && pool.used <= pool.capacity / 4 {
            return share(8);
        }
        let is_first = pool.first_class.is_some_and(|first| (self.class as u8) < first);
        self.window.min(share(if is_first { 32 } else { 8 * (pool.waiting + 1) }))
    }
}

#[cfg(test)]
#[path = "client_pools_test.rs"]
mod tests;
