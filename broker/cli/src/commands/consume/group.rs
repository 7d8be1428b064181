//! `tidemark consume --group`: consumes as a member of a consumer group, with at-least-once delivery.
//!
//! Offsets are committed only for records that were printed and flushed: every few seconds, before partitions
//! are revoked, and on exit. After a crash, the next consumer therefore starts at the first record that may
//! not have been printed. For a partition without records, the start position is committed. Otherwise the
//! next consumer would reset to the end again and skip the records that were produced in between.

use super::output::Printer;
use super::reader::Reader;
use super::{Consume, ConsumeFailure, Origin, POLL_TIMEOUT};
use crate::commands::bootstrap::Target;
use crate::commands::progress::Waits;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use client::consumer::{Consumed, ConsumerConfig, Start};
use client::group::{Change, GroupConfig, Member, Offsets, TopicPartition};
use model::CollectByInsert;
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeSet;

/// Interval between offset commits.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout for committing offsets and for leaving the group.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a member without partitions waits before it counts as being at the end. In a cooperative
/// rebalance, a new member gets its partitions only in the second generation.
const EMPTY_ASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The conditions that a member reports waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    /// Joining the group.
    Group,
    /// Being assigned at least one partition.
    Assignment,
}

struct GroupConsumeLoop<'a> {
    rt: TokioRuntime,
    options: &'a Consume,
    group: &'a str,
    member: Member,
    reader: Reader<'a>,
    /// Offsets of printed records that are not committed yet.
    written: Offsets,
    /// The start positions of the assigned partitions that had no valid committed offset.
    starts: Offsets,
    /// Start positions that have been committed.
    committed_starts: Offsets,
    last_commit_at: Instant,
    /// Number of assigned partitions, or `None` before the first assignment.
    assigned_count: Option<usize>,
    /// When the current assignment arrived, or `None` during a rebalance.
    assigned_at: Option<Instant>,
    waits: Waits<Wait>,
}

/// Consumes until an exit condition is met or a signal arrives, then leaves the group.
pub async fn read<'a>(
    rt: TokioRuntime,
    options: &'a Consume,
    Target { cluster, security, .. }: Target,
    group: &'a str,
    reader: Reader<'a>,
    mut signals: Signals,
    printer: &mut Printer<'_>,
) -> Result<(), ConsumeFailure> {
    let config = GroupConfig { auto_commit: None, ..GroupConfig::new(group, reader.topics.clone()) };
    let isolation = options.isolation_level.into();
    let member = Member::start_secured(&rt, cluster, security, ConsumerConfig::default(), config, isolation)
        .expect("the group and topic names are not empty");
    let mut consume_loop = GroupConsumeLoop {
        last_commit_at: rt.now(),
        rt,
        options,
        group,
        member,
        reader,
        written: Offsets::new(),
        starts: Offsets::new(),
        committed_starts: Offsets::new(),
        assigned_count: None,
        assigned_at: None,
        waits: Waits::new(),
    };
    let ended = tokio::select! { biased;
        () = signals.next() => options.interrupted(),
        ended = consume_loop.run(printer) => ended,
    };
    consume_loop.commit().await;
    let GroupConsumeLoop { member, rt, .. } = consume_loop;
    member.leave(rt.now() + REQUEST_TIMEOUT).await;
    ended
}

impl GroupConsumeLoop<'_> {
    /// The poll loop. If its future is dropped, [`Self::written`] has exactly the printed records.
    async fn run(&mut self, printer: &mut Printer<'_>) -> Result<(), ConsumeFailure> {
        let mut remaining = self.options.max_messages.unwrap_or(u64::MAX);
        while remaining > 0 && !self.is_at_end() {
            self.reader.locate_ends().await?;
            tokio::select! { biased;
                change = self.member.poll_change(self.rt.now() + 2 * POLL_TIMEOUT) => {
                    if let Some(change) = change.map_err(ConsumeFailure::Group)? {
                        self.on_rebalance(change).await;
                    }
                }
                records = self.reader.poll() => remaining -= self.write(&records?, remaining, printer).await?,
            }
            // At the limit, some polled records may not have been printed.
            if remaining > 0 && !self.reader.ends.is_empty() {
                self.starts.extend(self.reader.resolved_starts());
                self.written.extend(self.reader.unassign_finished());
            }
            let now = self.rt.now();
            if now - self.last_commit_at >= COMMIT_INTERVAL {
                self.commit().await;
            }
            self.report_waits(now);
            let is_complete = remaining == 0 || self.assigned_at.is_some() && self.reader.is_finished();
            match self.reader.check_idle_timeout() {
                Err(_) if is_complete => break,
                result => result?,
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Whether the member has an assignment, and all its partitions have reached their ends.
    fn is_at_end(&self) -> bool {
        let Some(assigned_at) = self.assigned_at.filter(|_| self.reader.is_finished()) else { return false };
        self.assigned_count != Some(0)
            || self.reader.has_ends() && self.rt.now() - assigned_at >= EMPTY_ASSIGNMENT_TIMEOUT
    }

    /// Prints up to `limit` records and returns how many it printed.
    async fn write(
        &mut self,
        records: &[Consumed],
        limit: u64,
        printer: &mut Printer<'_>,
    ) -> Result<u64, ConsumeFailure> {
        let records = &records[..records.len().min(usize::try_from(limit).unwrap_or(usize::MAX))];
        let (printed, result) = printer.print(records).await;
        self.reader.printed(records);
        let read = |record: &Consumed| ((record.topic.clone(), record.partition), record.progress());
        self.written.extend(records[..printed].iter().map(read));
        result.map(|()| printed as u64)
    }

    async fn on_rebalance(&mut self, change: Change) {
        self.assigned_at = None;
        match change {
            Change::Assigned(assignment) => {
                let default = match self.options.start() {
                    Some(Origin::At(start)) => start,
                    _ => Start::Latest,
                };
                for (partition, committed) in &assignment.added {
                    self.reader.assign(partition, committed.map_or(default, Start::After));
                }
                self.assigned_count = Some(assignment.kept.len() + assignment.added.len());
                self.assigned_at = Some(self.rt.now());
            }
            Change::Revoked(partitions) => {
                self.commit().await;
                self.drop_partitions(&partitions);
            }
            Change::Lost(partitions) => self.drop_partitions(&partitions),
        }
    }

    /// Drops the partitions that this member no longer owns. Their new owner may commit later offsets.
    fn drop_partitions(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.reader.unassign(partition);
            self.written.remove(partition);
            self.starts.remove(partition);
            self.committed_starts.remove(partition);
        }
    }

    /// Commits the pending offsets. If the commit fails, the partition's next owner reads those records
    /// again.
    async fn commit(&mut self) {
        self.last_commit_at = self.rt.now();
        self.starts.extend(self.reader.resolved_starts());
        let due = due(&self.written, &self.starts, &self.committed_starts);
        if due.is_empty() {
            return;
        }
        let until = self.rt.now() + REQUEST_TIMEOUT;
        match self.member.commit(&due, until).await {
            Ok(()) => {
                self.written.clear();
                self.committed_starts = self.starts.clone();
            }
            // The next commit includes these offsets or later ones.
            Err(error) => eprintln_escaped!("offset commit failed: {error}"),
        }
    }

    /// Prints progress messages for long waits.
    fn report_waits(&mut self, now: Instant) {
        let waits = match self.assigned_count {
            None => BTreeSet::from([Wait::Group]),
            Some(0) => BTreeSet::from([Wait::Assignment]),
            Some(_) => BTreeSet::new(),
        };
        for wait in self.waits.update(&waits, now) {
            match wait {
                Wait::Group => eprintln_escaped!("waiting to join group {}", self.group),
                Wait::Assignment => {
                    eprintln_escaped!(
                        "all partitions are assigned to other members of group {}: waiting for an \
                         assignment",
                        self.group
                    )
                }
            }
        }
    }
}

/// The offsets to commit: the position after the printed records or, for a partition without any, its start
/// position unless that is already committed.
fn due(written: &Offsets, starts: &Offsets, committed_starts: &Offsets) -> Offsets {
    let new = starts.iter().filter(|(partition, start)| committed_starts.get(*partition) != Some(*start));
    let mut due: Offsets = new.map(|(partition, start)| (partition.clone(), *start)).collect_by_insert();
    due.extend(written.clone());
    due
}

#[cfg(test)]
#[path = "group_test.rs"]
mod tests;
