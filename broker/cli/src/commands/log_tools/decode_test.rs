//! Tests of the decoding of the broker's own records.

use super::Content;
use bytes::Bytes;
use model::{Offset, Timestamp};
use records::batch::Record;
use records::group::{GroupRecord, OffsetCommitKey, OffsetCommitValue};
use records::metadata::{ConfigRecord, MetadataRecord, PartitionChangeRecord, UserScramCredentialRecord};
use serde_json::{Value, json};

fn decoded(dir: &str, key: Option<Bytes>, value: Option<Bytes>) -> Option<Value> {
    let record = Record { offset: Offset(0), timestamp: Timestamp(0), key, value, headers: Vec::new() };
    Content::of(dir).decode(&record).map(Value::from_iter)
}

fn metadata(record: impl Into<MetadataRecord>) -> Value {
    decoded("__cluster_metadata-0", None, record.into().encode().ok()).unwrap()["value"].take()
}

#[test]
fn tagged_fields_and_arrays_are_decoded() {
    let value =
        metadata(PartitionChangeRecord { partition_id: 3, isr: Some(vec![1, 2]), ..Default::default() });
    assert_eq!((&value["partition_id"], &value["isr"]), (&json!(3), &json!([1, 2])));
}

#[test]
fn secrets_are_hidden() {
    let config =
        |name: &str| ConfigRecord { name: name.into(), value: Some("v".into()), ..Default::default() };
    assert_eq!(metadata(config("retention.ms"))["value"], "v");
    assert_eq!(metadata(config("listener.name.a.ssl.key.password"))["value"], "[hidden]");
    let credential = UserScramCredentialRecord { stored_key: "key".into(), ..Default::default() };
    assert_eq!(metadata(credential)["stored_key"], json!({"bytes": 3}));
}

#[test]
fn only_a_complete_record_of_an_internal_topic_is_decoded() {
    let key = OffsetCommitKey { group: "g".into(), ..Default::default() };
    let commit = OffsetCommitValue { offset: 42, ..Default::default() };
    let (key, value) = GroupRecord::Offset(key, Some(commit)).encode().unwrap();
    let (key, value) = (Some(key), value.unwrap());
    let record = decoded("__consumer_offsets-7", key.clone(), Some(value.clone())).unwrap();
    assert_eq!((&record["key"]["group"], &record["value"]["offset"]), (&json!("g"), &json!(42)));
    assert_eq!(decoded("orders-7", key.clone(), Some(value.clone())), None);
    assert_eq!(decoded("__consumer_offsets-7", key, Some(value.slice(..5))), None);
}
