//! Tests compaction of a replicated partition: every replica keeps the last record of each key at its
//! original offset.

use super::retention::{FETCH, LATEST, PARTITION, PRODUCE, SMALL, Scene, run, topic};
use crate::runtime::NodeHandle;
use ::client::single::{self, FetchLimits};
use ::runtime::{Disk, File, OpenMode, Runtime};
use bytes::Bytes;
use model::time::Duration;
use model::{LeaderEpoch, Offset, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, records, split};
use std::collections::BTreeMap;

/// Bytes of a record's value.
const VALUE: usize = 900;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 3000 };
const COMPACT: &[(&str, &str)] = &[
    SMALL,
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("delete.retention.ms", "5000"),
];

/// Keys and the offsets of their last records.
type Lasts = BTreeMap<u8, i64>;

impl Scene {
    async fn put(&self, key: u8, value: Option<&[u8]>) -> i64 {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), Some(&[key]), value);
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let (answer, code) =
            self.ask(PRODUCE, &request, |answer| single::produced(answer).unwrap().error_code).await;
        assert_eq!(code, ErrorCode::None);
        single::produced(&answer).unwrap().base_offset
    }

    async fn put_each(&self, keys: u8, times: usize) -> Lasts {
        let mut lasts = Lasts::new();
        for _ in 0..times {
            for key in 0..keys {
                lasts.insert(key, self.put(key, Some(&[key; VALUE])).await);
            }
        }
        lasts
    }

    /// Consumes the log up to `end` and returns the last offset of each remaining key.
    async fn replay(&self, end: i64) -> Lasts {
        let (mut from, mut lasts) = (0, Lasts::new());
        while from < end {
            let request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
            let (answer, code) =
                self.ask(FETCH, &request, |answer| single::fetched(answer).unwrap().error_code).await;
            assert_eq!(code, ErrorCode::None);
            for batch in split(single::fetched(&answer).unwrap().records.clone().into_bytes()) {
                let Ok(batch) = batch else { break };
                for record in records(&batch) {
                    let record = record.unwrap();
                    let key = record.key.unwrap()[0];
                    match record.value {
                        Some(value) => assert_eq!((value.len(), value[0]), (VALUE, key)),
                        None => drop(lasts.remove(&key)),
                    }
                    lasts.insert(key, record.offset.0);
                }
                from = BatchHeader::parse(&batch).unwrap().next_offset().0;
            }
        }
        lasts
    }

    /// Asserts that each disk holds at most `records` records, plus the active segment and an empty batch per
    /// segment.
    fn is_small(&self, records: u64) {
        for (bytes, segments) in self.stored() {
            let most = records * (VALUE as u64 + 80) + 6000 + 61 * segments as u64;
            assert!(bytes <= most, "{bytes} bytes, {most} expected");
        }
    }
}

#[test]
fn the_last_record_of_each_key_is_left_on_every_replica() {
    run(11, COMPACT, |scene| async move {
        let lasts = scene.put_each(5, 20).await;
        scene.seconds(10).await;
        scene.is_small(5);
        assert_eq!(scene.replay(100).await, lasts);
        // A wiped follower replicates the compacted log, including its gaps.
        let away = if scene.leader().await.0 == 2 { 1 } else { 2 };
        scene.nodes[away].kill();
        scene.in_sync(2).await;
        scene.nodes[away].disk().wipe();
        let lasts = scene.put_each(5, 20).await;
        scene.seconds(5).await;
        scene.boot(away);
        scene.in_sync(3).await;
        scene.is_small(5);
        assert_eq!(scene.replay(200).await, lasts);
        scene.nodes.iter().for_each(NodeHandle::power_loss);
        (0..3).for_each(|node| scene.boot(node));
        scene.in_sync(3).await;
        assert_eq!(scene.replay(200).await, lasts);
    });
}

#[test]
fn a_tombstone_stays_for_its_time() {
    run(12, COMPACT, |scene| async move {
        scene.put_each(3, 10).await;
        let at = scene.put(1, None).await;
        // More records roll the segment that holds the tombstone.
        let mut lasts = scene.put_each(1, 10).await;
        scene.seconds(3).await;
        let end = at + 11;
        assert_eq!(scene.replay(end).await[&1], at);
        scene.seconds(5).await;
        lasts.extend(scene.put_each(1, 10).await);
        scene.seconds(3).await;
        assert_eq!(scene.replay(end + 10).await.keys().copied().collect::<Vec<u8>>(), [0, 2], "it is gone");
    });
}

#[test]
fn a_power_cut_in_the_midst_of_it_loses_nothing() {
    for seed in 20..26 {
        run(seed, COMPACT, move |scene| async move {
            for node in 0..3 {
                let lasts = scene.put_each(4, 10).await;
                scene.world.sleep(Duration::from_millis(150 * (seed - 20))).await;
                scene.nodes[node].power_loss();
                scene.boot(node);
                scene.in_sync(3).await;
                let end = lasts.values().max().unwrap() + 1;
                assert_eq!(scene.replay(end).await, lasts);
            }
        });
    }
}

/// A batch at `offset` whose header claims `records` records but which has one. Release c6f19e4 stored such
/// batches.
fn claiming(offset: i64, records: i32) -> Bytes {
    let mut batch = BatchBuilder::new(Offset(offset), LeaderEpoch(0)).compression(Compression::Gzip);
    batch.push(Timestamp(0), Some(b"k"), Some(b"v"));
    let batch = batch.build();
    let (mut header, body) = (BatchHeader::parse(&batch).unwrap(), &batch[HEADER_LEN..]);
    (header.record_count, header.last_offset_delta) = (records, records - 1);
    header.crc = header.computed_crc(body);
    [&header.to_bytes()[..], body].concat().into()
}

#[test]
fn a_follower_copies_few_bytes_that_span_more_offsets_than_an_append_may() {
    run(14, COMPACT, |scene| async move {
        let away = if scene.leader().await.0 == 2 { 1 } else { 2 };
        scene.nodes[away].kill();
        scene.in_sync(2).await;
        for node in (0..3).filter(|node| *node != away) {
            scene.nodes[node].kill();
            scene.nodes[node].boot(|runtime| async move {
                let segment = runtime.disk().open("t-0/00000000000000000000.log".as_ref(), OpenMode::Write);
                let batches = (0..70).map(|index| claiming(index << 24, 1 << 24)).collect();
                segment.await.unwrap().write_at(0, batches).await.unwrap();
            });
            scene.nodes[node].ended().await;
        }
        (0..3).filter(|node| *node != away).for_each(|node| scene.boot(node));
        scene.put_each(1, 1).await;
        assert_eq!(scene.offset(LATEST).await, (70 << 24) + 1);
        scene.boot(away);
        scene.in_sync(3).await;
        // The cleaner cannot parse those batches and leaves them unchanged.
        scene.put_each(5, 10).await;
        scene.seconds(5).await;
        scene.in_sync(3).await;
    });
}

#[test]
fn a_record_without_a_key_is_refused_however_it_is_compressed() {
    run(15, COMPACT, |scene| async move {
        for how in
            [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd]
        {
            for keyless in [true, false] {
                let mut batch = BatchBuilder::produced().compression(how);
                // Validating this large record takes several time slices.
                batch.push(Timestamp(scene.client.wall_ms()), Some(b"k"), Some(&[7; 600_000]));
                let key = (!keyless).then_some(&b"k"[..]);
                (0..2).for_each(|_| batch.push(Timestamp(scene.client.wall_ms()), key, Some(b"v")));
                let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
                let told =
                    scene.ask(PRODUCE, &request, |answer| single::produced(answer).unwrap().error_code);
                let (answer, code) = told.await;
                let expected = if keyless { ErrorCode::InvalidRecord } else { ErrorCode::None };
                assert_eq!(code, expected, "{}", how.name());
                let errors = &single::produced(&answer).unwrap().record_errors;
                let indexes: Vec<i32> = errors.iter().map(|error| error.batch_index).collect();
                let blamed = if keyless { &[1, 2][..] } else { &[] };
                assert_eq!(indexes, blamed, "{}", how.name());
            }
        }
    });
}

#[test]
fn the_cleaner_reads_and_writes_no_more_than_it_may() {
    run(16, COMPACT, |scene| async move {
        scene.configure(&[("log.cleaner.io.max.bytes.per.second", "100000")]).await;
        for _ in 0..10 {
            scene.put(0, Some(&vec![0; 900_000])).await;
        }
        scene.seconds(15).await;
        assert!(scene.stored().iter().all(|(bytes, _)| *bytes > 6_000_000), "{:?}", scene.stored());
        scene.configure(&[("log.cleaner.io.max.bytes.per.second", "100000000")]).await;
        scene.seconds(15).await;
        assert!(scene.stored().iter().all(|(bytes, _)| *bytes < 2_000_000), "{:?}", scene.stored());
    });
}

#[test]
fn a_topic_may_be_compacted_and_lose_what_is_too_old_besides() {
    const BOTH: &[(&str, &str)] = &[
        SMALL,
        ("cleanup.policy", "compact,delete"),
        ("min.cleanable.dirty.ratio", "0.01"),
        ("retention.ms", "30000"),
    ];
    run(17, BOTH, |scene| async move {
        scene.put_each(5, 20).await;
        scene.seconds(10).await;
        scene.is_small(5);
        assert!(scene.stored().iter().all(|(bytes, _)| *bytes > 0));
        scene.seconds(30).await;
        assert_eq!(scene.stored(), [(0, 1); 3]);
    });
}

#[test]
fn what_may_wait_no_longer_is_compacted_though_its_segment_is_not_full() {
    run(18, &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "20000")], |scene| async move {
        scene.put_each(2, 20).await;
        scene.seconds(10).await;
        assert!(scene.stored().iter().all(|(bytes, _)| *bytes > 36_000));
        scene.seconds(15).await;
        scene.put(0, Some(&[0; VALUE])).await;
        scene.seconds(10).await;
        scene.is_small(3);
    });
}
