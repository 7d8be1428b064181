//! Tests compaction of a replicated partition: every replica keeps the last record of each key at its
//! original offset.

use super::retention::{FETCH, Fixture, LATEST, LIST, PARTITION, PRODUCE, SMALL, run, topic};
use crate::disk::{DiskOp, NextFailure};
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
type LastOffsets = BTreeMap<u8, i64>;

impl Fixture {
    pub(super) async fn put(&self, key: u8, value: Option<&[u8]>) -> i64 {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), Some(&[key]), value);
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let (response, code) = self
            .call_leader(PRODUCE, &request, |response| single::produced(response).unwrap().error_code)
            .await;
        assert_eq!(code, ErrorCode::None);
        single::produced(&response).unwrap().base_offset
    }

    pub(super) async fn put_each(&self, keys: u8, times: usize) -> LastOffsets {
        let mut last_offsets = LastOffsets::new();
        for _ in 0..times {
            for key in 0..keys {
                last_offsets.insert(key, self.put(key, Some(&[key; VALUE])).await);
            }
        }
        last_offsets
    }

    /// Consumes the log up to `end` and returns the last offset of each remaining key.
    pub(super) async fn replay(&self, end: i64) -> LastOffsets {
        let (mut from, mut last_offsets) = (0, LastOffsets::new());
        while from < end {
            let request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
            let (response, code) = self
                .call_leader(FETCH, &request, |response| single::fetched(response).unwrap().error_code)
                .await;
            assert_eq!(code, ErrorCode::None);
            for batch in split(single::fetched(&response).unwrap().records.clone().into_bytes()) {
                let Ok(batch) = batch else { break };
                for record in records(&batch) {
                    let record = record.unwrap();
                    let key = record.key.unwrap()[0];
                    match record.value {
                        Some(value) => assert_eq!((value.len(), value[0]), (VALUE, key)),
                        None => drop(last_offsets.remove(&key)),
                    }
                    last_offsets.insert(key, record.offset.0);
                }
                from = BatchHeader::parse(&batch).unwrap().next_offset().0;
            }
        }
        last_offsets
    }

    /// Asserts that each disk holds at most `records` records, plus the active segment and an empty batch per
    /// segment.
    fn assert_stored_at_most(&self, records: u64) {
        for (bytes, segments) in self.stored() {
            let limit = records * (VALUE as u64 + 80) + 6000 + 61 * segments as u64;
            assert!(bytes <= limit, "{bytes} bytes, expected at most {limit}");
        }
    }
}

#[test]
fn compaction_keeps_last_record_of_each_key_on_every_replica() {
    run(11, COMPACT, |fixture| async move {
        let last_offsets = fixture.put_each(5, 20).await;
        fixture.seconds(10).await;
        fixture.assert_stored_at_most(5);
        assert_eq!(fixture.replay(100).await, last_offsets);
        // A wiped follower replicates the compacted log, including its gaps.
        let stopped = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[stopped].kill();
        fixture.in_sync(2).await;
        fixture.nodes[stopped].disk().wipe();
        let last_offsets = fixture.put_each(5, 20).await;
        fixture.seconds(5).await;
        fixture.boot(stopped);
        fixture.in_sync(3).await;
        fixture.assert_stored_at_most(5);
        assert_eq!(fixture.replay(200).await, last_offsets);
        fixture.nodes.iter().for_each(NodeHandle::power_loss);
        (0..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        assert_eq!(fixture.replay(200).await, last_offsets);
    });
}

#[test]
fn tombstone_is_kept_for_delete_retention_then_removed() {
    run(12, COMPACT, |fixture| async move {
        fixture.put_each(3, 10).await;
        let at = fixture.put(1, None).await;
        // More records roll the segment that holds the tombstone.
        let mut last_offsets = fixture.put_each(1, 10).await;
        fixture.seconds(3).await;
        let end = at + 11;
        assert_eq!(fixture.replay(end).await[&1], at);
        fixture.seconds(5).await;
        last_offsets.extend(fixture.put_each(1, 10).await);
        fixture.seconds(3).await;
        assert_eq!(
            fixture.replay(end + 10).await.keys().copied().collect::<Vec<u8>>(),
            [0, 2],
            "the tombstone should be removed"
        );
    });
}

#[test]
fn cleaner_threads_compact_logs_of_one_shard_together() {
    const LARGE: &[(&str, &str)] = &[("cleanup.policy", "compact"), ("internal.segment.bytes", "400000")];
    for threads in [1, 2] {
        run(13, &[], move |fixture| async move {
            let count = threads.to_string();
            let rate = ("log.cleaner.io.max.bytes.per.second", "100000");
            fixture.configure(&[("log.cleaner.threads", &count), rate]).await;
            fixture.create("u", 2, LARGE).await;
            for index in 0..32 {
                let mut batch = BatchBuilder::produced();
                batch.push(Timestamp(fixture.client.wall_ms()), Some(&[index / 4]), Some(&[0; 30_000]));
                fixture.produce_to("u", i32::from(index % 2), batch.build()).await;
            }
            let files = |suffix: &str| {
                let live = fixture.nodes[0].disk().live();
                let files = live.files().filter(|(path, _)| path.to_string_lossy().ends_with(suffix));
                files
                    .filter(|(path, _)| path.to_string_lossy().starts_with("u-"))
                    .map(|(_, len)| len)
                    .collect()
            };
            let mut most = 0;
            for _ in 0..60 {
                let temporary: Vec<u64> = files(".log.cleaned");
                most = most.max(temporary.len());
                fixture.world.sleep(Duration::from_millis(500)).await;
            }
            assert_eq!(most, threads);
            let compacted = files("00000000000000000000.log");
            assert!(compacted.len() == 2 && compacted.iter().all(|len| *len < 250_000), "{compacted:?}");
        });
    }
}

#[test]
fn power_loss_during_compaction_loses_nothing() {
    for seed in 20..26 {
        run(seed, COMPACT, move |fixture| async move {
            for node in 0..3 {
                let last_offsets = fixture.put_each(4, 10).await;
                fixture.world.sleep(Duration::from_millis(150 * (seed - 20))).await;
                fixture.nodes[node].power_loss();
                fixture.boot(node);
                fixture.in_sync(3).await;
                let end = last_offsets.values().max().unwrap() + 1;
                assert_eq!(fixture.replay(end).await, last_offsets);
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
fn follower_replicates_batches_spanning_more_offsets_than_append_limit() {
    run(14, COMPACT, |fixture| async move {
        let stopped = if fixture.leader().await.0 == 2 { 1 } else { 2 };
        fixture.nodes[stopped].kill();
        fixture.in_sync(2).await;
        for node in (0..3).filter(|node| *node != stopped) {
            fixture.nodes[node].kill();
            fixture.nodes[node].boot(|runtime| async move {
                let segment = runtime.disk().open("t-0/00000000000000000000.log".as_ref(), OpenMode::Write);
                let batches = (0..70).map(|index| claiming(index << 24, 1 << 24)).collect();
                segment.await.unwrap().write_at(0, batches).await.unwrap();
            });
            fixture.nodes[node].ended().await;
        }
        (0..3).filter(|node| *node != stopped).for_each(|node| fixture.boot(node));
        fixture.put_each(1, 1).await;
        assert_eq!(fixture.offset(LATEST).await, (70 << 24) + 1);
        fixture.boot(stopped);
        fixture.in_sync(3).await;
        // The cleaner cannot parse those batches and leaves them unchanged.
        fixture.put_each(5, 10).await;
        fixture.seconds(5).await;
        fixture.in_sync(3).await;
    });
}

#[test]
fn keyless_record_is_rejected_with_every_codec() {
    run(15, COMPACT, |fixture| async move {
        for compression in
            [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd]
        {
            for keyless in [true, false] {
                let mut batch = BatchBuilder::produced().compression(compression);
                // Validating this large record takes several time slices.
                batch.push(Timestamp(fixture.client.wall_ms()), Some(b"k"), Some(&[7; 600_000]));
                let key = (!keyless).then_some(&b"k"[..]);
                (0..2).for_each(|_| batch.push(Timestamp(fixture.client.wall_ms()), key, Some(b"v")));
                let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
                let call = fixture.call_leader(PRODUCE, &request, |response| {
                    single::produced(response).unwrap().error_code
                });
                let (response, code) = call.await;
                let expected = if keyless { ErrorCode::InvalidRecord } else { ErrorCode::None };
                assert_eq!(code, expected, "{}", compression.name());
                let errors = &single::produced(&response).unwrap().record_errors;
                let indexes: Vec<i32> = errors.iter().map(|error| error.batch_index).collect();
                let blamed = if keyless { &[1, 2][..] } else { &[] };
                assert_eq!(indexes, blamed, "{}", compression.name());
            }
        }
    });
}

#[test]
fn cleaner_io_is_throttled() {
    run(16, COMPACT, |fixture| async move {
        fixture.configure(&[("log.cleaner.io.max.bytes.per.second", "100000")]).await;
        for _ in 0..10 {
            fixture.put(0, Some(&vec![0; 900_000])).await;
        }
        fixture.seconds(15).await;
        assert!(fixture.stored().iter().all(|(bytes, _)| *bytes > 6_000_000), "{:?}", fixture.stored());
        fixture.configure(&[("log.cleaner.io.max.bytes.per.second", "100000000")]).await;
        fixture.seconds(15).await;
        assert!(fixture.stored().iter().all(|(bytes, _)| *bytes < 2_000_000), "{:?}", fixture.stored());
    });
}

#[test]
fn compact_and_delete_policy_also_applies_retention() {
    const BOTH: &[(&str, &str)] = &[
        SMALL,
        ("cleanup.policy", "compact,delete"),
        ("min.cleanable.dirty.ratio", "0.01"),
        ("retention.ms", "30000"),
    ];
    run(17, BOTH, |fixture| async move {
        fixture.put_each(5, 20).await;
        fixture.seconds(10).await;
        fixture.assert_stored_at_most(5);
        assert!(fixture.stored().iter().all(|(bytes, _)| *bytes > 0));
        fixture.seconds(30).await;
        assert_eq!(fixture.stored(), [(0, 1); 3]);
    });
}

#[test]
fn max_compaction_lag_compacts_segment_that_is_not_full() {
    run(18, &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "20000")], |fixture| async move {
        fixture.put_each(2, 20).await;
        fixture.seconds(10).await;
        assert!(fixture.stored().iter().all(|(bytes, _)| *bytes > 36_000));
        fixture.seconds(15).await;
        fixture.put(0, Some(&[0; VALUE])).await;
        fixture.seconds(10).await;
        fixture.assert_stored_at_most(3);
    });
}

#[test]
fn reads_succeed_at_once_while_compaction_replaces_their_segment() {
    for (max_wait_ms, min_bytes, searches) in [(0, 0, false), (30_000, 1, false), (0, 0, true)] {
        run(11, COMPACT, move |fixture| async move {
            fixture.put_each(5, 2).await;
            // The first records leave the tail cache.
            fixture.seconds(35).await;
            let leader = fixture.leader().await.0;
            let disk = fixture.nodes[leader].disk();
            let mut slow = disk.params();
            (slow.slow_percent, slow.instant_ppm) = (1_000, 0);
            disk.set_params(slow);
            let mut connection = fixture.connect(leader).await;
            let limits = FetchLimits { max_wait_ms, min_bytes, ..LIMITS };
            let request = single::fetch(&topic(), PARTITION, Offset::ZERO, limits);
            for _ in 0..20 {
                fixture.put_each(5, 2).await;
                let cleaned_by = fixture.client.now() + Duration::from_secs(2);
                while fixture.client.now() < cleaned_by {
                    let deadline = fixture.client.now() + Duration::from_secs(10);
                    if searches {
                        let by_timestamp = single::list_offsets(&topic(), PARTITION, 0);
                        let response = connection.call(LIST, &by_timestamp, deadline).await.unwrap();
                        assert_eq!(single::listed(&response).unwrap().error_code, 0);
                        continue;
                    }
                    let response = connection.call(FETCH, &request, deadline).await.unwrap();
                    assert!(!single::fetched(&response).unwrap().records.is_empty(), "{response:?}");
                }
            }
        });
    }
}

#[test]
fn compaction_resumes_after_a_read_error() {
    run(1, COMPACT, |fixture| async move {
        fixture.put_each(1, 1).await;
        // No fetch reads a follower's segment, so the cleaner gets the error.
        let follower = &fixture.nodes[(fixture.leader().await.0 + 1) % 3];
        let path_contains = "t-0/00000000000000000000.log".to_owned();
        follower.disk().fail_next(NextFailure { op: DiskOp::Read, path_contains });
        fixture.put_each(5, 20).await;
        fixture.seconds(20).await;
        fixture.assert_stored_at_most(5);
    });
}
