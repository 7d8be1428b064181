//! Tests of payload validation and message indexes.

use crate::JsonForm;
use crate::limits::MAX_VALUE_DEPTH;
use crate::protobuf::fixture_test::*;
use crate::protobuf::wire::{Item, write_field};

const SCHEMA: &str = "message A { required int32 id = 1; optional string name = 2; optional A next = 3;
    repeated fixed32 list = 4; optional E e = 5; optional group G = 6 { optional int32 n = 1; } }
    message B { map<int32, int32> m = 1; message C { optional bool on = 7; } } enum E { X = 1; }";

#[test]
fn valid_payloads_pass() {
    let schema = parse(SCHEMA);
    let payloads: [&[u8]; 5] = [
        b"\0\x08\x01",
        b"\x02\0\x08\x01",
        b"\0\x08\x01\x22\x04abcd\x25abcd\x28\x01\x33\x08\x01\x34",
        b"\x02\x02",
        b"\x04\x02\x02\x38\x01",
    ];
    for payload in payloads {
        assert_eq!(schema.validate(payload), Ok(()), "{payload:?}");
    }
}

#[test]
fn errors_name_the_field_and_the_cause() {
    let schema = parse(SCHEMA);
    let cases: [(&[u8], &str); 12] = [
        (b"", "the payload does not start with valid message indexes"),
        (b"\x01", "the payload does not start with valid message indexes"),
        (b"\x02\x04", "the schema has no message with the index 2"),
        (b"\x04\x02\x04", "B has no message with the index 2"),
        (b"\0\x08\x01\x1a\0", "field next.id: the required field is missing"),
        (b"\0\x12\x01\xff", "field name: the string is not UTF-8"),
        (b"\0\x10\x01", "field name: the wire type is 0, but string has the wire type 2"),
        (b"\0\x12\x7fab", "at field number 2, the value needs 127 bytes, but 2 remain"),
        (b"\0\x22\x03abc", "field list: the value needs 4 bytes, but 3 remain"),
        (b"\0\x28\x02", "field e: E has no value 2"),
        (b"\0\x33\x3c", "at field number 6, the wire type 4 is not valid"),
        (b"\0\x48\x01", "A has no field number 9"),
    ];
    for (payload, expected) in cases {
        assert_eq!(schema.validate(payload).unwrap_err().to_string(), expected);
    }
}

#[test]
fn nesting_is_limited_in_every_direction() {
    let schema = proto3("message M { M next = 1; }");
    for (levels, accepted) in [(MAX_VALUE_DEPTH, true), (MAX_VALUE_DEPTH + 1, false)] {
        let (mut bytes, mut json) = (Vec::new(), serde_json::json!({}));
        for _ in 1..levels {
            let inner = std::mem::take(&mut bytes);
            write_field(&mut bytes, 1, Item::Bytes(&inner));
            json = serde_json::json!({ "next": json });
        }
        bytes.insert(0, 0);
        assert_eq!(schema.validate(&bytes).is_ok(), accepted);
        assert_eq!(schema.decode(&bytes, JsonForm::Plain).is_ok(), accepted);
        assert_eq!(schema.encode(&json, JsonForm::Plain).is_ok(), accepted);
    }
}
