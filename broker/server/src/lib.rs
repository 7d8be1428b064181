//! The broker's shell: connections, handlers, shards and the metadata task, around the cores of lower floors.
//!
//! ```text
//! broker.rs       start and stop: the order in which everything comes up and goes down
//! connection/     one client: frames in, answers out, in order
//! handlers/       one file per API; error codes are decided here and in the shards
//! context.rs      what every connection shares
//! pools.rs        memory that connections lease, and that stalled ones lose
//! isolation.rs    counters and log limits for clients that use up shared memory
//! shard/          the tasks that own partitions: append, sync, fetch, wait
//! waiters.rs      the only purgatory
//! tail.rs         the newest batches in memory, under one budget
//! metrics/        what Prometheus reads of a node
//! metadata/       the task that owns quorum, controller and metadata log
//! format.rs       whose data directory it is
//! checkpoints.rs  the task that owns the data directory's own files
//! cleaner.rs      the task that compacts logs
//! aside.rs        directories that are renamed because their partition is gone, or their log damaged
//! removals.rs     the task that removes them
//! damage.rs       logs that are damaged here, and whole elsewhere
//! descriptors.rs  what connections and partitions get of the process's descriptors
//! doubts.rs       leaders that may be dead, before anybody has said so
//! endpoints.rs    where the broker listens, and where clients are told to find it
//! ends.rs         how far partitions are committed that have no replica here
//! forwarder.rs    the way to the active controller where that is another node
//! guests.rs       how many connections an address has
//! fence.rs        nothing is written after a failed write or sync
//! full.rs         what is told of a disk without space, which is no failure
//! space.rs        whether others should lead while it has none
//! stall.rs        whether they should because the disk does not answer
//! quotas/         clients that take more than they may wait
//! timer.rs        a deadline that moves with all that happens
//! traffic.rs      what goes through topics here, counted
//! refusal.rs      what lower floors refuse, as error codes
//! ```
//!
//! Everything is generic over the [`runtime::Runtime`] at its rim only: handlers are concrete.

mod alterations;
mod aside;
mod broker;
mod checkpoints;
mod cleaner;
mod connection;
mod context;
mod damage;
mod decompression;
mod descriptors;
mod doors;
mod doubts;
mod endpoints;
mod ends;
mod fence;
mod fetch_session;
mod fetcher;
mod format;
mod forwarder;
mod full;
mod groups;
mod guests;
mod handlers;
mod ignored_configs;
mod isolation;
mod memory;
mod metadata;
mod metrics;
mod pools;
mod preflight;
mod producer_ids;
mod quotas;
mod refusal;
mod removals;
mod shard;
mod space;
mod stall;
mod tail;
mod timer;
mod traffic;
mod transactions;
mod waiters;

pub use broker::{Broker, StartError, Stopped};
pub use format::{Formatted, Formatting, format, identity, random_cluster_id};
