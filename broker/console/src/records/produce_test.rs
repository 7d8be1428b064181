//! Tests of the form that produces a record.

use super::*;
use schema::{Format, Schema};

fn record(input: Input) -> Result<Record, String> {
    let text = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}"#;
    let value = SubjectSchema { id: 7, version: 1, schema: Schema::parse(Format::Avro, text, &[]).unwrap() };
    input.record("orders", 3, &Latest { key: None, value: Some(value), problem: None })
}

fn value(text: &str, format: &str) -> Result<Option<Bytes>, String> {
    record(Input { value: text.into(), value_format: format.into(), ..Input::default() }).map(|it| it.value)
}

#[test]
fn value_is_encoded_in_the_chosen_format() {
    assert_eq!(value("a\r\nb", "text"), Ok(Some("a\nb".into())));
    assert_eq!(value("", "text"), Ok(Some(Bytes::new())));
    assert_eq!(value("", "null"), Ok(None));
    assert!(value("typed", "null").is_err(), "the text would be lost");
    assert_eq!(value("00 fF\r\n10", "hex"), Ok(Some(vec![0, 255, 16].into())));
    assert_eq!(value("{\r\n\"id\": 2\r\n}", "schema"), Ok(Some(vec![0, 0, 0, 0, 7, 4].into())));
    for (text, format) in
        [("0", "hex"), ("+1", "hex"), ("{}", "schema"), (r#"{"id": 1} {"id": 2}"#, "schema"), ("", "")]
    {
        assert!(value(text, format).is_err(), "{text}");
    }
}

#[test]
fn partition_and_headers_are_checked() {
    let input = |partition: &str, headers: &str| Input {
        partition: partition.into(),
        headers: headers.into(),
        value_format: "text".into(),
        ..Input::default()
    };
    let valid = record(input("2", "a=b=c\r\n\r\na=")).unwrap();
    assert_eq!((valid.partition, valid.key), (Some(2), None));
    assert_eq!(valid.headers, [("a".into(), Some("b=c".into())), ("a".into(), Some(Bytes::new()))]);
    assert!(record(input("3", "")).is_err());
    assert_eq!(record(input("", "a=b\nc")), Err("Line 2 of the headers is not name=value.".into()));
}
