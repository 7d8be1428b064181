//! Tests which records of clients are admitted.

use super::*;
use crate::fixture::*;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

fn key(subject: &str, version: i32) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#)
}

fn value(id: i32, fields: &str, deleted: bool) -> String {
    with(record(fields), json!({"id": id, "deleted": deleted})).to_string()
}

fn reservation(id: i32) -> String {
    format!(r#"{{"keytype":"NOOP","context":".","magic":0,"reservedId":{id}}}"#)
}

/// Appends a record if it is admitted. The value `null` is a tombstone.
fn produce(f: &mut Fixture, key: &str, value: &str) -> Result<(), Conflict> {
    f.registry.clone().admit(Some(key.as_bytes()), Some(value.as_bytes()).filter(|it| *it != b"null"))?;
    let _ = f.adopt(key, value);
    Ok(())
}

#[test]
fn record_cannot_replace_a_schema_or_take_its_id() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.register("gone", record("B")).unwrap();
    f.delete_permanently("gone");
    let other_fingerprint = json!({"fingerprint": "1".repeat(32)}).to_string();
    for (key, value, conflict) in [
        (key("s", 1), value(1, "C", false), Conflict::Id(1)),
        (key(":.:s", 1), value(1, "C", true), Conflict::Id(1)),
        (key("s", 1), value(7, "A", false), Conflict::Version),
        (key("s", 1), "null".to_owned(), Conflict::Version),
        (key("s", 1), "{".to_owned(), Conflict::Version),
        (key("s", 2), value(1, "C", false), Conflict::Id(1)),
        (key("gone", 1), value(2, "C", false), Conflict::Id(2)),
        (reservation(1), other_fingerprint, Conflict::Id(1)),
        (reservation(2), "null".to_owned(), Conflict::Id(2)),
    ] {
        assert_eq!(produce(&mut f, &key, &value), Err(conflict), "{key} {value}");
    }
}

#[test]
fn history_of_another_registry_is_admitted() {
    let mut f = Fixture::default();
    let redpanda = |node| key("r", 1).replace('}', &format!(r#","seq":0,"node":{node}}}"#));
    for (key, value) in [
        (redpanda(0), value(9, "A", false)),
        (redpanda(1), value(9, "B", false)),
        (key("s", 1), value(1, "A", false)),
        (key("s", 1), value(1, "A", false)),
        (key("s", 1), value(1, "A", true)),
        (key("s", 1), "null".to_owned()),
        (key("s", 1), value(1, "B", false)),
        (key("t", 1), value(1, "C", false)),
        (key("u", 1), "{".to_owned()),
        ("not JSON".to_owned(), String::new()),
    ] {
        assert_eq!(produce(&mut f, &key, &value), Ok(()), "{key} {value}");
    }
    assert_eq!(produce(&mut f, &redpanda(0), &value(9, "A", false)), Err(Conflict::Version));
    assert_eq!(f.by_id(1, None).unwrap().schema, record("B")["schema"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn registered_schema_survives_the_admitted_records_and_compaction(
        records in prop::collection::vec(
            (select(&["s", ":.:s", "t"][..]), 1..3, 1..3, select(&["A", "B", "null", "{"][..])),
            1..12,
        ),
    ) {
        let mut f = Fixture::default();
        f.register("s", record("A")).unwrap();
        for (subject, version, id, fields) in records {
            let value = if matches!(fields, "A" | "B") { value(id, fields, false) } else { fields.to_owned() };
            let _ = produce(&mut f, &key(subject, version), &value);
        }
        f.compact_and_reload();
        prop_assert_eq!(&f.by_id(1, Some("s")).unwrap().schema, &record("A")["schema"]);
    }
}
