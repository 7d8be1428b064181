//! `tidemark consume --group`: consumes as a member of a consumer group, with at-least-once delivery.
//!
//! Offsets are committed only for records that were printed and flushed: every few seconds, before partitions
//! are revoked, and on exit. After a crash, the next consumer therefore starts at the first record that may
//! not have been printed. For a partition without records, the start position is committed. Otherwise the
//! next consumer would reset to the end again and skip the records that were produced in between.

use super::consume::{Consume, Ended, POLL_MAX, line};
use super::progress::Waits;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use client::ClusterConfig;
use client::consumer::{Consumed, ConsumerConfig, Reset};
use client::group::{Change, GroupConfig, Member, Offsets, Place, Polled};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeSet;
use std::io::Write;

/// Interval between offset commits.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout for committing offsets and for leaving the group.
const PATIENCE: Duration = Duration::from_secs(5);

/// The conditions that a member reports waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    /// Joining the group.
    Group,
    /// Being assigned at least one partition.
    Share,
}

struct Copy<'a> {
    rt: TokioRuntime,
    how: &'a Consume,
    group: &'a str,
    member: Member,
    /// Offsets of printed records that are not committed yet.
    written: Offsets,
    /// Start positions that have been committed.
    begun: Offsets,
    /// Partitions revoked or lost since the last assignment. Their new owner may already have committed later
    /// offsets.
    left: Vec<Place>,
    committed: Instant,
    /// When the last record arrived.
    last: Instant,
    /// Number of assigned partitions, or `None` before the first assignment.
    share: Option<usize>,
    waits: Waits<Wait>,
}

/// Consumes until an exit condition is met or a signal arrives, then leaves the group.
pub async fn read(
    rt: TokioRuntime,
    how: &Consume,
    cluster: ClusterConfig,
    group: &str,
    out: &mut impl Write,
) -> Result<(), Ended> {
    let reset = if how.from_beginning { Reset::Earliest } else { Reset::Latest };
    let consumer = ConsumerConfig { reset, ..ConsumerConfig::default() };
    let config = GroupConfig { auto_commit: None, ..GroupConfig::new(group, vec![how.topic.clone()]) };
    let member = Member::start(&rt, cluster, consumer, config).expect("group and topic have names");
    let now = rt.now();
    let (written, begun, waits) = (Offsets::new(), Offsets::new(), Waits::new());
    let mut copy = Copy {
        rt,
        how,
        group,
        member,
        written,
        begun,
        left: Vec::new(),
        committed: now,
        last: now,
        share: None,
        waits,
    };
    let ended = copy.run(out).await;
    copy.commit().await;
    let Copy { member, rt, .. } = copy;
    member.leave(rt.now() + PATIENCE).await;
    ended
}

impl Copy<'_> {
    async fn run(&mut self, out: &mut impl Write) -> Result<(), Ended> {
        let mut signals = Signals::listen();
        let mut left = self.how.max_messages.unwrap_or(u64::MAX);
        while left > 0 {
            let polled = tokio::select! { biased;
                () = signals.next() => break,
                polled = self.member.poll(self.rt.now() + POLL_MAX) => polled.map_err(Ended::Group)?,
            };
            match polled {
                Polled::Change(change) => self.changed(change).await,
                Polled::Records(records) => left -= self.write(&records, left, out).map_err(Ended::Output)?,
            }
            let now = self.rt.now();
            if now - self.committed >= COMMIT_INTERVAL {
                self.commit().await;
            }
            self.speak(now);
            let quiet = self.how.timeout_ms.map(Duration::from_millis);
            if quiet.is_some_and(|most| now - self.last >= most) {
                break;
            }
        }
        Ok(())
    }

    /// Prints up to `limit` records and returns how many it printed.
    fn write(&mut self, records: &[Consumed], most: u64, out: &mut impl Write) -> std::io::Result<u64> {
        let records = &records[..records.len().min(usize::try_from(most).unwrap_or(usize::MAX))];
        for record in records {
            line(self.how, record, out)?;
        }
        out.flush()?;
        let read = |record: &Consumed| ((record.topic.clone(), record.partition), record.progress());
        self.written.extend(records.iter().map(read));
        if !records.is_empty() {
            self.last = self.rt.now();
        }
        Ok(records.len() as u64)
    }

    async fn changed(&mut self, change: Change) {
        match change {
            Change::Assigned(assignment) => {
                self.share = Some(assignment.kept.len() + assignment.added.len());
                self.left.clear();
            }
            Change::Revoked(gone) => {
                self.commit().await;
                self.forget(&gone);
            }
            Change::Lost(gone) => self.forget(&gone),
        }
    }

    /// Drops the offsets of partitions that this member no longer owns.
    fn forget(&mut self, gone: &[Place]) {
        self.written.retain(|place, _| !gone.contains(place));
        self.begun.retain(|place, _| !gone.contains(place));
        self.left.extend_from_slice(gone);
    }

    /// Commits the pending offsets. If the commit fails, the partition's next owner reads those records
    /// again.
    async fn commit(&mut self) {
        self.committed = self.rt.now();
        let mut starts = self.member.starts().await;
        // The member still lists revoked partitions until its next poll.
        starts.retain(|place, _| !self.left.contains(place));
        let due = due(&self.written, &starts, &self.begun);
        if due.is_empty() {
            return;
        }
        let until = self.rt.now() + PATIENCE;
        match self.member.commit(&due, until).await {
            Ok(()) => {
                self.written.clear();
                self.begun = starts;
            }
            // The next commit includes these offsets or later ones.
            Err(error) => eprintln_escaped!("not committed: {error}"),
        }
    }

    /// Prints progress messages for long waits.
    fn speak(&mut self, now: Instant) {
        let waits = match self.share {
            None => BTreeSet::from([Wait::Group]),
            Some(0) => BTreeSet::from([Wait::Share]),
            Some(_) => BTreeSet::new(),
        };
        for wait in self.waits.look(&waits, now) {
            match wait {
                Wait::Group => eprintln_escaped!("waiting for group {} to let this member in", self.group),
                Wait::Share => {
                    eprintln_escaped!(
                        "the other members of group {} read all partitions: waiting",
                        self.group
                    )
                }
            }
        }
    }
}

/// The offsets to commit: the position after the printed records or, for a partition without any, its start
/// position unless that is already committed.
fn due(written: &Offsets, starts: &Offsets, begun: &Offsets) -> Offsets {
    let new = starts.iter().filter(|(place, start)| begun.get(*place) != Some(*start));
    let mut due: Offsets = new.map(|(place, start)| (place.clone(), *start)).collect();
    due.extend(written.clone());
    due
}

#[cfg(test)]
#[path = "consume_group_test.rs"]
mod tests;
