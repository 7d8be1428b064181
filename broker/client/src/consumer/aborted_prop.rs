//! Property test: a `read_committed` consumer returns exactly the committed and non-transactional records of
//! a log with interleaved transactions, from any offset and with any fetch size.

use super::*;
use crate::consumer::reading::{FetchBuffer, Next};
use model::{LeaderEpoch, Offset, Timestamp};
use proptest::prelude::*;
use records::batch::BatchBuilder;
use records::control::EndTxnMarker;
use std::collections::BTreeMap;

const PRODUCERS: i64 = 3;

#[derive(Clone, Copy, Debug)]
enum Write {
    Plain { records: i64 },
    Transactional { producer: i64, records: i64 },
    Marker { producer: i64, commit: bool },
}

#[derive(Default)]
struct Log {
    /// Each batch with its first offset and the offset after it.
    batches: Vec<(i64, i64, Bytes)>,
    /// The offsets of the records in each open transaction, by producer.
    open: BTreeMap<i64, Vec<i64>>,
    /// The producer, first offset and marker offset of each aborted transaction.
    aborted: Vec<(i64, i64, i64)>,
    visible: BTreeSet<i64>,
}

impl Log {
    fn end(&self) -> i64 {
        self.batches.last().map_or(0, |(_, next, _)| *next)
    }

    fn append(&mut self, write: Write) {
        let base = self.end();
        let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(0));
        match write {
            Write::Plain { records } => {
                (0..records).for_each(|_| builder.push(Timestamp(1), None, None));
                self.visible.extend(base..base + records);
            }
            Write::Transactional { producer, records } => {
                builder = builder.producer(ProducerId(producer), 0, 0).transactional();
                (0..records).for_each(|_| builder.push(Timestamp(1), None, None));
                self.open.entry(producer).or_default().extend(base..base + records);
            }
            Write::Marker { producer, commit } => {
                let marker = EndTxnMarker { coordinator_epoch: 0 };
                let record =
                    if commit { ControlRecord::Commit(marker) } else { ControlRecord::Abort(marker) };
                builder = builder.producer(ProducerId(producer), 0, -1).transactional().control();
                builder.push(Timestamp(1), Some(&record.key()), Some(&record.value().unwrap()));
                match self.open.remove(&producer) {
                    Some(offsets) if commit => self.visible.extend(offsets),
                    Some(offsets) => self.aborted.push((producer, offsets[0], base)),
                    None => {}
                }
            }
        }
        self.batches.push((base, base + builder.len() as i64, builder.build()));
    }

    /// Fetches up to `count` batches, and lists the aborted transactions that overlap them, as Kafka does.
    fn fetch(&self, from: i64, count: usize) -> FetchBuffer {
        let batches: Vec<_> = self.batches.iter().filter(|(_, next, _)| *next > from).take(count).collect();
        let upper = batches.last().map_or(from, |(_, next, _)| *next);
        let aborted = self.aborted.iter().filter(|(_, first, marker)| *marker >= from && *first < upper);
        let aborted = aborted.map(|(producer, first, _)| (*first, ProducerId(*producer)));
        let bytes: Vec<u8> = batches.iter().flat_map(|(.., bytes)| bytes.to_vec()).collect();
        FetchBuffer::new(bytes.into()).without(AbortedTransactions::new(aborted))
    }
}

fn writes() -> impl Strategy<Value = Vec<Write>> {
    let write = prop_oneof![
        1 => (1..4i64).prop_map(|records| Write::Plain { records }),
        3 => (0..PRODUCERS, 1..4i64).prop_map(|(producer, records)| Write::Transactional { producer, records }),
        2 => (0..PRODUCERS, any::<bool>()).prop_map(|(producer, commit)| Write::Marker { producer, commit }),
    ];
    prop::collection::vec(write, 0..40)
}

proptest! {
    #[test]
    fn only_committed_records_are_returned(writes in writes(), start in 0..60i64, batches in 1..12usize) {
        let mut log = Log::default();
        writes.into_iter().for_each(|write| log.append(write));
        (0..PRODUCERS).for_each(|producer| log.append(Write::Marker { producer, commit: producer == 0 }));
        let (mut at, mut returned) = (start, Vec::new());
        while at < log.end() {
            let mut fetched = log.fetch(at, batches);
            loop {
                match fetched.next(at, 1 << 20).unwrap() {
                    Next::Record(record, _, next) => {
                        returned.push(record.offset.0);
                        at = next;
                    }
                    Next::Skipped(_, next) => at = next,
                    Next::End => break,
                }
            }
        }
        prop_assert_eq!(returned, log.visible.range(start..).copied().collect::<Vec<_>>());
    }
}
