//! Tests of the version prefix, including old and unknown versions.

use super::*;

fn subscription() -> ConsumerProtocolSubscription {
    ConsumerProtocolSubscription {
        topics: vec!["t".into()],
        user_data: Some(Bytes::from_static(&[9])),
        owned_partitions: vec![OwnedTopicPartition { topic: "t".into(), partitions: vec![2] }],
        generation_id: 5,
        rack_id: None,
    }
}

/// The bytes that a consumer of Kafka 4.3 sends.
#[test]
fn a_subscription_is_written_at_version_3() {
    let fields: [&[u8]; 7] = [
        &[0, 3],
        &[0, 0, 0, 1, 0, 1, b't'],
        &[0, 0, 0, 1, 9],
        &[0, 0, 0, 1, 0, 1, b't'],
        &[0, 0, 0, 1, 0, 0, 0, 2],
        &[0, 0, 0, 5],
        &[0xff, 0xff],
    ];
    let bytes = encode(&subscription()).unwrap();
    assert_eq!(bytes, fields.concat());
    assert_eq!(decode(bytes), Ok(subscription()));
}

#[test]
fn newer_version_is_decoded_up_to_known_fields() {
    let known = encode(&subscription()).unwrap();
    let newer = [&[0, 7], &known[2..], b"and more"].concat();
    assert_eq!(decode(newer.into()), Ok(subscription()));
}

#[test]
fn version_0_subscription_has_no_owned_partitions() {
    let old = Bytes::from_static(&[0, 0, 0, 0, 0, 1, 0, 1, b't', 0xff, 0xff, 0xff, 0xff]);
    let read: ConsumerProtocolSubscription = decode(old).unwrap();
    assert_eq!((read.topics, read.owned_partitions, read.generation_id), (vec!["t".into()], vec![], -1));
}

#[test]
fn truncated_input_or_negative_version_is_rejected() {
    assert_eq!(decode::<ConsumerProtocolAssignment>(Bytes::new()), Err(DecodeError::Truncated));
    let unversioned = Bytes::from_static(&[0xff, 0xff, 0, 0, 0, 0]);
    assert_eq!(decode::<ConsumerProtocolAssignment>(unversioned), Err(DecodeError::UnsupportedVersion));
}
