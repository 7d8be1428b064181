//! Tests of decoding metadata batches, including the detection of corruption.

use super::*;
use log::{AppendBatch, LogConfig, Recovery};
use memory_disk::{MemoryDisk, finish};
use model::{LeaderEpoch, Timestamp};
use records::batch::BatchBuilder;
use records::metadata::FeatureLevelRecord;

fn stored() -> Bytes {
    stored_at(5)
}

fn stored_at(base: i64) -> Bytes {
    let record = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 29 };
    let mut batch = BatchBuilder::new(Offset(base), LeaderEpoch(2));
    let value = MetadataRecord::FeatureLevel(record).encode().expect("a valid record");
    batch.push(Timestamp(1), None, Some(&value));
    batch.build()
}

#[test]
fn batch_decodes_to_its_records() {
    let batch = decode(Offset(5), &stored()).expect("a whole batch");
    assert_eq!((batch.base, batch.end, batch.records.len()), (Offset(5), Offset(6), 1));
}

#[test]
fn flipped_bit_is_detected() {
    let stored = stored();
    // The checksum covers all bytes after it: attributes, counts and records.
    for at in 21..stored.len() {
        let mut corrupt = stored.to_vec();
        corrupt[at] ^= 1;
        assert!(decode(Offset(5), &Bytes::from(corrupt)).is_err(), "byte {at}");
    }
}

#[test]
fn missing_segment_is_not_skipped() {
    let disk = MemoryDisk::default();
    let open = |recovery_point| {
        let config = LogConfig { segment_bytes: 100, producers: false, ..LogConfig::default() };
        let recovery = Recovery { recovery_point: Offset(recovery_point), ..Recovery::default() };
        finish(Log::open(disk.clone(), PathBuf::from("m-0"), config, recovery)).expect("it opens").0
    };
    let mut log = open(0);
    for bytes in (0..4).map(stored_at) {
        let batch = AppendBatch::whole(BatchHeader::parse(&bytes).expect("just built"), bytes);
        finish(log.append(&[batch])).expect("it appends");
    }
    assert_eq!(log.segment_bases().count(), 4);
    finish(replay(&log, Offset(0), Offset(4), |_| Ok(()))).expect("the log is whole");
    finish(log.close()).expect("it closes");

    disk.delete("m-0/00000000000000000001.log");
    let log = open(4);
    let replayed = finish(replay(&log, Offset(0), Offset(4), |_| Ok(())));
    assert!(matches!(replayed, Err(ReplayError::Gap(_, Offset(1), Offset(2)))), "{replayed:?}");
    let error = finish(read_voters(&log, Offset(0), &mut VoterHistory::default())).expect_err("a gap");
    assert!(error.contains("end at offset 1, but the next batch begins at 2"), "{error}");
    finish(replay(&log, Offset(2), Offset(4), |_| Ok(()))).expect("a snapshot can cover the gap");
}
