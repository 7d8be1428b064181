//! Produce requests on whole brokers: large and recompressed batches, short timeouts, and acks=0.

use super::retention::{FETCH, Fixture, LATEST, PARTITION, PRODUCE, run, topic};
use ::client::Connection;
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use bytes::Bytes;
use model::{Offset, Timestamp};
use protocol::ErrorCode;
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest};
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, LENGTH_PREFIX_LEN, split};
use records::compression::compress;

const LIST_OFFSETS: i16 = 7;

impl Fixture {
    /// One record per key and value length, a millisecond apart from `first` on.
    fn batch_of(&self, compression: Compression, first: i64, records: &[(Option<&[u8]>, usize)]) -> Bytes {
        let mut batch = BatchBuilder::produced().compression(compression);
        for (index, (key, len)) in records.iter().enumerate() {
            batch.push(Timestamp(first + index as i64), *key, Some(&vec![0; *len]));
        }
        batch.build()
    }

    fn small_batch(&self) -> Bytes {
        self.batch_of(Compression::None, self.client.wall_ms(), &[(None, 10)])
    }

    async fn produce_batch(&self, batch: Bytes) -> PartitionProduceResponse {
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch);
        let (response, _) = self
            .call_leader(PRODUCE, &request, |response| single::produced(response).unwrap().error_code)
            .await;
        single::produced(&response).unwrap().clone()
    }

    async fn stored_headers(&self) -> Vec<BatchHeader> {
        let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 50 << 20 };
        let request = single::fetch(&topic(), PARTITION, Offset::ZERO, limits);
        let (response, _) =
            self.call_leader(FETCH, &request, |response| single::fetched(response).unwrap().error_code).await;
        let batches = split(single::fetched(&response).unwrap().records.clone().into_bytes());
        batches.map(|batch| BatchHeader::parse(&batch.unwrap()).unwrap()).collect()
    }

    /// Connects to the leader after making it the only ISR member, with fsyncs that take hundreds of
    /// milliseconds.
    async fn lone_slow_leader(&self) -> Connection {
        self.in_sync(3).await;
        self.nodes[1].kill();
        self.nodes[2].kill();
        self.in_sync(1).await;
        self.produce(1, 1).await;
        self.nodes[0].disk().adjust(|disk| {
            (disk.sync.min_us, disk.sync.max_us, disk.sync.tail_ppm) = (300_000, 400_000, 0);
        });
        self.connect(0).await
    }
}

#[test]
fn large_batch_is_validated_to_its_last_record_and_searched_exactly() {
    run(2701, &[("cleanup.policy", "compact")], |fixture| async move {
        let (now, key) = (fixture.client.wall_ms(), Some(&b"k"[..]));
        for (round, len) in [5 << 20, 40 << 20].into_iter().enumerate() {
            let keyless = fixture
                .produce_batch(fixture.batch_of(Compression::Zstd, now, &[(key, len), (None, 0)]))
                .await;
            assert_eq!(ErrorCode::from_code(keyless.error_code), ErrorCode::InvalidRecord);
            assert_eq!(keyless.log_start_offset, 0);
            assert_eq!(keyless.record_errors.iter().map(|error| error.batch_index).collect::<Vec<_>>(), [1]);
            let first = now + 10 * round as i64;
            let valid = fixture
                .produce_batch(fixture.batch_of(Compression::Zstd, first, &[(key, len), (key, 0)]))
                .await;
            assert_eq!((valid.error_code, valid.base_offset), (0, 2 * round as i64));
            assert_eq!(fixture.offset(first + 1).await, valid.base_offset + 1);
        }
    });
}

#[test]
fn batch_over_the_decompression_limit_is_too_large() {
    run(2702, &[], |fixture| async move {
        let mut header = BatchHeader::parse(&fixture.batch_of(Compression::Gzip, 1, &[(None, 0)])).unwrap();
        // A record length of 1 GiB.
        let payload = compress(Compression::Gzip, &[0x80, 0x80, 0x80, 0x80, 0x08]);
        header.length = (HEADER_LEN - LENGTH_PREFIX_LEN + payload.len()) as i32;
        header.crc = header.computed_crc(&payload);
        let response = fixture.produce_batch([&header.to_bytes()[..], &payload].concat().into()).await;
        assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::MessageTooLarge);
        assert!(response.error_message.unwrap().contains("more than 268435456 bytes decompressed"));
    });
}

#[test]
fn every_batch_of_a_large_request_gets_the_topics_codec_in_order() {
    run(2703, &[("compression.type", "snappy")], |fixture| async move {
        fixture.produce(1, 1).await;
        let batch = fixture.batch_of(Compression::Zstd, fixture.client.wall_ms(), &[(None, 3 << 20)]);
        let mut request: ProduceRequest = single::produce(&topic(), PARTITION, -1, 30_000, batch);
        let partitions = &mut request.topic_data[0].partition_data;
        *partitions = vec![partitions[0].clone(); 12];
        let (response, _) = fixture
            .call_leader(PRODUCE, &request, |response| {
                response.responses[0].partition_responses[0].error_code
            })
            .await;
        let results = response.responses[0].partition_responses.iter();
        assert!(
            results
                .map(|result| (result.error_code, result.base_offset))
                .eq((1..=12).map(|offset| (0, offset)))
        );
        let codecs: Vec<_> = fixture.stored_headers().await.iter().map(BatchHeader::compression).collect();
        assert_eq!(codecs, [Compression::Snappy; 13]);
    });
}

#[test]
fn broker_compression_level_applies_to_recompressed_batches() {
    run(2704, &[("compression.type", "gzip")], |fixture| async move {
        for level in ["1", "9"] {
            fixture.configure(&[("compression.gzip.level", level)]).await;
            let batch = fixture.batch_of(Compression::None, fixture.client.wall_ms(), &[(None, 500_000)]);
            assert_eq!(fixture.produce_batch(batch).await.error_code, 0);
        }
        let stored = fixture.stored_headers().await;
        assert!(stored[1].length < stored[0].length, "{stored:?}");
    });
}

#[test]
fn produce_timeout_does_not_cover_the_leaders_fsync() {
    run(2705, &[], |fixture| async move {
        let mut connection = fixture.lone_slow_leader().await;
        for timeout_ms in [0, 1, 100] {
            let request = single::produce(&topic(), PARTITION, -1, timeout_ms, fixture.small_batch());
            let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
            assert_eq!(single::produced(&response).unwrap().error_code, 0, "timeout {timeout_ms} ms");
        }
    });
}

#[test]
fn connection_reads_what_it_wrote_with_acks_0() {
    run(2706, &[], |fixture| async move {
        let mut connection = fixture.lone_slow_leader().await;
        let produce = single::produce(&topic(), PARTITION, 0, 1000, fixture.small_batch());
        connection.send_unanswered(PRODUCE, &produce).await.unwrap();
        let list = single::list_offsets(&topic(), PARTITION, LATEST);
        let listed = connection.call(LIST_OFFSETS, &list, fixture.soon()).await.unwrap();
        assert_eq!(single::listed(&listed).unwrap().offset, 2);

        connection.send_unanswered(PRODUCE, &produce).await.unwrap();
        let limits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1000 };
        let fetch = single::fetch(&topic(), PARTITION, Offset(2), limits);
        let fetched = connection.call(FETCH, &fetch, fixture.soon()).await.unwrap();
        assert_eq!(single::fetched(&fetched).unwrap().high_watermark, 3);
    });
}

#[test]
fn pipelined_request_sees_the_writes_before_it() {
    run(2707, &[], |fixture| async move {
        let mut connection = fixture.lone_slow_leader().await;
        for (acks, end) in [(1, 2), (-1, 3)] {
            let produce = single::produce(&topic(), PARTITION, acks, 5000, fixture.small_batch());
            let _pending = connection.send(PRODUCE, &produce).await.unwrap();
            let list = single::list_offsets(&topic(), PARTITION, LATEST);
            let listed = connection.call(LIST_OFFSETS, &list, fixture.soon()).await.unwrap();
            assert_eq!(single::listed(&listed).unwrap().offset, end, "acks={acks}");
        }
    });
}
