//! Tests of the type and version prefixes of group records, and of the versions that Kafka 4.3 writes.

use bytes::Bytes;
use model::Uuid;

use super::*;

fn offset(expire_timestamp: i64) -> GroupRecord {
    let key = OffsetCommitKey { group: "g".into(), topic: "t".into(), partition: 3 };
    let value = OffsetCommitValue {
        offset: 7,
        leader_epoch: 2,
        metadata: "m".into(),
        commit_timestamp: 9,
        expire_timestamp,
        topic_id: Uuid([5; 16]),
    };
    GroupRecord::Offset(key, Some(value))
}

#[test]
fn offset_commit_has_type_and_version_prefixes() {
    let (key, value) = offset(-1).encode().unwrap();
    assert_eq!(key, [&[0, 1, 0, 1][..], b"g", &[0, 1], b"t", &[0, 0, 0, 3]].concat());
    let fixed =
        [&[0, 4, 0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 2, 2][..], b"m", &[0, 0, 0, 0, 0, 0, 0, 9]].concat();
    assert_eq!(value.clone().unwrap(), [&fixed[..], &[1, 0, 16], &[5; 16]].concat());
    assert_eq!(GroupRecord::decode(key, value), Ok(offset(-1)));
}

#[test]
fn offset_with_expire_timestamp_is_written_at_version_1() {
    let (key, value) = offset(8).encode().unwrap();
    assert_eq!(value.as_ref().unwrap()[..2], [0, 1]);
    let GroupRecord::Offset(_, Some(value)) = GroupRecord::decode(key, value).unwrap() else { panic!() };
    assert_eq!((value.expire_timestamp, value.leader_epoch, value.topic_id), (8, -1, Uuid::ZERO));
}

#[test]
fn group_is_written_at_version_3_and_null_value_is_tombstone() {
    let key = GroupMetadataKey { group: "g".into() };
    let value = GroupMetadataValue { members: vec![MemberMetadata::default()], ..Default::default() };
    let (bytes, value) = GroupRecord::Group(key.clone(), Some(value)).encode().unwrap();
    assert_eq!(bytes, [0, 2, 0, 1, b'g'][..]);
    assert_eq!(value.unwrap()[..2], [0, 3]);
    assert_eq!(GroupRecord::decode(bytes, None), Ok(GroupRecord::Group(key, None)));
}

/// Type 3 is ConsumerGroupMetadata of KIP-848. Type 99 is unassigned.
#[test]
fn unknown_record_types_round_trip_as_raw_bytes() {
    for kind in [3, 99] {
        let (key, value) = (Bytes::from(vec![0, kind, 1, 2]), Some(Bytes::from_static(&[0, 0, 7])));
        let record = GroupRecord::decode(key.clone(), value.clone()).unwrap();
        assert_eq!(record.kind(), i16::from(kind));
        assert_eq!(record.encode(), Ok((key, value)));
    }
}

#[test]
fn malformed_group_record_is_rejected() {
    let decode = |key: &'static [u8], value: &'static [u8]| {
        GroupRecord::decode(Bytes::from_static(key), Some(Bytes::from_static(value))).unwrap_err()
    };
    let body = |message, version, field, cause| GroupRecordError::Body { message, version, field, cause };
    assert_eq!(decode(&[0], &[]), GroupRecordError::Prefix);
    assert_eq!(decode(&[0, 2, 0, 0], &[3]), GroupRecordError::Prefix);
    assert_eq!(decode(&[0, 2, 0, 0, 0], &[0, 3]), GroupRecordError::Garbage(1));
    assert_eq!(decode(&[0, 2, 0, 1], &[0, 3]), body("GroupMetadataKey", 0, "group", DecodeError::Truncated));
    let newer = body("GroupMetadataValue", 5, "", DecodeError::UnsupportedVersion);
    assert_eq!(decode(&[0, 2, 0, 0], &[0, 5]), newer);
}
