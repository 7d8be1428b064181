//! The requests of clients and followers, from their arrival to their response. Each gets one response, which
//! consumes its channel. This part uses the store and the replicas.
//!
//! Reads are served at once. Consecutive produce requests become one write for each partition, so writes and
//! fsyncs grow with the load. A request that has to wait for an offset goes to the purgatory.

mod completion;
mod delayed;
mod delete_records;
mod fetch;
mod fetch_responses;
mod follower_reads;
mod offsets;
mod open_requests;
mod placement;
mod produce;
mod producers;
mod purgatory;
mod read;
mod read_validator;
mod remote_reads;
mod state;
mod tail_cache;
mod verification;

pub use placement::produce_rules;
pub(crate) use read::ReadHandles;
pub(crate) use state::Requests;
pub use tail_cache::TailCache;
