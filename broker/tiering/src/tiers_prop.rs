//! Three replicas copy and delete segments through clean and unclean elections.
//!
//! A former leader goes on acting as one, each replica reads the metadata topic with its own delay, and any
//! started copy may finish at any time. No replica may lose an offset or read another log's record.

use crate::SegmentState::*;
use crate::fixture::*;
use crate::*;
use model::{EpochStart, LeaderEpoch, Offset, Timestamp, Uuid};
use proptest::prelude::*;
use records::remote_log::RemoteLogRecord;
use std::collections::BTreeMap;

const NOW: Timestamp = Timestamp(0);
const FOREVER: Retention = Retention { bytes: None, ms: None };

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The leader appends a record, and those followers fetch whose bit is set.
    Append(u8),
    Roll,
    Elect,
    /// The replica replays this many records of the metadata topic.
    Replay(usize),
    StartCopy,
    FinishCopy(usize),
    ExpireLocal,
    /// The leader keeps this many offsets.
    Expire(u64),
    Delete(usize),
}

#[derive(Default)]
struct Replica {
    /// The leader epoch of each offset from 0. With its offset, it identifies a record.
    records: Vec<i32>,
    start: i64,
    /// The base offsets of the local segments.
    bases: Vec<i64>,
    known: RemoteLogs,
    replayed: usize,
}

#[derive(Default)]
struct Cluster {
    replicas: [Replica; 3],
    leader: usize,
    epoch: i32,
    topic: Vec<RemoteLogRecord>,
    /// Each attempt, with the whole log up to its end.
    copies: BTreeMap<Uuid, (RemoteSegment, Vec<i32>)>,
    /// The highest log start offset that a leader has set.
    start: i64,
}

impl Replica {
    fn end(&self) -> i64 {
        self.records.len() as i64
    }

    fn epochs(&self, from: i64, below: i64) -> Vec<EpochStart> {
        let is_start = |at: &i64| *at == from || self.records[*at as usize] != self.records[*at as usize - 1];
        let start = |at| EpochStart { epoch: LeaderEpoch(self.records[at as usize]), start: Offset(at) };
        (from..below).filter(is_start).map(start).collect()
    }

    fn with_tiers<T>(&self, logs: &RemoteLogs, action: impl FnOnce(Tiers<'_>) -> T) -> T {
        let epochs = self.epochs(self.start, self.end());
        action(tiers(logs, [self.start, self.bases[0].max(self.start), self.end()], &epochs))
    }

    fn segments(&self) -> Vec<LocalSegment> {
        let ends = self.bases[1..].iter().copied().chain([self.end()]);
        let segment = |(base, end): (&i64, i64)| LocalSegment {
            base: Offset(*base),
            end: Offset(end),
            bytes: 10 * (end - base) as u64,
            max_timestamp: NOW,
        };
        self.bases.iter().zip(ends).map(segment).collect()
    }

    fn fetch(&mut self, leader: &[i32], start: i64) {
        let common =
            self.records.iter().zip(leader).take_while(|(ours, theirs)| ours == theirs).count() as i64;
        self.bases.retain(|base| *base <= common);
        if self.bases.is_empty() {
            self.bases.push(common);
        }
        (self.records, self.start) = (leader.to_vec(), self.start.min(common).max(start));
    }
}

impl Cluster {
    fn apply(&mut self, at: usize, step: Step) {
        let replica = &mut self.replicas[at];
        match step {
            Step::Append(fetching) => {
                self.replicas[self.leader].records.push(self.epoch);
                let Replica { records, start, .. } = &self.replicas[self.leader];
                let (records, start) = (records.clone(), *start);
                (0..3)
                    .filter(|it| fetching & (1 << it) != 0)
                    .for_each(|it| self.replicas[it].fetch(&records, start));
            }
            Step::Roll if replica.bases.last() < Some(&replica.end()) => replica.bases.push(replica.end()),
            Step::Roll => {}
            Step::Elect => (self.leader, self.epoch) = (at, self.epoch + 1),
            Step::Replay(count) => {
                for record in self.topic[replica.replayed..].iter().take(count) {
                    let _ = replica.known.replay(record);
                    replica.replayed += 1;
                }
            }
            Step::StartCopy => self.start_copy(at),
            Step::FinishCopy(pick) => {
                let recent = self.copies.values().rev().nth(pick);
                self.topic.extend(recent.map(|(segment, _)| segment.changed(&partition(), CopyFinished, BY)));
            }
            Step::ExpireLocal => {
                let nothing = Retention { bytes: Some(0), ms: None };
                let start = replica
                    .with_tiers(&replica.known, |it| it.local_start_after(&replica.segments(), nothing, NOW));
                let first = replica.bases.partition_point(|base| *base <= start.0) - 1;
                replica.bases.drain(..first);
            }
            Step::Expire(offsets) if at == self.leader => {
                let (limit, local) = (
                    Retention { bytes: Some(10 * offsets), ms: None },
                    replica.end() - replica.bases[0].max(replica.start),
                );
                let start = replica
                    .with_tiers(&replica.known, |it| it.log_start_after(10 * local as u64, limit, NOW))
                    .0;
                assert!(
                    start == replica.start || replica.end() - start >= offsets as i64,
                    "retention has kept too little"
                );
                (replica.start, self.start) = (start, self.start.max(start));
            }
            Step::Expire(_) => {}
            Step::Delete(pick) => {
                let found =
                    replica.with_tiers(&replica.known, |it| it.deletable(FOREVER, NOW).nth(pick).cloned());
                let next = |it: &RemoteSegment| {
                    if it.state == DeleteStarted { DeleteFinished } else { DeleteStarted }
                };
                self.topic.extend(found.map(|it| it.changed(&partition(), next(&it), BY)));
            }
        }
    }

    fn start_copy(&mut self, at: usize) {
        let (replica, lag) = (&self.replicas[at], CopyLag { bytes: 0, ms: 0 });
        let next = replica
            .with_tiers(&replica.known, |it| it.next_copy(&replica.segments(), it.local.end, lag, NOW));
        let Some(LocalSegment { base, end, .. }) = next else { return };
        let epochs = replica.epochs(base.0.max(replica.start), end.0).into();
        let copy = RemoteSegment { epochs, ..segment(self.copies.len() as u64, base.0..end.0, &[]) };
        self.topic.push(copy.started(&partition(), BY));
        self.copies.insert(copy.id, (copy, replica.records[..end.0 as usize].to_vec()));
    }

    /// Checks each replica as if it became the leader now.
    fn check(&self) {
        let mut current = RemoteLogs::default();
        self.topic.iter().for_each(|record| _ = current.replay(record));
        for replica in &self.replicas {
            replica.with_tiers(&current, |tiers| {
                assert!(
                    tiers.log_start().0 <= self.start,
                    "the log starts after records that have not expired"
                );
                for piece in tiers.pieces(Offset(self.start)) {
                    let Piece { segment, below, .. } = piece.unwrap();
                    let below = below.0 as usize;
                    assert_eq!(self.copies[&segment.id].1[..below], replica.records[..below]);
                }
            });
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (0..8u8).prop_map(Step::Append),
        5 => Just(Step::Roll),
        1 => Just(Step::Elect),
        6 => (1..12usize).prop_map(Step::Replay),
        5 => Just(Step::StartCopy),
        5 => (0..3usize).prop_map(Step::FinishCopy),
        4 => Just(Step::ExpireLocal),
        1 => (0..40u64).prop_map(Step::Expire),
        4 => (0..2usize).prop_map(Step::Delete),
    ]
}

proptest! {
    #[test]
    fn every_offset_is_in_some_tier_with_the_replicas_own_record(steps in prop::collection::vec((0..3usize, step()), 1..300)) {
        let mut cluster = Cluster::default();
        cluster.replicas.iter_mut().for_each(|replica| replica.bases.push(0));
        for (at, step) in steps {
            cluster.apply(at, step);
            cluster.check();
        }
    }
}
