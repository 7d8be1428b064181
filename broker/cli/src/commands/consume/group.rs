//! `tidemark consume --group`: consumes as a member of a consumer group, with at-least-once delivery.
//!
//! Offsets are committed only for records that have left standard output: every few seconds, before
//! partitions are revoked, and on exit. After a crash, the next consumer therefore starts at the first record
//! that may not have arrived. For a partition without records, the start position is committed. Otherwise the
//! next consumer would start at the end again and skip the records that were produced in between.
//!
//! Only a group without any offset of a topic starts at its end. After that, a partition whose offset is
//! missing or no longer in the log continues at its first stored record.

use super::output::Printer;
use super::pipe::{Pipe, Unread};
use super::reader::Reader;
use super::{Consume, ConsumeFailure, Origin, POLL_TIMEOUT};
use crate::commands::bootstrap::Target;
use crate::commands::progress::Waits;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use client::consumer::{ConsumeError, ConsumeErrorKind, Consumed, ConsumerConfig, Progress, Start};
use client::group::{Assignment, Change, GroupConfig, Member, Offsets, TopicPartition};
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
/// How long the command waits at its end for the program after the pipe. It is the member's poll timeout.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(300);
/// Interval at which the command checks whether the pipe is empty.
const DRAIN_INTERVAL: Duration = Duration::from_millis(10);

/// The conditions that a member reports waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    /// Joining the group.
    Group,
    /// Being assigned at least one partition.
    Assignment,
    /// The program after the pipe reading the last records.
    Pipe,
}

struct GroupConsumeLoop<'a> {
    rt: TokioRuntime,
    options: &'a Consume,
    target: &'a Target,
    group: &'a str,
    member: Member,
    reader: Reader<'a>,
    pipe: Pipe,
    unread: Unread,
    /// Offsets of the records that have left standard output and are not committed yet.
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
    target: &'a Target,
    group: &'a str,
    reader: Reader<'a>,
    mut signals: Signals,
    printer: &mut Printer<'_>,
) -> Result<(), ConsumeFailure> {
    let pipe = Pipe::of_stdout().map_err(ConsumeFailure::Output)?;
    let (cluster, security) = (target.cluster.clone(), target.security.clone());
    let config = GroupConfig { auto_commit: None, ..GroupConfig::new(group, reader.topics.clone()) };
    let isolation = options.isolation_level.into();
    let member = Member::start_secured(&rt, cluster, security, ConsumerConfig::default(), config, isolation)
        .expect("the group and topic names are not empty");
    let mut consume_loop = GroupConsumeLoop {
        last_commit_at: rt.now(),
        rt,
        options,
        target,
        group,
        member,
        reader,
        pipe,
        unread: Unread::default(),
        written: Offsets::new(),
        starts: Offsets::new(),
        committed_starts: Offsets::new(),
        assigned_count: None,
        assigned_at: None,
        waits: Waits::new(),
    };
    let (mut ended, timeout) = tokio::select! { biased;
        () = signals.next() => (options.interrupted(), REQUEST_TIMEOUT),
        ended = consume_loop.run(printer) => (ended, DRAIN_TIMEOUT),
    };
    let is_stuck = tokio::select! { biased;
        () = signals.next() => false,
        is_in_time = consume_loop.drain(timeout) => !is_in_time && timeout == DRAIN_TIMEOUT,
    };
    consume_loop.commit().await;
    if !consume_loop.unread.is_empty() {
        let message = "the program after the pipe has not read all records: the group will get those again";
        match is_stuck && matches!(ended, Ok(()) | Err(ConsumeFailure::Idle)) {
            true => ended = Err(ConsumeFailure::Other(message.to_owned())),
            false => eprintln_escaped!("{message}"),
        }
    }
    let GroupConsumeLoop { member, rt, .. } = consume_loop;
    member.leave(rt.now() + REQUEST_TIMEOUT).await;
    ended
}

impl GroupConsumeLoop<'_> {
    /// The poll loop. If its future is dropped, [`Self::written`] and [`Self::unread`] have exactly the
    /// printed records.
    async fn run(&mut self, printer: &mut Printer<'_>) -> Result<(), ConsumeFailure> {
        let mut remaining = self.options.max_messages.unwrap_or(u64::MAX);
        while remaining > 0 && !self.is_at_end() {
            self.reader.locate_ends().await?;
            tokio::select! { biased;
                change = self.member.poll_change(self.rt.now() + 2 * POLL_TIMEOUT) => {
                    if let Some(change) = change.map_err(ConsumeFailure::Group)? {
                        self.on_rebalance(change).await?;
                    }
                }
                records = self.reader.poll() => match records {
                    Err(ConsumeFailure::Consumer(error)) => self.resume(error).await?,
                    records => remaining -= self.write(&records?, remaining, printer).await?,
                },
            }
            // At the limit, some polled records may not have been printed.
            if remaining > 0 && !self.reader.ends.is_empty() {
                self.starts.extend(self.reader.resolved_starts());
                for (partition, end) in self.reader.unassign_finished() {
                    self.unread.push(partition, end, 0);
                }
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
        for (record, bytes) in records[..printed].iter().zip(&printer.lengths) {
            self.unread.push((record.topic.clone(), record.partition), record.progress(), *bytes);
        }
        self.check_pipe();
        result.map(|()| printed as u64)
    }

    /// Makes the records that have left the pipe due for a commit.
    fn check_pipe(&mut self) {
        self.written.extend(self.unread.take_read(self.pipe.unread_bytes()));
    }

    /// Waits until the program after the pipe has read all records or has closed it. Returns false after
    /// `timeout`.
    async fn drain(&mut self, timeout: Duration) -> bool {
        let deadline = self.rt.now() + timeout;
        loop {
            self.check_pipe();
            let now = self.rt.now();
            if self.unread.is_empty() || now >= deadline {
                return self.unread.is_empty();
            }
            if now - self.last_commit_at >= COMMIT_INTERVAL {
                self.commit().await;
            }
            self.report(&BTreeSet::from([Wait::Pipe]), now);
            tokio::select! { biased;
                () = self.pipe.closed() => return true,
                () = self.rt.sleep_until(now + DRAIN_INTERVAL) => {}
            }
        }
    }

    /// Continues a partition whose position is no longer in its log, and reports that. Returns other errors.
    async fn resume(&mut self, error: ConsumeError) -> Result<(), ConsumeFailure> {
        let key = (error.topic.clone(), error.partition);
        let offset = match error.trouble {
            ConsumeErrorKind::Truncated { diverges_at: Some(offset) } => offset,
            ConsumeErrorKind::OutOfRange
            | ConsumeErrorKind::Truncated { .. }
            | ConsumeErrorKind::Recreated => {
                let isolation = self.options.isolation_level;
                self.reader.locate_in(std::slice::from_ref(&key), Start::Earliest, isolation).await?[&key]
            }
            _ => return Err(ConsumeFailure::Consumer(error)),
        };
        let (group, ConsumeError { topic, partition, offset: old, trouble }) = (self.group, &error);
        let cause = match *trouble == ConsumeErrorKind::OutOfRange && *old < offset {
            true => format!(
                "{topic}-{partition}: offsets {old} to {} were deleted before they were read",
                offset - 1
            ),
            false => error.to_string(),
        };
        eprintln_escaped!("{cause}; group {group} continues at offset {offset}");
        self.reader.assign(&key, Start::At(offset));
        self.unread.push(key, Progress { offset, leader_epoch: -1 }, 0);
        Ok(())
    }

    /// Starts to read the partitions that the assignment adds.
    async fn assign(&mut self, assignment: &Assignment) -> Result<(), ConsumeFailure> {
        let mut at_end = BTreeSet::new();
        if self.options.start().is_none() {
            let uncommitted = assignment.added.iter().filter(|(_, committed)| committed.is_none());
            at_end = self.unread_topics(uncommitted.map(|((topic, _), _)| topic).collect_by_insert()).await?;
        }
        for topic in &at_end {
            eprintln_escaped!(
                "group {} has no offsets of topic {topic}, and starts at its end: a new group with \
                 --from-beginning reads the existing records too",
                self.group
            );
        }
        for (partition, committed) in &assignment.added {
            let start = match (committed, self.options.start()) {
                (Some(committed), _) => Start::After(*committed),
                (None, Some(Origin::At(start))) => start,
                (None, _) if at_end.contains(&partition.0) => Start::Latest,
                (None, _) => Start::Earliest,
            };
            self.reader.assign(partition, start);
        }
        Ok(())
    }

    /// Those of `topics` for which the group has no committed offset in any partition.
    async fn unread_topics<'t>(
        &self,
        mut topics: BTreeSet<&'t String>,
    ) -> Result<BTreeSet<&'t String>, ConsumeFailure> {
        if topics.is_empty() {
            return Ok(topics);
        }
        let failed = |why: &dyn std::fmt::Display| {
            ConsumeFailure::Other(format!("cannot read the offsets of group {}: {why}", self.group))
        };
        let mut admin = self.target.connect(&self.rt).await.map_err(|why| failed(&why))?;
        let groups = admin.committed_offsets(&[self.group.to_owned()]).await.map_err(|why| failed(&why))?;
        for offsets in groups.into_values() {
            for partition in offsets.map_err(|why| failed(&why))?.into_keys() {
                topics.remove(&partition.topic);
            }
        }
        Ok(topics)
    }

    async fn on_rebalance(&mut self, change: Change) -> Result<(), ConsumeFailure> {
        self.assigned_at = None;
        match change {
            Change::Assigned(assignment) => {
                self.assign(&assignment).await?;
                self.assigned_count = Some(assignment.kept.len() + assignment.added.len());
                self.assigned_at = Some(self.rt.now());
            }
            Change::Revoked(partitions) => {
                self.drain(REQUEST_TIMEOUT).await;
                self.commit().await;
                self.drop_partitions(&partitions);
            }
            Change::Lost(partitions) => self.drop_partitions(&partitions),
        }
        Ok(())
    }

    /// Drops the partitions that this member no longer owns. Their new owner may commit later offsets.
    fn drop_partitions(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.reader.unassign(partition);
            self.unread.remove(partition);
            self.written.remove(partition);
            self.starts.remove(partition);
            self.committed_starts.remove(partition);
        }
    }

    /// Commits the pending offsets. If the commit fails, the partition's next owner reads those records
    /// again.
    async fn commit(&mut self) {
        self.last_commit_at = self.rt.now();
        self.check_pipe();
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
        self.report(&waits, now);
    }

    fn report(&mut self, waits: &BTreeSet<Wait>, now: Instant) {
        for wait in self.waits.update(waits, now) {
            match wait {
                Wait::Pipe => eprintln_escaped!("waiting for the program after the pipe to read the records"),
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
