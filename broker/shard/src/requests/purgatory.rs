//! The purgatory: a shard's delayed operations, each waiting for an offset to reach a threshold or for its
//! deadline.
//!
//! The watched offset is a partition's local end (acks=1), its high watermark (acks=all and consumer
//! fetches), its last stable offset (`read_committed` fetches), its log end (follower fetches) or its low
//! watermark (DeleteRecords). There is no polling: the code that advances an offset calls `advance` and gets
//! back the completed operations. The type is pure: `now` is an argument, and the operation type is the
//! caller's.
//!
//! ```text
//! delay ─▶ delayed ──advance (Any: one wait satisfied, All: the last one)──▶ returned
//!            ├───────expire (deadline reached)──▶ returned, with the unsatisfied waits
//!            └───────evict (partition removed)──▶ returned, unless it waits for other partitions
//! ```

use crate::messages::fetch::WatchedOffset;
use model::{Instant, Offset, PartitionKey};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;

/// One condition: the `watched` offset of `partition` is at least `threshold`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wait {
    pub partition: PartitionKey,
    pub watched: WatchedOffset,
    /// The lowest value that satisfies the condition.
    pub threshold: Offset,
}

/// When a delayed operation completes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// One of its waits is satisfied.
    Any,
    /// All of its waits are satisfied.
    All,
}

/// Unique identifier of a delayed operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(u64);

/// The delayed operations of one shard.
#[derive(Debug)]
pub struct Purgatory<T> {
    /// All delayed operations. Invariant: each one's `waits` are in `watchers`, and its deadline is in
    /// `deadlines`.
    delayed: BTreeMap<Token, DelayedOperation<T>>,
    /// All waits, ordered by partition, watched offset and threshold. One set serves all partitions, because
    /// a follower's fetch watches thousands, and few have more than one waiter.
    watchers: BTreeSet<(Wait, Token)>,
    /// The number of waits for each [`WatchedOffset`], which saves the search for those that have none.
    wait_counts: [usize; 5],
    deadlines: BTreeSet<(Instant, Token)>,
    next: u64,
    delayed_max: usize,
}

#[derive(Debug)]
struct DelayedOperation<T> {
    operation: T,
    until: Until,
    /// The unsatisfied waits, sorted. Never empty.
    waits: VecDeque<Wait>,
    deadline: Instant,
}

impl<T> Purgatory<T> {
    /// Creates a purgatory for at most `delayed_max` operations.
    pub fn new(delayed_max: usize) -> Purgatory<T> {
        Purgatory {
            delayed: BTreeMap::new(),
            watchers: BTreeSet::new(),
            wait_counts: [0; 5],
            deadlines: BTreeSet::new(),
            next: 0,
            delayed_max,
        }
    }

    /// Delays `operation`. Returns it as the error if the purgatory is full; the caller then treats it as
    /// expired.
    ///
    /// `waits` must not be empty, and none of them may be satisfied yet.
    pub fn delay(
        &mut self,
        operation: T,
        until: Until,
        mut waits: Vec<Wait>,
        deadline: Instant,
    ) -> Result<Token, T> {
        assert!(!waits.is_empty(), "a delayed operation needs at least one wait");
        if self.delayed.len() >= self.delayed_max {
            return Err(operation);
        }
        waits.sort_unstable();
        waits.dedup();
        let token = Token(self.next);
        self.next += 1;
        self.watchers.extend(waits.iter().map(|wait| (*wait, token)));
        waits.iter().for_each(|wait| self.wait_counts[wait.watched as usize] += 1);
        self.deadlines.insert((deadline, token));
        self.delayed.insert(token, DelayedOperation { operation, until, waits: waits.into(), deadline });
        Ok(token)
    }

    /// Reports that the `watched` offset of `partition` is now `to`. Appends the completed operations to
    /// `completed`, in threshold order.
    pub fn advance(
        &mut self,
        partition: PartitionKey,
        watched: WatchedOffset,
        to: Offset,
        completed: &mut Vec<T>,
    ) {
        if !self.has_waits(watched) {
            return;
        }
        for (reached, token) in self.take_waits(partition, watched, to) {
            let Some(delayed) = self.delayed.get_mut(&token) else { continue };
            delayed.waits.remove(delayed.waits.binary_search(&reached).expect("an operation has its waits"));
            if delayed.until == Until::Any || delayed.waits.is_empty() {
                completed.extend(self.remove(token).map(|delayed| delayed.operation));
            }
        }
    }

    /// Removes and returns the operations that have reached their deadline, with their unsatisfied waits.
    pub fn expire(&mut self, now: Instant) -> Vec<(T, Vec<Wait>)> {
        let mut expired = Vec::new();
        while let Some(&(deadline, token)) = self.deadlines.first() {
            if deadline > now {
                break;
            }
            let delayed = self.remove(token).expect("a deadline without its waiter");
            expired.push((delayed.operation, delayed.waits.into()));
        }
        expired
    }

    /// Cancels all waits for these offsets of `partition`, because it is being removed or they no longer
    /// advance. Calls `lost` on each affected operation. Returns those operations, except `Until::All` ones
    /// that have other waits left.
    pub fn evict(
        &mut self,
        partition: PartitionKey,
        offsets: &[WatchedOffset],
        mut lost: impl FnMut(&mut T),
    ) -> Vec<T> {
        let mut tokens = BTreeSet::new();
        for watched in offsets.iter().copied() {
            tokens.extend(
                self.take_waits(partition, watched, Offset(i64::MAX)).into_iter().map(|(_, token)| token),
            );
        }
        let mut completed = Vec::new();
        for token in tokens {
            let delayed = self.delayed.get_mut(&token).expect("a wait without its operation");
            delayed.waits.retain(|wait| wait.partition != partition || !offsets.contains(&wait.watched));
            lost(&mut delayed.operation);
            if delayed.until == Until::Any || delayed.waits.is_empty() {
                completed.extend(self.remove(token).map(|delayed| delayed.operation));
            }
        }
        completed
    }

    /// Drops the operations for which `keep` returns false.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        let dropped: Vec<Token> =
            self.delayed.iter().filter(|(_, p)| !keep(&p.operation)).map(|(t, _)| *t).collect();
        for token in dropped {
            self.remove(token);
        }
    }

    /// The distinct partitions with a wait on the `watched` offset.
    pub(crate) fn waited_for(&self, watched: WatchedOffset) -> impl Iterator<Item = PartitionKey> + '_ {
        let waits = self.watchers.iter().map(|(wait, _)| *wait).filter(move |wait| wait.watched == watched);
        let mut last = None;
        waits.map(|wait| wait.partition).filter(move |partition| last.replace(*partition) != Some(*partition))
    }

    /// Whether any operation watches this offset of any partition.
    pub(crate) fn has_waits(&self, watched: WatchedOffset) -> bool {
        self.wait_counts[watched as usize] > 0
    }

    /// The earliest deadline.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    /// Number of delayed operations.
    pub fn delayed(&self) -> usize {
        self.delayed.len()
    }

    /// Removes and returns the waits with a threshold up to `to`.
    fn take_waits(
        &mut self,
        partition: PartitionKey,
        watched: WatchedOffset,
        to: Offset,
    ) -> Vec<(Wait, Token)> {
        let waits: Vec<_> = self.watchers.extract_if(waits_up_to(partition, watched, to), |_| true).collect();
        self.wait_counts[watched as usize] -= waits.len();
        waits
    }

    fn remove(&mut self, token: Token) -> Option<DelayedOperation<T>> {
        let delayed = self.delayed.remove(&token)?;
        let had_deadline = self.deadlines.remove(&(delayed.deadline, token));
        assert!(had_deadline, "a waiter without its deadline");
        for wait in &delayed.waits {
            self.wait_counts[wait.watched as usize] -= usize::from(self.watchers.remove(&(*wait, token)));
        }
        Some(delayed)
    }
}

/// The key range of the waits with a threshold up to `to`.
fn waits_up_to(partition: PartitionKey, watched: WatchedOffset, to: Offset) -> RangeInclusive<(Wait, Token)> {
    let wait = |threshold| Wait { partition, watched, threshold };
    (wait(Offset(i64::MIN)), Token(0))..=(wait(to), Token(u64::MAX))
}

#[cfg(test)]
#[path = "purgatory_test.rs"]
mod tests;
