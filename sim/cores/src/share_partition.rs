//! Compares a share-partition with a model of single offsets, through failed writes and new leaders.

use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use coordinator::share_partition::*;
use coordinator::share_state::{DeliveryState, StateBatch, combine};
use model::Instant;
use model::time::Duration;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    limits: Limits,
    log: Vec<LogBatch>,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Fetch {
        member: u8,
        demand: Demand,
        batches: usize,
    },
    /// Acknowledges offsets, counted from the member's first.
    Acknowledge {
        member: u8,
        skip: i64,
        more: i64,
        kind: AcknowledgeType,
    },
    Close(u8),
    Wait(u64),
    Write {
        is_stored: bool,
        is_confirmed: bool,
    },
    NewLeader,
    /// The response with the last acquisition is not sent.
    Withdraw,
    /// The response with the last acquisition is sent now.
    RestartLocks,
    /// Retention deletes this many more offsets.
    DeleteRecords(i64),
    /// Compaction removes a batch, counted from the start offset. It never removes the last one.
    Compact(usize),
    /// The lock duration changes to this many seconds.
    LockDuration(u64),
    /// The group gets or loses its dead-letter topic.
    DeadLetterTopic(bool),
    /// The leader writes up to this many dead letters.
    WriteDeadLetters(usize),
}

fn steps() -> Kinds<Step> {
    kinds![
        6 => (0..3u8, 1..9i64, any::<bool>(), 1..5usize).prop_map(|(member, records, whole, batches)| {
            Step::Fetch { member, demand: Demand { records, whole_batches: whole }, batches }
        }),
        8 => (0..3u8, 0..2i64, 0..4i64, select(&AcknowledgeType::ALL[..]))
            .prop_map(|(member, skip, more, kind)| Step::Acknowledge { member, skip, more, kind }),
        1 => (0..3u8).prop_map(Step::Close),
        2 => (1..8u64).prop_map(Step::Wait),
        4 => (0..4).prop_map(|outcome| Step::Write { is_stored: outcome > 0, is_confirmed: outcome > 1 }),
        1 => Just(Step::NewLeader),
        1 => Just(Step::Withdraw),
        1 => Just(Step::RestartLocks),
        1 => (1..4i64).prop_map(Step::DeleteRecords),
        1 => (0..4usize).prop_map(Step::Compact),
        1 => (1..20u64).prop_map(Step::LockDuration),
        2 => prop::bool::weighted(0.8).prop_map(Step::DeadLetterTopic),
        3 => (1..6usize).prop_map(Step::WriteDeadLetters),
    ]
}

/// A log with gaps and batches that are not deliverable.
fn log() -> impl Strategy<Value = Vec<LogBatch>> {
    vec((prop_oneof![4 => Just(0i64), 1 => 1..20i64], 0..6i64, prop::bool::weighted(0.8)), 1..60).prop_map(
        |all| {
            let mut next = 0;
            let batch = |(gap, more, is_deliverable)| {
                let first = next + gap;
                next = first + more + 1;
                LogBatch { first, last: first + more, is_deliverable }
            };
            all.into_iter().map(batch).collect()
        },
    )
}

pub(crate) struct Model {
    limits: Limits,
    /// The last acquisition, and its member.
    acquired: (u8, Vec<Acquired>),
    log: Vec<LogBatch>,
    partition: SharePartition,
    now: Instant,
    log_start: i64,
    stored: (i64, Vec<StateBatch>),
    locks: BTreeMap<i64, (u8, Instant)>,
    /// Each offset's last delivery count at this leader, or else the stored one.
    deliveries: BTreeMap<i64, i16>,
    /// Offsets that this leader must not deliver.
    complete: BTreeSet<i64>,
    /// Offsets that no leader may deliver.
    confirmed: BTreeSet<i64>,
    /// Offsets that any leader has completed, and that therefore need no further delivery.
    ever_complete: BTreeSet<i64>,
    has_dead_letter_topic: bool,
    /// The offsets whose dead letters this leader must write.
    archiving: BTreeMap<i64, DeadLetterCause>,
    /// The offsets whose dead letters any leader has written.
    dead_letters: BTreeSet<i64>,
}

impl Model {
    /// Checks that the start offset has passed the complete records, and that a fetch skips no available one.
    fn next_fetch_offset(&self) -> Checked<Option<i64>> {
        let (start, from) =
            (self.partition.summary().start_offset, self.partition.next_fetch_offset(&self.limits));
        let is_complete = self.complete.contains(&start) && !self.archiving.contains_key(&start);
        ensure!(!is_complete, "the start offset stays at the complete record {start}");
        for offset in start..from.unwrap_or(start + self.limits.in_flight_max) {
            let is_taken = self.locks.contains_key(&offset) || self.complete.contains(&offset);
            ensure!(is_taken || !self.is_deliverable(offset), "a fetch skips the available record {offset}");
        }
        Ok(from)
    }

    fn is_deliverable(&self, offset: i64) -> bool {
        let batch = self.log.get(self.log.partition_point(|it| it.last < offset));
        offset >= self.log_start && batch.is_some_and(|it| it.is_deliverable && it.first <= offset)
    }

    /// Notes that the share coordinator has all changes, and checks its delivery counts.
    fn confirm(&mut self) -> Checked {
        self.confirmed.clone_from(&self.complete);
        ensure_eq!(self.stored.0, self.partition.summary().start_offset);
        for (offset, count) in self.deliveries.range(self.stored.0..) {
            let stored = self.stored.1.iter().find(|it| (it.first..=it.last).contains(offset));
            let ended = count - i16::from(self.locks.contains_key(offset));
            ensure_eq!(
                stored.map_or(0, |it| it.deliveries),
                ended,
                "{offset} has a wrong stored delivery count"
            );
        }
        Ok(())
    }

    fn fetch(&mut self, member: u8, demand: Demand, batches: usize) -> Checked {
        let Some(from) = self.next_fetch_offset()? else { return Ok(()) };
        if from < self.log_start {
            return self.run(Step::DeleteRecords(0));
        }
        let read: Vec<_> =
            self.log.iter().filter(|batch| batch.last >= from).take(batches).copied().collect();
        let acquired =
            self.partition.acquire(&member.to_string().into(), &read, demand, &self.limits, self.now);
        ensure!(
            !self.is_deliverable(from) || acquired.first().is_some_and(|it| it.first == from),
            "{from} is not acquired"
        );
        let count: i64 = acquired.iter().map(|it| it.last - it.first + 1).sum();
        ensure!(demand.whole_batches || count <= demand.records);
        let start = self.partition.summary().start_offset;
        self.acquired = (member, acquired.clone());
        for it in acquired {
            for offset in it.first..=it.last {
                ensure!(
                    read.iter()
                        .any(|batch| batch.is_deliverable && (batch.first..=batch.last).contains(&offset))
                );
                ensure!(!self.complete.contains(&offset), "{offset} is delivered after its completion");
                let before = self.locks.insert(offset, (member, self.now + self.limits.lock_duration));
                ensure_eq!(before, None, "two members hold {offset}");
                let before = self.deliveries.insert(offset, it.deliveries);
                ensure_eq!(before.unwrap_or(0) + 1, it.deliveries);
                ensure!(it.deliveries <= self.limits.deliveries_max);
                ensure!(offset >= self.log_start && offset < start + self.limits.in_flight_max + 5);
            }
        }
        Ok(())
    }

    fn acknowledge(&mut self, member: u8, it: Acknowledgement) -> Checked {
        let offsets = it.first.max(self.partition.summary().start_offset)..=it.last;
        let holds =
            offsets.clone().all(|offset| self.locks.get(&offset).is_some_and(|lock| lock.0 == member));
        let holds =
            holds && (offsets.is_empty() || it.kind != AcknowledgeType::Renew || self.limits.may_renew);
        // One invalid acknowledgement rejects the whole request.
        let invalid = Acknowledgement { first: self.log_end() + 9, last: self.log_end() + 9, ..it };
        ensure!(
            self.partition.acknowledge(&member.to_string(), &[it, invalid], &self.limits, self.now).is_err()
        );
        let result = self.partition.acknowledge(&member.to_string(), &[it], &self.limits, self.now);
        ensure_eq!(result.is_ok(), holds, "{it:?}: {result:?}");
        for offset in offsets.filter(|_| holds) {
            match it.kind {
                AcknowledgeType::Renew => {
                    self.locks.insert(offset, (member, self.now + self.limits.lock_duration));
                }
                kind => self.unlock(offset, kind),
            }
        }
        Ok(())
    }

    fn unlock(&mut self, offset: i64, kind: AcknowledgeType) {
        self.locks.remove(&offset);
        if kind != AcknowledgeType::Release || self.deliveries[&offset] == self.limits.deliveries_max {
            self.complete.insert(offset);
            self.ever_complete.insert(offset);
            let cause = match kind {
                AcknowledgeType::Reject => DeadLetterCause::Rejected,
                AcknowledgeType::Release => DeadLetterCause::DeliveryLimit,
                _ => return,
            };
            self.archiving.extend(self.has_dead_letter_topic.then_some((offset, cause)));
        }
    }

    fn write_dead_letters(&mut self, count: usize) -> Checked {
        let letters = Vec::from_iter(self.partition.dead_letters(&self.limits).take(count));
        for &DeadLetter { offset, deliveries, cause } in &letters {
            ensure_eq!(self.archiving.remove(&offset), Some(cause), "{offset} has a wrong dead letter");
            ensure_eq!(self.deliveries[&offset], deliveries);
            ensure!(self.stored_archiving().contains(&offset), "{offset} is not stored as archiving");
            self.dead_letters.insert(offset);
        }
        self.partition.finish_dead_letters(letters.len());
        Ok(())
    }

    fn stored_archiving(&self) -> BTreeSet<i64> {
        let batches = self.stored.1.iter().filter(|it| it.state == DeliveryState::Archiving);
        batches.flat_map(|it| it.first..=it.last).collect()
    }

    fn write(&mut self, is_stored: bool, is_confirmed: bool) -> Checked {
        let (changes, before) = (self.partition.start_write(), self.stored_archiving());
        if is_stored {
            let batches = self.stored.1.iter().chain(&changes.batches).copied();
            self.stored = (changes.start_offset, combine(batches, changes.start_offset));
            let complete = self.stored.1.iter().filter(|it| it.state.is_complete());
            let complete: i64 = complete.map(|it| it.last - it.first + 1).sum();
            ensure_eq!(complete, i64::from(changes.complete_count));
            let after = self.stored_archiving();
            ensure!(after.iter().eq(self.archiving.keys()), "{after:?} are stored as archiving");
            ensure!((&before - &after).is_subset(&self.dead_letters), "a dead letter of {before:?} is lost");
        }
        if !is_confirmed {
            self.partition.repeat_write(changes);
            return Ok(());
        }
        self.partition.write_succeeded();
        self.confirm()
    }

    fn replace_leader(&mut self) {
        self.partition = SharePartition::load(self.stored.0, &self.stored.1);
        self.partition.enable_dead_letters(self.has_dead_letter_topic);
        self.partition.skip_to(self.log_start);
        (self.locks, self.deliveries, self.acquired) = Default::default();
        self.complete = self.confirmed.clone();
        for it in &self.stored.1 {
            self.deliveries.extend((it.first..=it.last).map(|offset| (offset, it.deliveries)));
            self.complete.extend((it.first..=it.last).filter(|_| it.state != DeliveryState::Available));
        }
        let with_cause = |offset| match self.deliveries[&offset] == self.limits.deliveries_max {
            true => (offset, DeadLetterCause::DeliveryLimit),
            false => (offset, DeadLetterCause::Rejected),
        };
        self.archiving = self.stored_archiving().into_iter().map(with_cause).collect();
    }

    fn release_where(&mut self, ends: impl Fn(u8, Instant) -> bool) {
        for (offset, _) in self.locks.clone().into_iter().filter(|(_, lock)| ends(lock.0, lock.1)) {
            self.unlock(offset, AcknowledgeType::Release);
        }
    }

    fn log_end(&self) -> i64 {
        self.log.last().map_or(0, |batch| batch.last + 1)
    }

    fn run(&mut self, step: Step) -> Checked {
        match step {
            Step::Fetch { member, demand, batches } => self.fetch(member, demand, batches)?,
            Step::Acknowledge { member, skip, more, kind } => {
                let first = self.locks.iter().find(|(_, lock)| lock.0 == member).map_or(0, |it| *it.0) + skip;
                self.acknowledge(member, Acknowledgement { first, last: first + more, kind })?;
            }
            Step::Close(member) => {
                self.partition.release_member(&member.to_string(), &self.limits);
                self.release_where(|holder, _| holder == member);
            }
            Step::Wait(seconds) => {
                let now = self.now + Duration::from_secs(seconds);
                self.now = now;
                if self.partition.next_deadline().is_some_and(|deadline| deadline <= now) {
                    self.partition.expire_locks(now, &self.limits);
                }
                self.release_where(|_, until| until <= now);
            }
            Step::Withdraw | Step::RestartLocks => {
                let (member, acquired) = std::mem::take(&mut self.acquired);
                let withdraws = matches!(step, Step::Withdraw);
                match withdraws {
                    true => self.partition.withdraw(&member.to_string(), &acquired),
                    false => {
                        self.partition.restart_locks(&member.to_string(), &acquired, &self.limits, self.now)
                    }
                }
                for offset in acquired.iter().flat_map(|it| it.first..=it.last) {
                    if !withdraws {
                        self.locks
                            .entry(offset)
                            .and_modify(|lock| lock.1 = self.now + self.limits.lock_duration);
                    } else if self.locks.remove(&offset).is_some() {
                        self.deliveries.entry(offset).and_modify(|count| *count -= 1);
                    }
                }
            }
            Step::DeleteRecords(count) => {
                self.log_start = self.log_end().min(self.log_start + count);
                self.partition.skip_to(self.log_start);
                let kept = self.archiving.keys().next().map_or(self.log_start, |it| self.log_start.min(*it));
                ensure!(self.partition.summary().start_offset >= kept, "deleted records are not skipped");
                self.locks = self.locks.split_off(&kept);
            }
            Step::Compact(skip) => {
                let start = self.partition.summary().start_offset;
                let at = self.log.partition_point(|batch| batch.last < start) + skip;
                if at + 1 < self.log.len() {
                    self.log.remove(at);
                }
            }
            Step::LockDuration(seconds) => self.limits.lock_duration = Duration::from_secs(seconds),
            Step::Write { .. } if !self.partition.has_changes() => self.confirm()?,
            Step::Write { is_stored, is_confirmed } => self.write(is_stored, is_confirmed)?,
            Step::NewLeader => self.replace_leader(),
            Step::DeadLetterTopic(exists) => {
                self.has_dead_letter_topic = exists;
                self.partition.enable_dead_letters(exists);
            }
            Step::WriteDeadLetters(count) => self.write_dead_letters(count)?,
        }
        ensure_eq!(self.partition.archiving_count(), self.archiving.len() as i64);
        ensure_eq!(self.partition.summary().acquired, self.locks.len() as i64);
        Ok(())
    }
}

impl Machine for Model {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let limits = (1..20u64, 2..7i16, 1..30i64, prop::bool::weighted(0.8)).prop_map(
            |(seconds, deliveries_max, in_flight_max, may_renew)| Limits {
                lock_duration: Duration::from_secs(seconds),
                deliveries_max,
                in_flight_max,
                may_renew,
            },
        );
        fields!(Setup { limits, log: log() }).boxed()
    }

    fn operations() -> Kinds<Step> {
        steps()
    }

    fn create(Setup { limits, log }: Setup) -> Checked<Model> {
        let (acquired, stored, locks, deliveries, complete, confirmed, ever_complete) = Default::default();
        Ok(Model {
            limits,
            acquired,
            log,
            partition: SharePartition::load(0, &[]),
            now: Instant(0),
            log_start: 0,
            stored,
            locks,
            deliveries,
            complete,
            confirmed,
            ever_complete,
            has_dead_letter_topic: false,
            archiving: BTreeMap::new(),
            dead_letters: BTreeSet::new(),
        })
    }

    fn apply(&mut self, step: Step) -> Checked {
        self.run(step)
    }

    fn finish(&mut self) -> Checked {
        self.run(Step::Wait(20))?;
        self.write(true, true)?;
        self.write_dead_letters(usize::MAX)?;
        for _ in self.partition.summary().start_offset..self.log_end() {
            self.fetch(0, Demand { records: 5, whole_batches: false }, 2)?;
            for first in self.locks.clone().into_keys() {
                self.acknowledge(0, Acknowledgement { first, last: first, kind: AcknowledgeType::Accept })?;
            }
        }
        for offset in self.log.iter().filter(|batch| batch.is_deliverable).flat_map(|it| it.first..=it.last) {
            ensure!(offset < self.log_start || self.ever_complete.contains(&offset), "{offset} is lost");
        }
        ensure_eq!(self.partition.summary().start_offset, self.log_end());
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{:?}", (&self.partition, self.limits, self.log.len()))
    }
}
