//! Compares the records of `__remote_log_metadata` with the bytes that Apache Kafka 4.4.0 writes for them.

use super::*;

/// Partition 7 of the topic `t`.
const PARTITION: &str = "0274 01010101010101010101010101010101 00000007 00";
const SEGMENT_ID: &str = "02020202020202020202020202020202 00";

fn partition() -> TopicIdPartitionEntry {
    TopicIdPartitionEntry { name: "t".into(), id: Uuid([1; 16]), partition: 7 }
}

fn segment_id() -> RemoteLogSegmentIdEntry {
    RemoteLogSegmentIdEntry { topic_id_partition: partition(), id: Uuid([2; 16]) }
}

fn assert_bytes(record: RemoteLogRecord, parts: &[&str]) {
    let bytes = record.encode().unwrap();
    let hex = String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(hex, parts.concat().replace(' ', ""));
    assert_eq!(RemoteLogRecord::decode(bytes), Ok(record));
}

#[test]
fn started_copy() {
    let epoch = |leader_epoch, offset| SegmentLeaderEpochEntry { leader_epoch, offset };
    let record = RemoteLogSegmentMetadataRecord {
        remote_log_segment_id: segment_id(),
        start_offset: 100,
        end_offset: 199,
        broker_id: 3,
        max_timestamp_ms: 5000,
        event_timestamp_ms: 6000,
        segment_leader_epochs: vec![epoch(1, 100), epoch(4, 150)],
        segment_size_in_bytes: 4096,
        custom_metadata: None,
        remote_log_segment_state: 0,
        txn_index_empty: true,
    };
    let fields = "0000000000000064 00000000000000c7 00000003 0000000000001388 0000000000001770";
    let rest = "03 00000001 0000000000000064 00 00000004 0000000000000096 00 00001000 00 00 01000101";
    assert_bytes(RemoteLogRecord::Segment(record), &["010000", PARTITION, SEGMENT_ID, fields, rest]);
}

#[test]
fn finished_copy() {
    let record = RemoteLogSegmentMetadataUpdateRecord {
        remote_log_segment_id: segment_id(),
        broker_id: 3,
        event_timestamp_ms: 7000,
        custom_metadata: Some(vec![9, 8].into()),
        remote_log_segment_state: 1,
    };
    let fields = "00000003 0000000000001b58 030908 01 00";
    assert_bytes(RemoteLogRecord::Update(record), &["010100", PARTITION, SEGMENT_ID, fields]);
}

#[test]
fn deleted_partition() {
    let record = RemotePartitionDeleteMetadataRecord {
        topic_id_partition: partition(),
        broker_id: 3,
        event_timestamp_ms: 8000,
        remote_partition_delete_state: 2,
    };
    assert_bytes(
        RemoteLogRecord::PartitionDelete(record),
        &["010200", PARTITION, "00000003 0000000000001f40 02 00"],
    );
}
