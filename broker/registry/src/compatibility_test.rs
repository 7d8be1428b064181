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
