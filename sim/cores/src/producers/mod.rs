//! The producer state of one partition, through expiry, snapshots, reloads and truncations.
//!
//! * The leader's result for each batch and marker, and the table, are those of the [model](expected).
//! * The last stable offset and the aborted transactions follow from the batches in the log.
//!
//! The model does not predict files, or the limit on producers.

mod expected;

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use bytes::Bytes;
use expected::{Expected, UNKNOWN, advance, metadata};
use log::producers::{Admission, AppendOrigin, InMemoryProducerState};
use model::{Offset, ProducerId, Timestamp};
use proptest::prelude::*;
use proptest::sample::select;
use records::batch::{BatchBuilder, BatchHeader};
use records::control::TransactionMarker;
use std::collections::BTreeMap;

/// Producer 0 is idempotent, and the others are transactional. A batch of -1 has no producer.
const PRODUCERS: std::ops::Range<i64> = -1..4;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    origin: AppendOrigin,
    /// The epoch and the sequence number with which an unknown producer starts.
    first_epoch: i16,
    first_sequence: i32,
    expiration_s: i64,
}

/// The fields whose names end in `_step` are differences from the values that the leader expects.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sent {
    Batch {
        epoch_step: i16,
        sequence_step: i32,
        records: i32,
        age_s: i64,
        flips_transactional: bool,
        may_begin: bool,
    },
    /// A copy of the producer's batch that is this many before its last one in the log.
    Retry(usize),
    Marker {
        epoch_step: i16,
        coordinator_step: i32,
        commits: bool,
        version: i8,
    },
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// The leader validates the batches of these producers, and then appends them together.
    Append(Vec<(i64, Sent)>),
    /// A follower appends a batch without validation.
    Replicate(i64, Sent),
    Expire {
        after_s: i64,
    },
    Snapshot,
    Reload,
    Truncate {
        batches: usize,
    },
}

struct Batch {
    header: BatchHeader,
    marker: Option<TransactionMarker>,
    /// Empty unless the batch is a marker.
    bytes: Bytes,
}

type Table = BTreeMap<ProducerId, Expected>;

pub(crate) struct Partition {
    setup: Setup,
    state: InMemoryProducerState,
    expected: Table,
    log: Vec<Batch>,
    /// The offset, the file and the expected content of each snapshot. The first is that of the empty log.
    snapshots: Vec<(Offset, Bytes, Table)>,
    /// The header of a batch outside a transaction, and of one inside.
    templates: [BatchHeader; 2],
    now: Timestamp,
}

fn apply_to(table: &mut Table, Batch { header, marker, .. }: &Batch) {
    if header.has_producer_id() {
        table.entry(header.producer_id).or_insert_with(|| UNKNOWN.clone()).append(header, *marker);
    }
}

impl Partition {
    fn end(&self) -> Offset {
        self.log.last().map_or(Offset::ZERO, |batch| batch.header.next_offset())
    }

    /// The batch at the log end offset, unless the producer cannot send it.
    fn build(&self, producer_id: ProducerId, sent: Sent) -> Option<Batch> {
        let known = self.expected.get(&producer_id);
        let epoch = |step| known.map_or(self.setup.first_epoch, |it| it.epoch).saturating_add(step).max(0);
        let (mut marker, mut bytes) = (None, Bytes::new());
        let header = match sent {
            _ if producer_id.0 < 0 => self.templates[0],
            Sent::Batch { epoch_step, sequence_step, records, age_s, flips_transactional, .. } => {
                let is_client = self.setup.origin == AppendOrigin::Client;
                let next = known.map_or(self.setup.first_sequence, |it| it.next_sequence(epoch(epoch_step)));
                BatchHeader {
                    producer_id,
                    producer_epoch: epoch(epoch_step),
                    base_sequence: if is_client { advance(next, sequence_step) } else { -1 },
                    record_count: records,
                    last_offset_delta: records - 1,
                    max_timestamp: Timestamp(self.now.0 - age_s * 1000),
                    ..self.templates[usize::from(!is_client || (producer_id.0 > 0) != flips_transactional)]
                }
            }
            Sent::Retry(age) => {
                let batches = self.log.iter().filter(|it| it.marker.is_none());
                batches.filter(|it| it.header.producer_id == producer_id).nth_back(age)?.header
            }
            Sent::Marker { epoch_step, coordinator_step, commits, .. } => {
                let marker = marker.insert(TransactionMarker {
                    producer_id,
                    producer_epoch: epoch(epoch_step),
                    coordinator_epoch: (known.map_or(0, |it| it.coordinator_epoch) + coordinator_step).max(0),
                    committed: commits,
                });
                bytes = marker.batch(self.now);
                BatchHeader::parse(&bytes).expect("the marker is valid")
            }
        };
        Some(Batch { header: BatchHeader { base_offset: self.end(), ..header }, marker, bytes })
    }

    fn append(&mut self, all: Vec<(i64, Sent)>) -> Checked {
        let (start, origin, mut draft) = (self.log.len(), self.setup.origin, self.state.table().draft());
        for (id, sent) in all {
            let Some(batch) = self.build(ProducerId(id), sent) else { continue };
            let (known, header) = (self.expected.get(&ProducerId(id)).unwrap_or(&UNKNOWN), &batch.header);
            let appends = if let (Some(marker), Sent::Marker { version, .. }) = (&batch.marker, sent) {
                let result = draft.admit_marker(marker, version);
                ensure_eq!(result, known.admit_marker(marker, version), "{marker:?} follows {known:?}");
                result.is_ok()
            } else {
                let may_begin = matches!(sent, Sent::Batch { may_begin: true, .. });
                let result = draft.admit_from(origin, header, may_begin);
                ensure_eq!(result, known.admit(origin, header, may_begin), "{header:?} follows {known:?}");
                result == Ok(Admission::Append)
            };
            if appends {
                apply_to(&mut self.expected, &batch);
                self.log.push(batch);
            }
        }
        self.log[start..].iter().for_each(|batch| self.state.apply(&batch.header, &batch.bytes));
        Ok(())
    }

    /// Loads the latest snapshot, and replays the batches after it. Expired producers may return.
    fn reload(&mut self) -> Checked {
        let (offset, file, table) = self.snapshots.last().required()?;
        self.state.load(file, *offset).required()?;
        self.expected.clone_from(table);
        for batch in self.log.iter().filter(|batch| batch.header.base_offset >= *offset) {
            self.state.apply(&batch.header, &batch.bytes);
            apply_to(&mut self.expected, batch);
        }
        Ok(())
    }

    fn check_table(&self) -> Checked {
        let table = self.state.table();
        ensure_eq!(table.len(), self.expected.len());
        for (id, it) in &self.expected {
            let found = table.get(*id).required()?;
            ensure_eq!(
                (found.epoch(), found.coordinator_epoch(), found.timestamp(), found.transaction()),
                (it.epoch, it.coordinator_epoch, it.timestamp, it.transaction)
            );
            ensure!(
                found.batches().iter().copied().eq(it.cached().iter().map(metadata)),
                "{found:?}, {it:?}"
            );
        }
        let open = || self.expected.values().filter_map(|it| it.transaction);
        ensure_eq!((table.open_transactions(), table.first_open_offset()), (open().count(), open().min()));
        Ok(())
    }
}

impl Machine for Partition {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let origin = prop_oneof![7 => Just(AppendOrigin::Client), 1 => Just(AppendOrigin::Coordinator)];
        let (first_epoch, first_sequence) = (select(&[0, 0, i16::MAX - 4]), select(&[0, 7, i32::MAX - 9]));
        fields!(Setup { origin, first_epoch, first_sequence, expiration_s: 1..60i64 }).boxed()
    }

    fn operations() -> Kinds<Step> {
        let batch = fields!(Sent::Batch {
            epoch_step: (-20..=20i16).prop_map(|it| it / 20),
            sequence_step: (prop::bool::weighted(0.8), -24..4).prop_map(|(is_next, step)| if is_next {
                0
            } else {
                step
            }),
            records: 1..5,
            age_s: -2..8i64,
            flips_transactional: prop::bool::weighted(0.03),
            may_begin: prop::bool::weighted(0.8)
        });
        let epoch_step = select(&[0, 0, 0, 0, 0, -1, 1, 1, 1]);
        let coordinator_step = select(&[0, 0, 0, 0, 0, 0, 0, -1, 1, 1]);
        let marker =
            fields!(Sent::Marker { epoch_step, coordinator_step, commits: any::<bool>(), version: 0..3i8 });
        let (batch, marker, retry) =
            (batch.boxed(), marker.boxed(), (0..10usize).prop_map(Sent::Retry).boxed());
        let mixed = prop_oneof![4 => batch.clone(), 1 => marker.clone(), 1 => retry.clone()];
        let one = |sent: BoxedStrategy<Sent>| (PRODUCERS, sent).prop_map(|it| Step::Append(vec![it]));
        kinds![
            2 => (PRODUCERS, batch.clone()).prop_map(|(id, sent)| Step::Replicate(id, sent)),
            30 => one(batch),
            8 => one(retry),
            8 => one(marker),
            6 => prop::collection::vec((PRODUCERS, mixed), 2..6).prop_map(Step::Append),
            4 => (0..30i64).prop_map(|after_s| Step::Expire { after_s }),
            2 => Just(Step::Snapshot),
            1 => Just(Step::Reload),
            2 => (1..8usize).prop_map(|batches| Step::Truncate { batches }),
        ]
    }

    fn create(setup: Setup) -> Checked<Self> {
        let (state, now) = (InMemoryProducerState::default(), Timestamp(1_000_000));
        let transactional = BatchBuilder::produced().transactional().producer(ProducerId(1), 0, 0);
        let templates = [BatchBuilder::produced(), transactional].map(|mut builder| {
            builder.push(now, None, None);
            BatchHeader::parse(&builder.build()).expect("the batch is valid")
        });
        let snapshots = vec![(Offset::ZERO, state.snapshot(), Table::new())];
        Ok(Partition { setup, state, expected: Table::new(), log: Vec::new(), snapshots, templates, now })
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Append(all) => self.append(all)?,
            Step::Replicate(id, sent) => {
                let batch = self.build(ProducerId(id), sent).required()?;
                self.state.apply(&batch.header, &batch.bytes);
                apply_to(&mut self.expected, &batch);
                self.log.push(batch);
            }
            Step::Expire { after_s } => {
                self.now.0 += after_s * 1000;
                let (before, period) = (self.expected.len(), self.setup.expiration_s * 1000);
                self.expected.retain(|_, it| {
                    std::mem::take(&mut it.is_active)
                        || it.transaction.is_some()
                        || self.now.0 < it.timestamp.0 + period
                });
                ensure_eq!(self.state.expire(self.now, period), before - self.expected.len());
            }
            Step::Snapshot => {
                let table = self.expected.iter().map(|(id, it)| (*id, it.in_snapshot())).collect();
                self.snapshots.push((self.end(), self.state.snapshot(), table));
            }
            Step::Reload => self.reload()?,
            Step::Truncate { batches } => {
                let removed = self.log.split_off(self.log.len().saturating_sub(batches));
                let end = self.end();
                self.snapshots.retain(|(offset, ..)| *offset <= end);
                if self.state.truncate(end) {
                    ensure!(
                        !removed.iter().any(|it| it.header.has_producer_id()),
                        "the table keeps truncated batches"
                    );
                } else {
                    self.reload()?;
                }
            }
        }
        self.check_table()
    }

    fn audit(&mut self) -> Checked {
        let (mut open, mut aborted) = (BTreeMap::new(), Vec::new());
        for Batch { header, marker, .. } in &self.log {
            let (id, end) = (header.producer_id, header.next_offset());
            if let Some(marker) = marker {
                let first = open.remove(&id).filter(|_| !marker.committed);
                aborted.extend(first.map(|first| (id, first, header.base_offset)));
            } else if header.is_transactional() {
                open.entry(id).or_insert(header.base_offset);
            }
            let unstable = self.state.first_unstable_offset(end).filter(|first| *first < end);
            ensure_eq!(unstable, open.values().min().copied(), "the last stable offset is wrong at {end:?}");
        }
        for batches in self.log.chunks(3) {
            let (from, end) =
                (batches[0].header.base_offset, batches[batches.len() - 1].header.next_offset());
            let found =
                self.state.aborted().overlapping(from, end).map(|it| (it.producer, it.first, it.marker));
            let expected =
                aborted.iter().copied().filter(|(_, first, marker)| *first < end && *marker >= from);
            ensure!(found.eq(expected), "the aborted transactions of {:?} are wrong", from..end);
        }
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.snapshots.len(), Vec::from_iter(self.state.table().iter()))
    }
}
