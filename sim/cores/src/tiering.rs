//! Three replicas copy and delete remote segments through clean and unclean elections.
//!
//! A former leader goes on acting as one, each replica reads the metadata topic with its own delay, and any
//! started copy may finish at any time. No replica may lose an offset that has not expired, or read another
//! log's record. Total retention deletes only what its limits allow, and all of that.
//!
//! The model does not predict the objects, transactions, records of different sizes, or when local retention
//! or a copy is due.

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use model::{
    BrokerId, EpochStart, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid,
};
use proptest::prelude::*;
use records::remote_log::RemoteLogRecord;
use std::collections::BTreeMap;
use tiering::SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted};
use tiering::{
    Author, CopyLag, LocalLog, LocalSegment, Piece, RemoteLogs, RemoteSegment, Retention, Tiers,
    TopicPartition,
};

const REPLICAS: usize = 3;
/// All records have one size, so the core's estimate for a part of a segment is exact.
const RECORD_BYTES: u64 = 10;
const KEY: PartitionKey = PartitionKey { topic: TopicId(Uuid([1; 16])), index: PartitionIndex(7) };
const AUTHOR: Author = Author { broker: BrokerId(1), now: Timestamp(0) };

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    retention_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// A millisecond passes, the leader appends a record, and those followers fetch whose bit is set.
    Append {
        fetching: u8,
    },
    Roll {
        replica: usize,
    },
    Elect {
        replica: usize,
    },
    /// The replica reads records of the metadata topic.
    Replay {
        replica: usize,
        count: usize,
    },
    StartCopy {
        replica: usize,
    },
    FinishCopy {
        nth_latest: usize,
    },
    ExpireLocal {
        replica: usize,
    },
    /// The leader applies `retention.ms`, and this `retention.bytes`.
    Expire {
        bytes: Option<u64>,
    },
    Delete {
        replica: usize,
        nth: usize,
    },
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Record {
    epoch: LeaderEpoch,
    timestamp: Timestamp,
}

#[derive(Debug, Default)]
struct Replica {
    /// The whole log from offset 0, also below `start`.
    records: Vec<Record>,
    start: i64,
    /// The base offsets of the local segments.
    bases: Vec<i64>,
    catalog: RemoteLogs,
    replayed: usize,
}

impl Replica {
    fn end(&self) -> i64 {
        self.records.len() as i64
    }

    fn local_start(&self) -> i64 {
        self.bases[0].max(self.start)
    }

    fn bytes_from(&self, offset: i64) -> u64 {
        RECORD_BYTES * (self.end() - offset) as u64
    }

    fn epochs(&self, from: i64, below: i64) -> Vec<EpochStart> {
        let epoch = |at: i64| self.records[at as usize].epoch;
        let starts = (from..below).filter(|at| *at == from || epoch(*at) != epoch(at - 1));
        starts.map(|at| EpochStart { epoch: epoch(at), start: Offset(at) }).collect()
    }

    fn with_tiers<T>(&self, catalog: &RemoteLogs, action: impl FnOnce(Tiers<'_>) -> T) -> T {
        let [start, local_start, end] = [self.start, self.local_start(), self.end()].map(Offset);
        let epochs = &self.epochs(self.start, self.end());
        action(Tiers { remote: catalog.of(KEY), local: LocalLog { start, local_start, end, epochs } })
    }

    fn segments(&self) -> Vec<LocalSegment> {
        let ends = self.bases[1..].iter().copied().chain([self.end()]);
        let segment = |(base, end): (&i64, i64)| LocalSegment {
            base: Offset(*base),
            end: Offset(end),
            bytes: RECORD_BYTES * (end - base) as u64,
            max_timestamp: self.records[..end as usize].last().map_or(Timestamp(0), |it| it.timestamp),
        };
        self.bases.iter().zip(ends).map(segment).collect()
    }

    fn fetch(&mut self, leader: &[Record], start: i64) {
        let common =
            self.records.iter().zip(leader).take_while(|(ours, theirs)| ours == theirs).count() as i64;
        self.bases.retain(|base| *base <= common);
        if self.bases.is_empty() {
            self.bases.push(common);
        }
        (self.records, self.start) = (leader.to_vec(), self.start.min(common).max(start));
    }

    fn roll(&mut self) {
        if self.bases.last() < Some(&self.end()) {
            self.bases.push(self.end());
        }
    }

    fn expire_local(&mut self, now: Timestamp) {
        let nothing = Retention { bytes: Some(0), ms: None };
        let start = self.with_tiers(&self.catalog, |it| it.local_start_after(&self.segments(), nothing, now));
        self.bases.drain(..self.bases.partition_point(|base| *base <= start.0) - 1);
    }
}

pub(crate) struct Cluster {
    setup: Setup,
    partition: TopicPartition,
    replicas: [Replica; REPLICAS],
    leader: usize,
    epoch: LeaderEpoch,
    now: Timestamp,
    metadata_topic: Vec<RemoteLogRecord>,
    /// The catalog of a broker that has read the whole metadata topic.
    catalog: RemoteLogs,
    /// Each attempt, with the whole log up to its end.
    copies: BTreeMap<Uuid, (RemoteSegment, Vec<Record>)>,
    /// The highest log start offset that a leader has set.
    start: i64,
}

impl Cluster {
    fn is_too_old(&self, timestamp: Timestamp) -> bool {
        self.setup.retention_ms.is_some_and(|ms| self.now.0 - timestamp.0 > ms)
    }

    fn commit(&mut self, record: RemoteLogRecord) {
        // The catalog rejects a former leader's late record.
        let _ = self.catalog.replay(&record);
        self.metadata_topic.push(record);
    }

    fn append(&mut self, fetching: u8) {
        self.now.0 += 1;
        let leader = &mut self.replicas[self.leader];
        leader.records.push(Record { epoch: self.epoch, timestamp: self.now });
        let (records, start) = (leader.records.clone(), leader.start);
        for follower in (0..REPLICAS).filter(|it| fetching & (1 << it) != 0) {
            self.replicas[follower].fetch(&records, start);
        }
    }

    fn start_copy(&mut self, replica: usize) {
        let (replica, lag) = (&self.replicas[replica], CopyLag { bytes: 0, ms: 0 });
        let next = replica.with_tiers(&replica.catalog, |it| {
            it.next_copy(&replica.segments(), it.local.end, lag, self.now)
        });
        let Some(LocalSegment { base, end, bytes, max_timestamp }) = next else { return };
        let copy = RemoteSegment {
            id: Uuid::from_random_bits(1, self.copies.len() as u64),
            start: base,
            end,
            max_timestamp,
            bytes: bytes as u32,
            epochs: replica.epochs(base.0.max(replica.start), end.0).into(),
            may_have_aborts: false,
            custom: None,
            state: CopyStarted,
        };
        let records = replica.records[..end.0 as usize].to_vec();
        self.commit(copy.started(&self.partition, AUTHOR));
        self.copies.insert(copy.id, (copy, records));
    }

    fn expire(&mut self, bytes: Option<u64>) -> Checked {
        let (leader, limits) =
            (&self.replicas[self.leader], Retention { bytes, ms: self.setup.retention_ms });
        let expires = |end: i64, latest: Timestamp| {
            self.is_too_old(latest) || bytes.is_some_and(|limit| leader.bytes_from(end) >= limit)
        };
        let start = leader.with_tiers(&leader.catalog, |tiers| {
            let start = tiers.log_start_after(leader.bytes_from(leader.local_start()), limits, self.now);
            ensure!(
                start.0 == leader.start || expires(start.0, leader.records[start.0 as usize - 1].timestamp),
                "retention deletes the offsets below {start}, which have not expired"
            );
            // An outdated catalog has gaps, whose size the leader does not know.
            let kept: Vec<Piece<'_>> = tiers.pieces(start).collect::<Result<_, _>>().unwrap_or_default();
            if let Some(Piece { segment, below, .. }) = kept.first() {
                let end = below.0.min(leader.local_start());
                ensure!(!expires(end, segment.max_timestamp), "retention keeps expired offsets below {end}");
            }
            Ok(start.0)
        })?;
        (self.replicas[self.leader].start, self.start) = (start, self.start.max(start));
        Ok(())
    }

    fn delete(&mut self, replica: usize, nth: usize) {
        let (replica, limits) =
            (&self.replicas[replica], Retention { bytes: None, ms: self.setup.retention_ms });
        let found =
            replica.with_tiers(&replica.catalog, |it| it.deletable(limits, self.now).nth(nth).cloned());
        if let Some(segment) = found {
            let state = if segment.state == DeleteStarted { DeleteFinished } else { DeleteStarted };
            self.commit(segment.changed(&self.partition, state, AUTHOR));
        }
    }

    /// Checks a replica as if it became the leader now.
    fn check(&self, replica: &Replica) -> Checked {
        let expired = replica.records.partition_point(|it| self.is_too_old(it.timestamp));
        let needed_from = Offset(self.start.max(expired as i64));
        replica.with_tiers(&self.catalog, |tiers| {
            ensure!(tiers.log_start() <= needed_from, "the log starts after records that have not expired");
            for piece in tiers.pieces(needed_from) {
                let Piece { segment, from, below } = piece.required()?;
                let offsets = from.0 as usize..below.0 as usize;
                ensure_eq!(self.copies[&segment.id].1.get(offsets.clone()), replica.records.get(offsets));
            }
            Ok(())
        })
    }
}

impl Machine for Cluster {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        // Users keep records for good with -1, or with a period that begins before 1970.
        let retention_ms = prop_oneof![Just(None), Just(Some(i64::MAX)), (5..60i64).prop_map(Some)];
        fields!(Setup { retention_ms }).boxed()
    }

    fn operations() -> Kinds<Step> {
        kinds![
            8 => fields!(Step::Append { fetching: 0..1u8 << REPLICAS }),
            5 => fields!(Step::Roll { replica: 0..REPLICAS }),
            1 => fields!(Step::Elect { replica: 0..REPLICAS }),
            6 => fields!(Step::Replay { replica: 0..REPLICAS, count: 1..12usize }),
            5 => fields!(Step::StartCopy { replica: 0..REPLICAS }),
            5 => fields!(Step::FinishCopy { nth_latest: 0..3usize }),
            4 => fields!(Step::ExpireLocal { replica: 0..REPLICAS }),
            1 => fields!(Step::Expire { bytes: prop::option::of(0..60 * RECORD_BYTES) }),
            4 => fields!(Step::Delete { replica: 0..REPLICAS, nth: 0..2usize }),
        ]
    }

    fn create(setup: Setup) -> Checked<Cluster> {
        Ok(Cluster {
            setup,
            partition: TopicPartition { name: "t".into(), key: KEY },
            replicas: std::array::from_fn(|_| Replica { bases: vec![0], ..Replica::default() }),
            leader: 0,
            epoch: LeaderEpoch(0),
            now: Timestamp(1_000),
            metadata_topic: Vec::new(),
            catalog: RemoteLogs::default(),
            copies: BTreeMap::new(),
            start: 0,
        })
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Append { fetching } => self.append(fetching),
            Step::Roll { replica } => self.replicas[replica].roll(),
            Step::Elect { replica } => (self.leader, self.epoch) = (replica, LeaderEpoch(self.epoch.0 + 1)),
            Step::Replay { replica, count } => {
                let replica = &mut self.replicas[replica];
                for record in self.metadata_topic[replica.replayed..].iter().take(count) {
                    let _ = replica.catalog.replay(record);
                    replica.replayed += 1;
                }
            }
            Step::StartCopy { replica } => self.start_copy(replica),
            Step::FinishCopy { nth_latest } => {
                if let Some((segment, _)) = self.copies.values().nth_back(nth_latest) {
                    self.commit(segment.changed(&self.partition, CopyFinished, AUTHOR));
                }
            }
            Step::ExpireLocal { replica } => self.replicas[replica].expire_local(self.now),
            Step::Expire { bytes } => self.expire(bytes)?,
            Step::Delete { replica, nth } => self.delete(replica, nth),
        }
        self.replicas.iter().try_for_each(|replica| self.check(replica))
    }

    fn effects(&self) -> String {
        format!("{:?}", (&self.replicas, self.leader, &self.catalog))
    }
}
