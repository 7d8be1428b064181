//! The traits that a coordinator implements to run in the coordinator runtime.

use super::log_copy::LogCopy;
use super::txn_writes::TxnWrite;
use bytes::Bytes;
use model::{Instant, Timestamp};
use records::batch::{BatchError, BatchHeader};
use runtime::StateOwner;

/// Identifies a request, so that the coordinator can respond to it later.
pub type Token = u64;

/// The monotonic clock and the wall clock, read together.
#[derive(Clone, Copy)]
pub struct Time {
    pub now: Instant,
    pub wall: Timestamp,
}

/// The decisions for one partition in one leader epoch. No method performs I/O.
///
/// The runtime drops the `State` and loads a new one whenever an append may have failed. The coordinator
/// itself lives until the leadership ends.
pub trait Coordinator: Send + Sync + 'static {
    type Request: Send;
    type Response: Send + Sync;
    /// Rebuilds the state from the log.
    type Loader: Loader;
    /// The state after all records that the coordinator has generated, committed or not.
    type State: Send;

    /// Names the coordinator in the results of replay checks.
    const OWNER: StateOwner;

    /// Starts a load from the beginning of the log.
    fn loader(&self) -> Self::Loader;

    /// Turns a completed load into the state.
    fn loaded(&mut self, loader: Self::Loader, time: Time) -> (Self::State, Output<Self::Response>);

    /// If clients may write to the partition: the loader that replays their records into the state. Such a
    /// coordinator must not use [`Coordinator::txn_write`].
    fn client_records(_state: &mut Self::State) -> Option<&mut Self::Loader> {
        None
    }

    /// Offers a request that arrives while the coordinator cannot write. The coordinator keeps a notification
    /// that it must not lose, and returns any other request.
    fn defer(&mut self, request: Self::Request) -> Option<Self::Request>;

    /// Classifies a request for the runtime's limits.
    fn classify(request: &Self::Request) -> RequestClass;

    /// Applies the deferred notifications. The runtime calls this before each batch of requests, if it can
    /// write.
    fn apply_deferred(&mut self, state: &mut Self::State, token: Token, time: Time)
    -> Output<Self::Response>;

    /// Handles a request. The response may be in this output or in a later one.
    fn handle(
        &mut self,
        state: &mut Self::State,
        token: Token,
        request: Self::Request,
        time: Time,
    ) -> Output<Self::Response>;

    /// Decides on a request that writes for a transactional producer, without changing the state. Returns any
    /// other request, which the runtime passes to `handle`.
    ///
    /// The runtime may call this for several requests before it calls `txn_appended` for the first. It calls
    /// no other method in between.
    fn txn_write(
        &mut self,
        _state: &mut Self::State,
        request: Self::Request,
        _time: Time,
    ) -> Result<TxnWrite<Self::Response>, Self::Request> {
        Err(request)
    }

    /// Applies a batch from `txn_write` that the shard has appended. Its records are uncommitted.
    fn txn_appended(&mut self, _state: &mut Self::State, _header: &BatchHeader, _batch: &Bytes) {}

    /// The time at which the runtime must next call `apply_deferred` and `tick`.
    fn next_deadline(&self, state: &Self::State) -> Option<Instant>;

    /// Handles the timers that have expired.
    fn tick(&mut self, state: &mut Self::State, time: Time) -> Output<Self::Response>;

    /// Reports that the oldest `records` uncommitted records are now committed.
    fn committed(&mut self, state: &mut Self::State, records: usize);

    /// Whether the response would be wrong if a newer leader had already accepted writes. The runtime checks
    /// with the shard that it still leads before it sends such a response.
    fn needs_current_leader(response: &Self::Response) -> bool;

    /// Loads `log` into a second state, and compares the durable parts of the two. It must have no effect on
    /// the broker.
    fn compare_with_replay(&self, state: &Self::State, log: &LogCopy, time: Time) -> Result<(), String>;

    /// If the topic is not compacted: the records with which the coordinator would replace its log.
    fn snapshot(_state: &Self::State, _time: Time) -> Option<LogCopy> {
        None
    }
}

/// Replays the batches of a partition in offset order.
pub trait Loader: Send {
    /// Replays one batch, and returns the number of records that it applied. If `committed` is false, the
    /// runtime later passes that number to [`Coordinator::committed`], or loads the log again.
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, committed: bool) -> Result<usize, BatchError>;
}

/// The ways in which a request can use the runtime's bounded queues.
#[derive(Clone, Copy)]
pub struct RequestClass {
    /// It may generate records, so the runtime rejects it during a write backoff.
    pub writes: bool,
    /// Its response may wait for a commit.
    pub waits_for_commit: bool,
    /// Its response may wait for the requests of other clients.
    pub waits_for_clients: bool,
}

/// The result of one step of a coordinator.
pub struct Output<Response> {
    /// Keys and values to append, in order. A record without a value is a tombstone.
    pub records: Vec<(Bytes, Option<Bytes>)>,
    pub responses: Vec<(Token, Release, Response)>,
}

impl<Response> Default for Output<Response> {
    fn default() -> Output<Response> {
        Output { records: Vec::new(), responses: Vec::new() }
    }
}

/// The time at which the runtime sends a response.
pub enum Release {
    /// At once.
    Now,
    /// When all records generated so far are committed.
    OnCommit,
}
