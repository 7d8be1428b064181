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
//! data again. The type is pure: the caller reports requests and responses.

use crate::shard::replica::messages::Position;
use model::{Instant, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// The session fields and partitions of one fetch request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The session ID; 0 if there is no session yet.
    pub session: i32,
    /// The session epoch; 0 begins a session.
    pub epoch: i32,
    /// Ascending request number. The response covers only the positions sent up to this request.
    pub number: u64,
    /// Partitions that are new or have a new position.
    pub wanted: Vec<(PartitionKey, Position)>,
    /// Partitions to remove from the session.
    pub forgotten: Vec<PartitionKey>,
}

/// Fetch session state for one leader.
#[derive(Debug, Default)]
pub struct Plan {
    /// The partitions to fetch and their positions. Written by `set` only. Bound: the followed partitions.
    wanted: BTreeMap<PartitionKey, Position>,
    /// Partitions that may differ from the session, so that a request need not scan the others. Bound: the
    /// partitions ever followed.
    changed: BTreeSet<PartitionKey>,
    /// Partitions whose data a shard is still processing, usually in an fsync. Bound: the followed
    /// partitions.
    in_hand: BTreeSet<PartitionKey>,
    /// Partitions that are backing off, with the end of the backoff.
    resting: BTreeMap<PartitionKey, (Instant, Position)>,
    /// Position and count of a partition's consecutive failed appends. Each failure doubles the backoff.
    refused: BTreeMap<PartitionKey, (Position, u32)>,
    /// Positions in the leader's session, with the number of the request that sent each.
    session: BTreeMap<PartitionKey, (Position, u64)>,
    id: i32,
    /// Session epoch of the next request.
    epoch: i32,
    number: u64,
}

impl Plan {
    /// Sets the position to fetch a partition from.
    pub fn want(&mut self, key: PartitionKey, position: Position) {
        self.resting.remove(&key);
        if self.refused.get(&key).is_some_and(|(refused, _)| *refused != position) {
            self.refused.remove(&key);
        }
        self.set(key, Some(position));
    }

    /// Stops fetching a partition until it is assigned again.
    pub fn leave(&mut self, key: PartitionKey) {
        self.set(key, None);
        self.resting.remove(&key);
        self.refused.remove(&key);
    }

    /// Records a failed append at `position`. Returns the number of consecutive failures before this one.
    pub fn refused(&mut self, key: PartitionKey, position: Position) -> u32 {
        let (refused, times) = self.refused.entry(key).or_insert((position, 0));
        if *refused != position {
            (*refused, *times) = (position, 0);
        }
        *times += 1;
        *times - 1
    }

    /// Delays fetching a partition from `position` until `until`.
    pub fn rest(&mut self, key: PartitionKey, position: Position, until: Instant) {
        self.set(key, None);
        self.resting.insert(key, (until, position));
    }

    /// Resumes the partitions whose backoff has ended.
    pub fn wake(&mut self, now: Instant) {
        let rested: Vec<_> = self.resting.extract_if(.., |_, (until, _)| *until <= now).collect();
        for (key, (_, position)) in rested {
            self.set(key, Some(position));
        }
    }

    /// The partitions to fetch now and their positions.
    pub fn wanted(&self) -> impl Iterator<Item = (PartitionKey, Position)> + '_ {
        self.wanted.iter().map(|(key, position)| (*key, *position))
    }

    /// The earliest end of a backoff.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.resting.values().map(|(until, _)| *until).min()
    }

    /// Whether there is nothing to fetch, now or after a backoff.
    pub fn is_empty(&self) -> bool {
        self.wanted.is_empty() && self.resting.is_empty()
    }

    /// The partition's position as of request `number`, if that is still its current position.
    pub fn asked(&self, key: PartitionKey, number: u64) -> Option<Position> {
        let (position, since) = self.session.get(&key)?;
        let current = *since <= number && self.wanted.get(&key) == Some(position);
        current.then_some(*position)
    }

    /// Whether a session exists and there are positions to send, which justifies a second fetch in flight.
    pub fn has_news(&self) -> bool {
        self.id != 0 && self.changed.iter().any(|key| self.news(*key).is_some())
    }

    /// The partition's position, if it differs from the session's.
    fn news(&self, key: PartitionKey) -> Option<Position> {
        let told = self.session.get(&key).map(|(told, _)| *told);
        self.wanted.get(&key).copied().filter(|position| told != Some(*position))
    }

    /// Builds the next request; `None` if there is nothing to fetch.
    pub fn ask(&mut self) -> Option<Ask> {
        if self.wanted.is_empty() {
            return None;
        }
        self.number += 1;
        let number = self.number;
        if self.id == 0 {
            self.forget_session();
        }
        let (mut wanted, mut forgotten) = (Vec::new(), Vec::new());
        for key in std::mem::take(&mut self.changed) {
            if let Some(position) = self.news(key) {
                self.session.insert(key, (position, number));
                wanted.push((key, position));
            } else if !self.wanted.contains_key(&key) && self.session.remove(&key).is_some() {
                forgotten.push(key);
            }
        }
        if self.id == 0 {
            return Some(Ask { session: 0, epoch: 0, number, wanted, forgotten });
        }
        let epoch = self.epoch;
        self.epoch = if epoch == i32::MAX { 1 } else { epoch + 1 };
        Some(Ask { session: self.id, epoch, number, wanted, forgotten })
    }

    /// Records the session ID from the response to a full fetch; 0 if the leader created no session.
    pub fn begun(&mut self, id: i32) {
        (self.id, self.epoch) = (id, 1);
    }

    /// Records the loss of the session or the connection.
    pub fn lost(&mut self) {
        self.id = 0;
        self.forget_session();
    }

    /// Records that a shard is processing fetched data for the partition.
    pub fn in_hand(&mut self, key: PartitionKey) {
        self.set(key, None);
        self.in_hand.insert(key);
    }

    /// Whether a shard is processing any partition, which it will soon assign again.
    pub fn has_in_hand(&self) -> bool {
        !self.in_hand.is_empty()
    }

    /// Clears the session, so that the next request lists all partitions.
    fn forget_session(&mut self) {
        self.session.clear();
        self.changed = self.wanted.keys().copied().collect();
    }

    fn set(&mut self, key: PartitionKey, position: Option<Position>) {
        self.in_hand.remove(&key);
        let before = match position {
            Some(position) => self.wanted.insert(key, position),
            None => self.wanted.remove(&key),
        };
        if position != before {
            self.changed.insert(key);
        }
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
