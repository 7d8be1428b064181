//! `tidemark consume --group`: the topic's records are shared with the other members of a group, and none is passed over.
//!
//! What has been written is committed: after the output was flushed, every few seconds, before partitions go to others, and at the
//! end. So whoever reads on after a crash begins with what may not have been written. Where nothing has come yet it is committed
//! where the reading began: else whoever reads on would begin at the end again, and pass over what has come meanwhile.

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

/// Between commits, while records come.
const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// How long a commit may take, and how long it may take to leave.
const PATIENCE: Duration = Duration::from_secs(5);

/// What a member can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    /// To be let in.
    Group,
    /// A partition that no other member reads.
    Share,
}

struct Copy<'a> {
    rt: TokioRuntime,
    how: &'a Consume,
    group: &'a str,
    member: Member,
    /// What has been written and is not committed.
    written: Offsets,
    /// Where reading has begun, as far as that was committed.
    begun: Offsets,
    /// Partitions that it has given up, until it has others: the next reader may have got on by now.
    left: Vec<Place>,
    committed: Instant,
    /// When a record came last.
    last: Instant,
    /// How many partitions it has; none before it is in the group.
    share: Option<usize>,
    waits: Waits<Wait>,
}

/// Reads until it is enough, or a signal comes, and then leaves the group.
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

    /// Writes up to `most` records; how many it were.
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

    /// These are others' now.
    fn forget(&mut self, gone: &[Place]) {
        self.written.retain(|place, _| !gone.contains(place));
        self.begun.retain(|place, _| !gone.contains(place));
        self.left.extend_from_slice(gone);
    }

    /// Commits what is due. What can't be committed is read again, by whoever reads it next.
    async fn commit(&mut self) {
        self.committed = self.rt.now();
        let mut starts = self.member.starts().await;
        // The member has them until it polls.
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
            // The same offsets, or later ones, are committed next time.
            Err(error) => eprintln_escaped!("not committed: {error}"),
        }
    }

    /// Says what is waited for.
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

/// What is to be committed: how far was written, and of partitions of which nothing was, where their reading began, unless that
/// is committed.
fn due(written: &Offsets, starts: &Offsets, begun: &Offsets) -> Offsets {
    let new = starts.iter().filter(|(place, start)| begun.get(*place) != Some(*start));
    let mut due: Offsets = new.map(|(place, start)| (place.clone(), *start)).collect();
    due.extend(written.clone());
    due
}

#[cfg(test)]
#[path = "consume_group_test.rs"]
mod tests;
