//! `tidemark consume --group`: consumes as a member of a consumer group, with at-least-once delivery.
//!
//! Offsets are committed only for records that were printed and flushed: every few seconds, before partitions
//! are revoked, and on exit. After a crash, the next consumer therefore starts at the first record that may
//! not have been printed. For a partition without records, the start position is committed. Otherwise the
//! next consumer would reset to the end again and skip the records that were produced in between.

use super::bootstrap::Target;
use super::consume::{Consume, ConsumeFailure, POLL_TIMEOUT};
use super::consume_output::Printer;
use super::progress::Waits;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use client::consumer::{Consumed, ConsumerConfig, Reset};
use client::group::{Change, GroupConfig, Member, Offsets, Polled, TopicPartition};
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeSet;

/// Interval between offset commits.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// Timeout for committing offsets and for leaving the group.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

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
    /// Offsets of printed records that are not committed yet.
    written: Offsets,
    /// Start positions that have been committed.
    committed_starts: Offsets,
    /// Partitions revoked or lost since the last assignment. Their new owner may already have committed later
    /// offsets.
    revoked: Vec<TopicPartition>,
    last_commit_at: Instant,
    /// When the last record arrived.
    last_record_at: Instant,
    /// Number of assigned partitions, or `None` before the first assignment.
    assigned_count: Option<usize>,
    waits: Waits<Wait>,
}

/// Consumes until an exit condition is met or a signal arrives, then leaves the group.
pub async fn read(
    rt: TokioRuntime,
    options: &Consume,
    Target { cluster, security, .. }: Target,
    group: &str,
    printer: &mut Printer<'_>,
) -> Result<(), ConsumeFailure> {
    let reset = if options.from_beginning { Reset::Earliest } else { Reset::Latest };
    let consumer = ConsumerConfig { reset, ..ConsumerConfig::default() };
    let config = GroupConfig { auto_commit: None, ..GroupConfig::new(group, vec![options.topic.clone()]) };
    let member =
        Member::start_secured(&rt, cluster, security, consumer, config, options.isolation_level.into())
            .expect("the group and topic names are not empty");
    let now = rt.now();
    let (written, committed_starts, waits) = (Offsets::new(), Offsets::new(), Waits::new());
    let mut consume_loop = GroupConsumeLoop {
        rt,
        options,
        group,
        member,
        written,
        committed_starts,
        revoked: Vec::new(),
        last_commit_at: now,
        last_record_at: now,
        assigned_count: None,
        waits,
    };
    let ended = consume_loop.run(printer).await;
    consume_loop.commit().await;
    let GroupConsumeLoop { member, rt, .. } = consume_loop;
    member.leave(rt.now() + REQUEST_TIMEOUT).await;
    ended
}

impl GroupConsumeLoop<'_> {
    async fn run(&mut self, printer: &mut Printer<'_>) -> Result<(), ConsumeFailure> {
        let mut signals = Signals::listen();
        let mut remaining = self.options.max_messages.unwrap_or(u64::MAX);
        while remaining > 0 {
            let polled = tokio::select! { biased;
                () = signals.next() => break,
                polled = self.member.poll(self.rt.now() + POLL_TIMEOUT) => polled.map_err(ConsumeFailure::Group)?,
            };
            match polled {
                Polled::Change(change) => self.on_rebalance(change).await,
                Polled::Records(records) => tokio::select! { biased;
                    printed = self.write(&records, remaining, printer) => remaining -= printed?,
                    () = signals.next() => break,
                },
            }
            let now = self.rt.now();
            if now - self.last_commit_at >= COMMIT_INTERVAL {
                self.commit().await;
            }
            self.report_waits(now);
            let idle_timeout = self.options.timeout_ms.map(Duration::from_millis);
            if idle_timeout.is_some_and(|timeout| now - self.last_record_at >= timeout) {
                break;
            }
        }
        Ok(())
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
        let read = |record: &Consumed| ((record.topic.clone(), record.partition), record.progress());
        self.written.extend(records[..printed].iter().map(read));
        if !records.is_empty() {
            self.last_record_at = self.rt.now();
        }
        result.map(|()| printed as u64)
    }

    async fn on_rebalance(&mut self, change: Change) {
        match change {
            Change::Assigned(assignment) => {
                self.assigned_count = Some(assignment.kept.len() + assignment.added.len());
                self.revoked.clear();
            }
            Change::Revoked(partitions) => {
                self.commit().await;
                self.drop_partitions(&partitions);
            }
            Change::Lost(partitions) => self.drop_partitions(&partitions),
        }
    }

    /// Drops the offsets of partitions that this member no longer owns.
    fn drop_partitions(&mut self, partitions: &[TopicPartition]) {
        self.written.retain(|partition, _| !partitions.contains(partition));
        self.committed_starts.retain(|partition, _| !partitions.contains(partition));
        self.revoked.extend_from_slice(partitions);
    }

    /// Commits the pending offsets. If the commit fails, the partition's next owner reads those records
    /// again.
    async fn commit(&mut self) {
        self.last_commit_at = self.rt.now();
        let mut starts = self.member.starts().await;
        // The member still lists revoked partitions until its next poll.
        starts.retain(|partition, _| !self.revoked.contains(partition));
        let due = due(&self.written, &starts, &self.committed_starts);
        if due.is_empty() {
            return;
        }
        let until = self.rt.now() + REQUEST_TIMEOUT;
        match self.member.commit(&due, until).await {
            Ok(()) => {
                self.written.clear();
                self.committed_starts = starts;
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
    let mut due: Offsets = new.map(|(partition, start)| (partition.clone(), *start)).collect();
    due.extend(written.clone());
    due
}

#[cfg(test)]
#[path = "consume_group_test.rs"]
mod tests;
