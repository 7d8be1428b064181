//! Tests of invalid Avro payloads.

use serde_json::{Value, json};

use crate::JsonForm;
use crate::avro::fixture_test::{doubling, holding, parse};

/// The error of `validate`, which `decode` must share.
fn error(schema: Value, payload: &[u8]) -> String {
    let schema = parse(&schema);
    let error = schema.validate(payload).unwrap_err();
    assert_eq!(schema.decode(payload, JsonForm::Plain), Err(error.clone()));
    error.to_string()
}

#[test]
fn an_invalid_payload_is_rejected_with_path_and_cause() {
    let booleans = json!({"type": "map", "values": {"type": "array", "items": "boolean"}});
    assert_eq!(error(holding(booleans), &[2, 2, b'k', 4, 1, 7]), "field f.k[1]: a boolean is 0 or 1, not 7");
    assert_eq!(error(json!("int"), &[2, 0]), "1 bytes follow the end of the value");
    assert_eq!(error(json!("int"), &[0x80, 0x80, 0x80, 0x80, 0x10]), "2147483648 is out of range for int");
    assert_eq!(error(json!("long"), &[0xff; 11]), "a number has more than 64 bits");
    assert_eq!(error(json!("bytes"), &[1]), "the length -1 is negative");
    assert_eq!(error(json!("bytes"), &[0xfe, 0xff, 0xff, 0x7f]), "the payload ends before the value does");
    assert_eq!(error(json!("string"), &[2, 0xff]), "a string is not valid UTF-8");
    assert_eq!(error(json!(["null"]), &[2]), "the union has no branch with the index 1");
}

#[test]
fn a_block_may_state_its_size_but_must_have_it() {
    let ints = json!({"type": "array", "items": "int"});
    assert_eq!(parse(&ints).decode(&[3, 4, 2, 4, 2, 6, 0], JsonForm::Plain).unwrap(), "[1,2,3]");
    assert_eq!(error(ints, &[3, 2, 2, 4, 0]), "a block does not have the size that it states");
}

#[test]
fn values_without_bytes_are_limited() {
    let count = [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0];
    assert!(error(json!({"type": "array", "items": "null"}), &count).contains("limit of steps"));
    assert!(error(doubling(60, json!([])).into(), &[120]).contains("limit of steps"));
}

#[test]
fn nesting_is_limited() {
    let list = holding(json!(["null", "R"]));
    assert_eq!(parse(&list).validate(&[&[2; 99][..], &[0]].concat()), Ok(()));
    assert!(error(list, &[2; 10_000]).contains("100 levels of nesting"));
    assert!(error(holding(json!("R")), &[]).contains("100 levels of nesting"));
}
