//! A produce request between its append and its response.
//!
//! As in Kafka, the request's timeout limits the wait for followers only. A request does not time out while the leader's
//! own fsync is outstanding: the records are stored by then, and a producer that retries would write them twice.

use crate::shard::messages::{Placed, Produced, Refused};
use crate::shard::purgatory::{Line, Until, Wait};
use crate::shard::{Parked, Shard};
use model::time::Duration;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::{Acks, Runtime};
use tokio::sync::oneshot;

/// How long a request waits for the leader's fsync, however short its timeout. A disk that takes longer is stalled.
const FSYNC_WAIT: Duration = Duration::from_secs(30);
/// The shortest extension of a deadline.
const EXTENSION_MIN: Duration = Duration::from_millis(10);

/// A produce request's results so far, and its response channel.
pub struct Acking {
    parts: Vec<(PartitionKey, Produced)>,
    done: oneshot::Sender<Vec<Produced>>,
    /// When the shard began to append.
    began: Instant,
}

impl<R: Runtime> Shard<R> {
    /// Delays the response until `waits` are satisfied, or until `deadline`.
    pub(crate) fn delay_produce(&mut self, acking: Acking, waits: Vec<Wait>, deadline: Instant) {
        self.make_room();
        let open = waits.clone();
        if let Err(Parked::Produce(acking)) =
            self.waiters.park(Parked::Produce(acking), Until::All, waits, deadline)
        {
            acking.failed(&open, ErrorCode::RequestTimedOut);
        }
    }

    /// Handles a request whose deadline has passed while the `open` waits are unsatisfied.
    pub(crate) fn produce_expired(&mut self, acking: Acking, open: Vec<Wait>, now: Instant) {
        let waited = now.since(acking.began);
        let awaits_fsync = open.iter().any(|wait| self.line(wait.partition, Line::Local) < wait.at);
        if !awaits_fsync || waited >= FSYNC_WAIT {
            return acking.failed(&open, ErrorCode::RequestTimedOut);
        }
        // Doubles the wait, so that a stalled disk causes few checks.
        self.delay_produce(acking, open, now + waited.max(EXTENSION_MIN).min(FSYNC_WAIT - waited));
    }
}

impl Acking {
    /// Creates the state with no results yet.
    pub fn new(done: oneshot::Sender<Vec<Produced>>, parts: usize, began: Instant) -> Acking {
        Acking { parts: Vec::with_capacity(parts), done, began }
    }

    /// Records the result of one part.
    pub fn add(&mut self, partition: PartitionKey, slot: usize, result: Result<Placed, Refused>) {
        self.parts.push((partition, Produced { slot, result }));
    }

    /// The waits for the response: each appended part must reach the offset that `acks` selects.
    pub fn waits(&self, acks: Acks) -> Vec<Wait> {
        let line = match acks {
            Acks::None => return Vec::new(),
            Acks::Leader => Line::Local,
            Acks::All => Line::Committed,
        };
        let placed = |(partition, produced): &(PartitionKey, Produced)| {
            let placed = produced.result.as_ref().ok()?;
            Some(Wait { partition: *partition, line, at: placed.end })
        };
        self.parts.iter().filter_map(placed).collect()
    }

    /// Fails all parts of this partition with `code`.
    pub fn refuse(&mut self, partition: PartitionKey, code: ErrorCode) {
        for (_, produced) in self.parts.iter_mut().filter(|(of, _)| *of == partition) {
            let appended = match &produced.result {
                Ok(placed) => Some(placed.end),
                Err(refused) => refused.appended,
            };
            produced.result = Err(Refused { appended, ..code.into() });
        }
    }

    /// Sends the response. Every part has completed or failed.
    pub fn done(self) {
        // The connection may have closed.
        let _ = self.done.send(self.parts.into_iter().map(|(_, produced)| produced).collect());
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.refuse(wait.partition, code));
        self.done();
    }
}
