//! Tests of which versions a check compares, and of its messages.

use crate::fixture::*;
use crate::*;
use serde_json::{Value, json};

fn messages(f: &mut Fixture, version: Option<Version>, body: Value) -> Result<Vec<String>, u32> {
    let request = Request::Compatibility {
        subject: "s".into(),
        version,
        schema: input(body),
        normalize: false,
        verbose: true,
    };
    match f.send(request).map_err(|error| error.code())? {
        Response::Incompatibilities(messages) => Ok(messages),
        other => panic!("{other:?}"),
    }
}

#[test]
fn messages_name_the_rule_the_field_and_the_version() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    let messages = messages(&mut f, None, record("AX")).unwrap();
    assert!(messages[0].starts_with("{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE'"), "{messages:?}");
    assert!(messages[0].contains("at /fields/1; the new schema is the reader"), "{messages:?}");
    assert_eq!(messages[1], "{oldSchemaVersion: 1}");
    assert_eq!(messages[3], "{validateFields: 'false', compatibility: 'BACKWARD'}");
}

#[test]
fn check_against_one_version_ignores_the_others() {
    let mut f = Fixture::default();
    assert_eq!(messages(&mut f, Some(Version::Latest), record("AB")), Ok(vec![]));
    assert_eq!(messages(&mut f, Some(Version::Number(1)), record("AB")), Err(40402));
    f.register("s", record("A")).unwrap();
    f.register("s", record("Ab")).unwrap();
    assert_eq!(messages(&mut f, None, record("AB")), Ok(vec![]));
    assert_ne!(messages(&mut f, Some(Version::Number(1)), record("AB")), Ok(vec![]));
    assert_eq!(messages(&mut f, None, json!({"schema": "{"})).unwrap().len(), 1);
}

#[test]
fn only_versions_of_the_same_group_are_compared() {
    let mut f = Fixture::default();
    f.configure("s", json!({"compatibilityGroup": "major"}));
    let major = |fields, major| with(record(fields), json!({"metadata": {"properties": {"major": major}}}));
    f.register("s", major("A", "1")).unwrap();
    assert_eq!(f.register("s", major("B", "2")), Ok((2, 2)));
    assert_eq!(f.register("s", major("Bc", "1")), Err(409));
}

#[test]
fn reserved_fields_stay_reserved_and_unused() {
    let mut f = Fixture::default();
    f.configure("s", json!({"validateFields": true}));
    let reserving = |fields, names| {
        with(record(fields), json!({"metadata": {"properties": {"confluent:reserved": names}}}))
    };
    f.register("s", reserving("A", "b, c")).unwrap();
    assert_eq!(f.register("s", record("Ab")), Err(409));
    assert_eq!(f.register("s", reserving("Ad", "b")), Err(409));
    assert_eq!(f.register("s", record("Ad")), Ok((2, 2)));
}

#[test]
fn earlier_version_that_cannot_be_parsed_rejects() {
    let mut f = Fixture::default();
    f.adopt(
        r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#,
        r#"{"id":1,"schemaType":"XML","schema":"<a/>"}"#,
    )
    .unwrap();
    assert_eq!(f.register("s", record("a")), Err(409));
    f.configure("s", json!({"compatibility": "NONE"}));
    assert_eq!(f.register("s", record("a")), Ok((2, 2)));
}

#[test]
fn lenient_policy_accepts_an_optional_property_in_an_open_object() {
    let mut f = Fixture::default();
    let object =
        |properties| json!({"schemaType": "JSON", "schema": json!({"properties": properties}).to_string()});
    f.register("s", object(json!({}))).unwrap();
    assert_eq!(f.register("s", object(json!({"a": {"type": "string"}}))), Err(409));
    f.configure("s", json!({"compatibilityPolicy": "lenient"}));
    assert_eq!(f.register("s", object(json!({"a": {"type": "string"}}))), Ok((2, 2)));
    assert_eq!(f.register("s", object(json!({"a": {"type": "integer"}}))), Err(409));
}

#[test]
fn invalid_schema_of_another_registry_is_imported_found_and_evolved() {
    let avro = |field| format!(r#"{{"type":"record","name":"R","fields":[{{{field},"type":"int"}}]}}"#);
    let proto = |rest| format!("syntax = 'proto3'; message M {{ int32 n = 1 [(x) = 1]; {rest} }}");
    for (schema_type, old, new) in [
        ("AVRO", avro(r#""name":"a-b""#), avro(r#""name":"a_b","aliases":["a-b"]"#)),
        ("PROTOBUF", proto("reserved 1;"), proto("int32 more = 2;")),
        ("JSON", r#"{"type":"string","required":true}"#.to_owned(), r#"{"type":"string"}"#.to_owned()),
    ] {
        let body = |text: &str| json!({"schemaType": schema_type, "schema": text});
        let (mut adopted, mut imported) = (Fixture::default(), Fixture::default());
        assert_eq!(imported.register("s", body(&old)), Err(42201));
        let value = with(body(&old), json!({"id": 7, "version": 1}));
        adopted
            .adopt(r#"{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}"#, &value.to_string())
            .unwrap();
        imported.set_mode("s", Mode::Import, false).unwrap();
        assert_eq!(imported.register("s", value), Ok((7, 1)));
        imported.set_mode("s", Mode::ReadWrite, false).unwrap();
        for mut f in [adopted, imported] {
            let view = View { format: Some("serialized".to_owned()), qualified_references: false };
            let request = Request::SchemaById { id: 7, subject: None, view, fetch_max_id: false };
            for text in [&old, &f.schema(request).unwrap().schema] {
                assert_eq!(f.look_up("s", body(text)).map(|info| info.id), Ok(7), "{text}");
                assert_eq!(f.register("s", body(text)), Ok((7, 1)));
            }
            assert_eq!(f.register("s", body(&new)), Ok((8, 2)), "{new}");
        }
    }
}
