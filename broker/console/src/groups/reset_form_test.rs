//! Tests the form of an offset reset.

use super::*;
use client::admin::OffsetRange;

#[test]
fn target_needs_a_valid_value() {
    let target = |to: &str, value: &str| {
        ResetForm { to: to.to_owned(), value: value.to_owned(), ..Default::default() }.target(0).ok()
    };
    assert_eq!(target("time", "1970-01-01T01:00:01+01:00"), Some(ResetTarget::Timestamp(1000)));
    assert_eq!(target("shift", " -5 "), Some(ResetTarget::ShiftBy(-5)));
    assert_eq!(target("offset", "9007199254740993"), Some(ResetTarget::Offset(9_007_199_254_740_993)));
    for (to, value) in [("time", "yesterday"), ("offset", "-1"), ("offset", ""), ("shift", "1.5"), ("x", "1")]
    {
        assert_eq!(target(to, value), None, "{to} {value}");
    }
}

#[test]
fn partitions_need_a_topic() {
    let selections = |topic: &str, partitions: &str| {
        ResetForm { topic: topic.to_owned(), partitions: partitions.to_owned(), ..Default::default() }
            .selections()
    };
    assert_eq!(selections("", " "), Ok(Vec::new()));
    assert_eq!(selections("t", "").unwrap()[0].partitions, None);
    assert_eq!(selections("t", "0, 2").unwrap()[0].partitions, Some(vec![0, 2]));
    assert!(selections("", "0").is_err());
    assert!(selections("t", "0-2").is_err());
}

#[test]
fn previewed_offsets_survive_the_form() {
    let offsets = [(TopicPartition::new("a.b-1", 3), i64::MAX), (TopicPartition::new("c", 0), 0)];
    let range = OffsetRange { start: 0, end: i64::MAX };
    let changes = offsets.clone().map(|(partition, new)| OffsetChange {
        partition,
        current: Some(1),
        wanted: new,
        new,
        range,
    });
    assert_eq!(
        decode(&encode(&changes)),
        Some(BTreeMap::from(offsets.map(|(at, new)| (at, (Some(1), new)))))
    );
    for text in ["", "t:0", "t:0:-1:1", "t:x:1:1", "t:0:1"] {
        assert_eq!(decode(text), None, "{text}");
    }
}
