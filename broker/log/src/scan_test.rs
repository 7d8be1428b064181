//! Searches by timestamp through batches that are large when decompressed.

use crate::AppendBatch;
use crate::recovery_tests::{TestLog, open, point};
use bytes::Bytes;
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, LENGTH_PREFIX_LEN};
use records::compression::DecodeLimits;

/// A batch of `header` and `payload`, with the right length and CRC.
pub(crate) fn with_payload(mut header: BatchHeader, payload: &[u8]) -> Bytes {
    header.length = (HEADER_LEN - LENGTH_PREFIX_LEN + payload.len()) as i32;
    header.crc = header.computed_crc(payload);
    [&header.to_bytes()[..], payload].concat().into()
}

/// A zstd batch for the end of `log`, with one record per timestamp and value length. Its header has the max
/// timestamp `claimed`.
pub(crate) fn zstd(log: &TestLog, records: &[(i64, usize)], claimed: i64) -> Bytes {
    let mut builder = BatchBuilder::new(log.end().0, LeaderEpoch(0)).compression(Compression::Zstd);
    for (timestamp, len) in records {
        builder.push(Timestamp(*timestamp), None, Some(&vec![0; *len]));
    }
    let batch = builder.build();
    let header = BatchHeader { max_timestamp: Timestamp(claimed), ..BatchHeader::parse(&batch).unwrap() };
    with_payload(header, &batch[HEADER_LEN..])
}

pub(crate) fn append(batch: Bytes, log: &mut TestLog) {
    finish(log.append(&[AppendBatch::whole(BatchHeader::parse(&batch).unwrap(), batch)])).unwrap();
}

#[test]
fn search_is_exact_after_80_megabytes_of_one_batch() {
    let mut log = open(&MemoryDisk::default(), point(0));
    append(zstd(&log, &[(49, 80 << 20), (50, 0)], 50), &mut log);
    for search in [log.offset_for_timestamp(Timestamp(50)), log.max_timestamp()] {
        let found = finish(search.read()).unwrap().unwrap();
        assert_eq!((found.offset, found.timestamp), (Offset(1), Timestamp(50)));
    }
}

#[test]
fn limited_search_has_no_result_when_its_batches_exceed_the_limit_together() {
    let mut log = open(&MemoryDisk::default(), point(0));
    append(zstd(&log, &[(1, 600_000)], 50), &mut log);
    append(zstd(&log, &[(1, 600_000), (50, 0)], 50), &mut log);
    let search = log.offset_for_timestamp(Timestamp(50));
    assert_eq!(finish(search.run_within(DecodeLimits::up_to(1 << 20))), None);
    let found = finish(search.run_within(DecodeLimits::up_to(2 << 20))).unwrap().unwrap().unwrap();
    assert_eq!(found.offset, Offset(2));
}
