//! Tests of which records a search matches.

use super::*;
use model::{Offset, Timestamp};
use records::batch::Header;
use schema::wire::SchemaKey;
use schema::{Format, JsonForm, Schema, wire};
use serde_json::{Value, json};

fn record(key: Option<&[u8]>, value: Option<&[u8]>) -> Record {
    let [key, value] = [key, value].map(|bytes| bytes.map(|bytes| bytes.to_vec().into()));
    Record { offset: Offset(0), timestamp: Timestamp(0), key, value, headers: Vec::new() }
}

fn matches(mut matcher: Matcher, record: &Record, schemas: &Schemas) -> bool {
    matcher.matches(record, schemas, &mut 0).expect("the schemas are loaded")
}

fn avro(schemas: &mut Schemas, side: Side, id: i32, text: &str, value: &Value) -> Vec<u8> {
    let schema = Schema::parse(Format::Avro, text, &[]).unwrap();
    let payload = schema.encode(value, JsonForm::Plain).unwrap();
    schemas.insert((side, SchemaKey::Id(id)), Ok(schema));
    wire::frame(id, &payload)
}

#[test]
fn text_matches_in_the_key_the_value_or_a_header() {
    let mut record = record(Some(b"user-1"), Some(b"Green Tea"));
    record.headers.push(Header { key: "trace".into(), value: Some("abc".into()) });
    let has = |text, ignores_case| {
        matches(Matcher::new("", text, ignores_case, true), &record, &Schemas::default())
    };
    assert!(["", "user", "n Te", "trace", "bc"].into_iter().all(|text| has(text, false)));
    assert!(has("green TEA", true));
    assert!(!has("green TEA", false));
    assert!(!has("1Green", true));
}

#[test]
fn key_must_be_equal_and_text_must_match_too() {
    let has = |record: &Record, key, text| {
        matches(Matcher::new(key, text, true, true), record, &Schemas::default())
    };
    let tea = record(Some(b"user-1"), Some(b"tea"));
    assert!(has(&tea, "user-1", "") && has(&tea, "user-1", "tea"));
    assert!(!has(&tea, "user", "") && !has(&tea, "USER-1", "") && !has(&tea, "user-1", "rice"));
    assert!(has(&record(Some(b"user-1"), None), "user-1", ""));
    assert!(!has(&record(None, Some(b"user-1")), "user-1", ""));
}

#[test]
fn numbers_and_keys_match_as_decoded() {
    let mut schemas = Schemas::default();
    let order = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}"#;
    let value = avro(&mut schemas, Side::Value, 1, order, &json!({"id": 987_654}));
    let record = record(Some(&avro(&mut schemas, Side::Key, 2, r#""string""#, &json!("a\"b"))), Some(&value));
    assert!(matches(Matcher::new("", r#""id":987654"#, true, true), &record, &schemas));
    assert!(!matches(Matcher::new("", "987654", true, false), &record, &schemas));
    assert!(matches(Matcher::new("a\"b", "", true, true), &record, &schemas));
    let missing = Matcher::new("", "987654", true, true).matches(&record, &Schemas::default(), &mut 0);
    assert_eq!(missing, Err((Side::Value, SchemaKey::Id(1))));
}

#[test]
fn stored_bytes_of_a_decoded_value_match_only_on_request() {
    let mut schemas = Schemas::default();
    let value = avro(&mut schemas, Side::Value, 1, r#""int""#, &json!(26));
    assert!(value.ends_with(b"4"));
    let has =
        |text, decodes| matches(Matcher::new("", text, true, decodes), &record(None, Some(&value)), &schemas);
    assert!(has("26", true) && !has("4", true) && has("4", false));
}

#[test]
fn text_is_compared_without_case_and_without_the_escapes_of_json() {
    let finds = |text: &str, value: &str| Text::new(text, true, true).is_in(value.as_bytes());
    let json = r#"{"name": "caf\u00e9 a\/b \"x\" \ud83d\ude00"}"#;
    for text in ["CAFÉ", "a/b", "\"x\" 😀", r"caf\u00e9", r#""name": "caf"#] {
        assert!(finds(text, json), "{text}");
    }
    assert!(finds("émile", "Émile") && finds("STRASSE", "Straße") && finds("new", r"[info] C:\new"));
    assert!(!finds("u00", json) && !finds("e", "é"));
    assert!(!Text::new("café", true, false).is_in(json.as_bytes()), "stored bytes are compared as they are");
}
