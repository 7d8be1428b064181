//! The follower's side of a fetch session (KIP-227): the partitions to fetch from one leader, and the state
//! that the leader has cached.
//!
//! ```text
//!       assign          next_fetch              data received             Next::From
//! none ───────▶ assigned ─────────▶ in session ──────────────▶ processing ──────────▶ assigned
//!   ▲             ▲                  │   ▲                      │ │ └─ Again ─▶ delayed ─▶ assigned
//!   └─ remove     └── session lost ──┘   └──── no data ─────────┘ └─── Later ─▶ none, until assigned
//! ```
//!
//! A partition leaves the session while its shard processes a response, or the leader would send the same
//! data again. An early position counts as processing too, unless it may be sent. The type is pure: the
//! caller reports requests and responses.

use model::{Instant, Offset, PartitionKey};
use shard::messages::replica::FetchPosition;
use std::collections::{BTreeMap, BTreeSet};

/// The session fields and partitions of one fetch request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionRequest {
    /// The session ID; 0 if there is no session yet.
    pub session: i32,
    /// The session epoch; 0 begins a session.
    pub epoch: i32,
    /// Ascending request number. The response covers only the positions sent up to this request.
    pub number: u64,
    /// Partitions that are new or have a new position.
    pub assigned: Vec<(PartitionKey, FetchPosition)>,
    /// Partitions to remove from the session.
    pub forgotten: Vec<PartitionKey>,
}

/// Fetched data that a shard is processing.
#[derive(Debug)]
struct Processing {
    /// The number of the request that fetched it.
    number: u64,
    /// Whether the next request waits for the new position.
    is_awaited: bool,
    /// The durable offset of its last position, if it had one.
    durable: Option<Offset>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum News {
    #[default]
    None,
    /// Only early positions have advanced, so no commit waits for the next request.
    Appended,
    Other,
}

/// Fetch session state for one leader.
#[derive(Debug, Default)]
pub struct FollowerSession {
    /// The partitions to fetch and their positions. Written by `set` only. Size limit: the followed
    /// partitions.
    assigned: BTreeMap<PartitionKey, FetchPosition>,
    /// Partitions that may differ from the session, so that a request need not scan the others. Size limit:
    /// the partitions ever followed.
    changed: BTreeSet<PartitionKey>,
    /// Partitions whose data a shard is still processing, usually in an fsync. Size limit: the followed
    /// partitions.
    processing: BTreeMap<PartitionKey, Processing>,
    /// The number of those that the next request waits for.
    awaited: usize,
    /// Partitions that are backing off, with the end of the backoff.
    delayed: BTreeMap<PartitionKey, (Instant, FetchPosition)>,
    /// Position and count of a partition's failed fetches and appends. Each failure doubles the backoff.
    failures: BTreeMap<PartitionKey, (FetchPosition, u32)>,
    /// Positions in the leader's session, with the first request that fetched the same records. `None` if the
    /// partition has been unassigned since. It may then have missed the leader's high watermark and log start
    /// offset, which the leader sends again only if a request lists the partition.
    session: BTreeMap<PartitionKey, Option<(FetchPosition, u64)>>,
    id: i32,
    /// Session epoch of the next request.
    epoch: i32,
    number: u64,
    /// Whether the leader has created no session for the last full fetch.
    is_refused: bool,
    /// Whether early positions are fetched. Invariant: otherwise `assigned` has none.
    fetches_early: bool,
    /// What has happened to the positions since the last request.
    news: News,
}

impl FollowerSession {
    /// Sets the position to fetch a partition from.
    pub fn assign(&mut self, key: PartitionKey, position: FetchPosition) {
        self.delayed.remove(&key);
        if self.failures.get(&key).is_some_and(|(failed_at, _)| *failed_at != position) {
            self.failures.remove(&key);
        }
        self.set(key, Some(position));
    }

    /// Sets whether early positions are fetched. Otherwise their partitions wait for the fsync.
    pub fn set_fetches_early(&mut self, fetches_early: bool) {
        if std::mem::replace(&mut self.fetches_early, fetches_early) && !fetches_early {
            for (key, position) in Vec::from_iter(self.assigned().filter(|(_, it)| it.is_early())) {
                self.set(key, Some(position));
            }
        }
    }

    /// Stops fetching a partition until it is assigned again.
    pub fn remove(&mut self, key: PartitionKey) {
        self.set(key, None);
        self.delayed.remove(&key);
        self.failures.remove(&key);
    }

    /// Records a failed fetch or append at `position`. Returns the number of consecutive failures before this
    /// one.
    pub fn record_failure(&mut self, key: PartitionKey, position: FetchPosition) -> u32 {
        let (failed_at, times) = self.failures.entry(key).or_insert((position, 0));
        if *failed_at != position {
            (*failed_at, *times) = (position, 0);
        }
        *times += 1;
        *times - 1
    }

    /// Delays fetching a partition from `position` until `until`.
    pub fn delay(&mut self, key: PartitionKey, position: FetchPosition, until: Instant) {
        self.set(key, None);
        self.delayed.insert(key, (until, position));
    }

    /// Resumes the partitions whose backoff has ended.
    pub fn wake(&mut self, now: Instant) {
        let resumed: Vec<_> = self.delayed.extract_if(.., |_, (until, _)| *until <= now).collect();
        for (key, (_, position)) in resumed {
            self.set(key, Some(position));
        }
    }

    /// The partitions to fetch now and their positions.
    pub fn assigned(&self) -> impl Iterator<Item = (PartitionKey, FetchPosition)> + '_ {
        self.assigned.iter().map(|(key, position)| (*key, *position))
    }

    /// The position to fetch a partition from now.
    pub fn position(&self, key: PartitionKey) -> Option<FetchPosition> {
        self.assigned.get(&key).copied()
    }

    /// The earliest end of a backoff.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.delayed.values().map(|(until, _)| *until).min()
    }

    /// Whether there is nothing to fetch, now or after a backoff.
    pub fn is_empty(&self) -> bool {
        self.assigned.is_empty() && self.delayed.is_empty()
    }

    /// The partition's current position, if request `number` has fetched the same records.
    pub fn requested_position(&self, key: PartitionKey, number: u64) -> Option<FetchPosition> {
        assert!(number <= self.number, "a response to request {number}, which was not sent");
        let (position, since) = self.session.get(&key)?.as_ref()?;
        self.position(key).filter(|current| *since <= number && current.fetches_same(position))
    }

    /// Whether a session exists and there are positions to send, which justifies a second fetch in flight.
    pub fn has_updates(&self) -> bool {
        self.id != 0 && self.changed.iter().any(|key| self.changed_position(*key).is_some())
    }

    /// Whether the next response is expected to bring the session ID. No second fetch can be sent before it.
    pub fn lacks_id(&self) -> bool {
        self.id == 0 && !self.is_refused
    }

    /// The partition's position, if it differs from the session's.
    fn changed_position(&self, key: PartitionKey) -> Option<FetchPosition> {
        let cached = self.session.get(&key).copied().flatten().map(|(cached, _)| cached);
        self.assigned.get(&key).copied().filter(|position| cached != Some(*position))
    }

    /// Builds the next request; `None` if there is nothing to fetch.
    pub fn next_fetch(&mut self) -> Option<SessionRequest> {
        if self.assigned.is_empty() {
            return None;
        }
        if std::mem::take(&mut self.awaited) > 0 {
            // These are slow, so they must not delay every further request.
            self.processing.values_mut().for_each(|processing| processing.is_awaited = false);
        }
        (self.number, self.news) = (self.number + 1, News::None);
        let number = self.number;
        if self.id == 0 {
            self.clear_session();
        }
        let (mut assigned, mut forgotten) = (Vec::new(), Vec::new());
        for key in std::mem::take(&mut self.changed) {
            if let Some(position) = self.changed_position(key) {
                let same =
                    self.session.get(&key).copied().flatten().filter(|it| it.0.fetches_same(&position));
                self.session.insert(key, Some((position, same.map_or(number, |(_, since)| since))));
                assigned.push((key, position));
            } else if !self.assigned.contains_key(&key) && self.session.remove(&key).is_some() {
                forgotten.push(key);
            }
        }
        if self.id == 0 {
            assert_eq!(assigned.len(), self.assigned.len(), "a full fetch leaves out a partition");
            assert_eq!(forgotten, [], "a full fetch has no session to remove from");
            return Some(SessionRequest { session: 0, epoch: 0, number, assigned, forgotten });
        }
        let epoch = self.epoch;
        assert!(epoch > 0, "the epoch {epoch} would end session {}", self.id);
        self.epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
        Some(SessionRequest { session: self.id, epoch, number, assigned, forgotten })
    }

    /// Records the session ID from the response to a full fetch; 0 if the leader created no session.
    pub fn begun(&mut self, id: i32) {
        (self.id, self.epoch, self.is_refused) = (id, 1, id == 0);
    }

    /// Records the loss of the session or the connection.
    pub fn lost(&mut self) {
        self.id = 0;
        self.clear_session();
    }

    /// Records that a shard is processing the data that request `number` has fetched for the partition.
    pub fn processing(&mut self, key: PartitionKey, number: u64) {
        let durable = self.position(key).map(|it| it.durable);
        self.set(key, None);
        self.processing.insert(key, Processing { number, is_awaited: true, durable });
        self.awaited += 1;
        assert!(self.awaited <= self.processing.len(), "a fetch waits for a partition that no shard has");
    }

    /// Whether a shard is processing the data of request `number`, and has assigned no position since.
    pub fn is_processing_of(&self, key: PartitionKey, number: u64) -> bool {
        self.processing.get(&key).is_some_and(|processing| processing.number == number)
    }

    /// Lets the next request proceed without the partition's new position.
    pub fn stop_awaiting(&mut self, key: PartitionKey) {
        if let Some(processing) = self.processing.get_mut(&key) {
            self.awaited -= usize::from(std::mem::take(&mut processing.is_awaited));
        }
    }

    /// Whether a new position is expected soon, which the next request should include.
    pub fn is_awaiting(&self) -> bool {
        self.awaited > 0
    }

    /// Whether the next request would only fetch ahead of the fsyncs, and report none.
    pub fn is_only_ahead(&self) -> bool {
        self.news == News::Appended
    }

    /// Whether a shard is processing any partition, which it will soon assign again.
    pub fn is_processing(&self) -> bool {
        !self.processing.is_empty()
    }

    /// Clears the session, so that the next request lists all partitions.
    fn clear_session(&mut self) {
        self.session.clear();
        self.changed = self.assigned.keys().copied().collect();
    }

    fn set(&mut self, key: PartitionKey, position: Option<FetchPosition>) {
        if !self.fetches_early && position.is_some_and(|it| it.is_early()) {
            if !self.processing.contains_key(&key) {
                self.set(key, None);
                self.processing.insert(key, Processing { number: 0, is_awaited: false, durable: None });
            }
            return;
        }
        let processed = self.processing.remove(&key);
        self.awaited -= usize::from(processed.as_ref().is_some_and(|it| it.is_awaited));
        let before = match position {
            Some(position) => self.assigned.insert(key, position),
            None => {
                self.session.entry(key).and_modify(|cached| *cached = None);
                self.assigned.remove(&key)
            }
        };
        if position != before {
            self.changed.insert(key);
        }
        if let Some(position) = position.filter(|_| position != before) {
            let durable = before.map(|it| it.durable).or(processed.and_then(|it| it.durable));
            let is_append = position.is_early() && durable == Some(position.durable);
            self.news = self.news.max(if is_append { News::Appended } else { News::Other });
        }
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
