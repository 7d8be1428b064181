//! Tests of what all formats share.

use super::*;

#[test]
fn a_schema_can_be_shared_between_threads() {
    fn shared<T: Send + Sync>(value: T) -> T {
        value
    }
    assert_eq!(shared(Schema::parse(Format::Json, "{}", &[]).unwrap()).format(), Format::Json);
}

#[test]
fn different_formats_are_incompatible() {
    let [avro, json] =
        [Format::Avro, Format::Json].map(|format| Schema::parse(format, r#"{"type":"string"}"#, &[]));
    assert_eq!(incompatibilities(&avro.unwrap(), &json.unwrap())[0].rule, "SCHEMA_TYPE_CHANGED");
}

#[test]
fn the_sizes_of_a_schema_and_its_references_are_limited() {
    let limit =
        |text: &str, dependencies: &[Dependency<'_>]| match Schema::parse(Format::Json, text, dependencies) {
            Err(ParseError::Limit { limit, .. }) => limit,
            other => panic!("{other:?}"),
        };
    let longest = " ".repeat(MAX_SCHEMA_BYTES);
    assert_eq!(limit(&format!("{longest} "), &[]), MAX_SCHEMA_BYTES);
    assert_eq!(limit("{}", &[("a", longest.as_str()); 4]), MAX_TOTAL_SCHEMA_BYTES);
    assert_eq!(limit("{}", &[("a", "{}"); MAX_DEPENDENCIES + 1]), MAX_DEPENDENCIES);
}
