//! Tests of the format of the topic, and of the data of other registries.

use crate::fixture::*;
use crate::*;
use serde_json::{Value, json};

fn key(subject: &str, version: i32) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#)
}

fn redpanda_key(seq: i64, version: i32) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"s","version":{version},"magic":1,"seq":{seq},"node":0}}"#)
}

fn value(id: i32, fields: &str) -> String {
    with(record(fields), json!({"id": id, "deleted": false})).to_string()
}

fn texts(f: &Fixture) -> Vec<String> {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    f.log
        .iter()
        .map(|(_, (key, value))| format!("{} {}", text(key), text(value.as_deref().unwrap_or(b"null"))))
        .collect()
}

#[test]
fn records_have_confluents_format() {
    let mut f = Fixture::default();
    f.register(":.c:s", json!({"schema": "{}", "schemaType": "JSON"})).unwrap();
    f.configure("", json!({"compatibility": "FULL"}));
    f.set_mode(":.c:s", Mode::ReadWrite, false).unwrap();
    f.delete_permanently(":.c:s");
    let texts = texts(&f);
    let expected = [
        r#"{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0} {"#,
        r#"{"keytype":"SCHEMA","subject":":.c:s","version":1,"magic":1} {"subject":":.c:s","version":1,"id":1,"schemaType":"JSON","schema":"{}","deleted":false}"#,
        r#"{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}"#,
        r#"{"keytype":"MODE","subject":":.c:s","magic":0} {"mode":"READWRITE","subject":":.c:s"}"#,
        r#"{"keytype":"DELETE_SUBJECT","subject":":.c:s","magic":0} {"#,
        r#"{"keytype":"NOOP","context":".c","magic":0,"reservedId":1} {"fingerprint":"#,
        r#"{"keytype":"SCHEMA","subject":":.c:s","version":1,"magic":1} null"#,
        r#"{"keytype":"MODE","subject":":.c:s","magic":0} null"#,
    ];
    assert_eq!(texts.len(), expected.len());
    for (text, start) in texts.iter().zip(expected) {
        assert!(text.starts_with(start), "{text}");
    }
}

#[test]
fn unknown_key_types_and_fields_survive() {
    let mut f = Fixture::default();
    f.adopt(r#"{"keytype":"NOOP","magic":0}"#, "null").unwrap();
    f.adopt(r#"{"keytype":"ASSOC","version":"new"}"#, "anything").unwrap();
    let stored = with(record("A"), json!({"id": 1, "future": [1], "metadata": {"future": 2}}));
    f.adopt(&key("s", 1), &stored.to_string()).unwrap();
    f.adopt(r#"{"keytype":"CONFIG","subject":"s","magic":0}"#, r#"{"future":3}"#).unwrap();
    f.delete_version("s", 1, false).unwrap();
    f.configure("s", json!({"normalize": true}));
    f.compact_and_reload();
    let values: Vec<Option<Value>> =
        f.log.iter().map(|(_, (_, value))| serde_json::from_slice(value.as_ref().unwrap()).ok()).collect();
    let config = json!({"subject": "s", "future": 3, "normalize": true});
    assert_eq!(values, [None, Some(with(stored, json!({"deleted": true}))), Some(config)]);
}

#[test]
fn karapaces_schema_is_found_and_its_keys_get_tombstones() {
    let mut f = Fixture::default();
    let text = r#"{"fields": [{"name": "a", "type": "int"}], "name": "R", "type": "record"}"#;
    let stored = json!({"subject": "s", "version": 1, "id": 4, "schema": text, "deleted": false});
    f.adopt(r#"{"subject":"s","version":1,"magic":1,"keytype":"SCHEMA"}"#, &stored.to_string()).unwrap();
    f.adopt(r#"{"subject":"s","magic":0,"keytype":"CONFIG"}"#, r#"{"compatibilityLevel":"FULL"}"#).unwrap();
    f.adopt(r#"{"subject":null,"magic":0,"keytype":"CONFIG"}"#, r#"{"compatibilityLevel":"NONE"}"#).unwrap();
    assert_eq!((f.look_up("s", record("A")).unwrap().id, f.register("s", record("A"))), (4, Ok((4, 1))));
    f.delete_permanently("s");
    f.send(Request::DeleteConfig { subject: None }).unwrap();
    f.compact_and_reload();
    assert_eq!((f.registry.schema_count(), f.registry.configs.len()), (0, 0));
}

#[test]
fn redpandas_record_at_another_offset_is_ignored_and_all_its_keys_get_tombstones() {
    let mut f = Fixture::default();
    f.adopt(&redpanda_key(0, 1), &value(1, "A")).unwrap();
    assert_eq!(
        f.adopt(&redpanda_key(0, 1).replace("\"node\":0", "\"node\":1"), &value(1, "B")),
        Err(Skipped::OutOfSequence(0))
    );
    f.adopt(&redpanda_key(2, 1), &value(1, "A").replace("false", "true")).unwrap();
    assert_eq!(f.by_id(1, None).unwrap().schema, record("A")["schema"]);
    f.delete("s", true).unwrap();
    f.compact_and_reload();
    assert_eq!(texts(&f).len(), 1, "only the reservation remains");
}

#[test]
fn copy_of_redpandas_topic_with_lower_offsets_is_loaded() {
    let mut f = Fixture::default();
    f.adopt(&redpanda_key(5, 1), &value(1, "A")).unwrap();
    assert_eq!(f.adopt(&redpanda_key(5, 1), &value(1, "B")), Err(Skipped::OutOfSequence(5)));
    f.adopt(&redpanda_key(9, 2), &value(2, "Ab")).unwrap();
    assert_eq!(f.versions("s"), [1, 2]);
}

#[test]
fn confluents_old_deletes_are_applied() {
    let mut f = Fixture::default();
    for (subject, version, id, fields) in [("s", 1, 1, "A"), ("s", 2, 2, "Ab"), ("t", 1, 1, "A")] {
        f.adopt(&key(subject, version).replace("\"magic\":1", "\"magic\":0"), &value(id, fields)).unwrap();
    }
    f.adopt(r#"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#, r#"{"subject":"s","version":1}"#)
        .unwrap();
    assert_eq!(f.versions("s"), [-1, 2]);
    f.adopt(r#"{"keytype":"CLEAR_SUBJECT","magic":0}"#, "{}").unwrap();
    assert_eq!((f.versions("s"), f.versions("t")), (vec![2], vec![1]));
}

#[test]
fn id_that_another_registry_deleted_is_reserved_by_the_next_write() {
    let mut f = Fixture::default();
    f.adopt(&key("s", 1), &value(9, "A")).unwrap();
    f.adopt(&key("s", 1), "null").unwrap();
    f.configure("", json!({"normalize": false}));
    f.compact_and_reload();
    assert_eq!(f.register("s", record("B")), Ok((10, 1)));
}

#[test]
fn duplicate_id_is_reported_and_keeps_its_first_schema() {
    let mut f = Fixture::default();
    f.adopt(&key("s", 1), &value(1, "A")).unwrap();
    let duplicate = Skipped::DuplicateId { subject: "t".into(), version: 1, id: 1 };
    assert_eq!(f.adopt(&key("t", 1), &value(1, "B")), Err(duplicate));
    // This moves the first schema's record after the second's.
    f.delete_version("s", 1, false).unwrap();
    f.compact_and_reload();
    assert_eq!(f.by_id(1, None).unwrap().schema, record("A")["schema"]);
    assert_eq!(f.by_id(1, Some("t")).unwrap().schema, record("B")["schema"]);
    assert_eq!(f.register("u", record("B")), Ok((2, 1)));
}

#[test]
fn corrupt_records_are_reported_and_their_ids_are_not_assigned() {
    let mut f = Fixture::default();
    assert!(matches!(f.registry.replay(0, NOW, None, None), Err(Skipped::CorruptKey(_))));
    for key in ["", "{}", r#"{"keytype":"SCHEMA","subject":"s"}"#] {
        assert!(matches!(f.adopt(key, "{}"), Err(Skipped::CorruptKey(_))), "{key}");
    }
    let error = f.adopt(&key("s", 1), r#"{"subject":"s","version":1,"id":7,"schema":"{\"ty"#).unwrap_err();
    assert!(error.to_string().contains("is corrupt: it is not JSON"), "{error}");
    assert!(f.adopt(&key("s", 2), "\0\0").is_err());
    assert!(f.adopt(r#"{"keytype":"MODE","magic":0}"#, r#"{"mode":"SOME"}"#).is_err());
    assert_eq!(f.register("t", record("A")), Ok((9, 1)));
    f.compact_and_reload();
    assert_eq!(f.register("t", record("Ab")), Ok((10, 2)));
}
