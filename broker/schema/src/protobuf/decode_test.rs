//! Tests of the conversion to JSON and of its limits.

use crate::JsonForm;
use crate::protobuf::fixture_test::*;
use crate::protobuf::wire::{Item, write_field};

#[test]
fn forms_differ_in_names_and_in_64_bit_integers() {
    let schema = proto3("message M { int64 user_id = 1; string name = 2; optional int32 age = 3; }");
    assert_eq!(schema.decode(b"\0\x08\x07", JsonForm::Standard).unwrap(), r#"{"userId":"7","name":""}"#);
    assert_eq!(schema.decode(b"\0\x08\x07", JsonForm::Plain).unwrap(), r#"{"user_id":7,"name":""}"#);
}

#[test]
fn later_occurrences_replace_scalars_and_oneofs_and_are_merged_into_messages() {
    let schema = proto3(
        "message M { int32 n = 1; P p = 2; oneof o { int32 a = 3; int32 b = 4; } }
         message P { int32 x = 1; int32 y = 2; }",
    );
    let payload = b"\0\x08\x01\x08\x02\x12\x02\x08\x05\x12\x02\x10\x06\x20\x01\x18\x09\x78\x01";
    assert_eq!(schema.decode(payload, JsonForm::Plain).unwrap(), r#"{"n":2,"p":{"x":5,"y":6},"a":9}"#);
}

#[test]
fn any_inside_any_is_limited() {
    let schema = proto3("import 'google/protobuf/any.proto'; message M { google.protobuf.Any any = 1; }");
    let mut any = Vec::new();
    for _ in 0..500 {
        let inner = std::mem::take(&mut any);
        write_field(&mut any, 1, Item::Bytes(b"/google.protobuf.Any"));
        write_field(&mut any, 2, Item::Bytes(&inner));
    }
    let mut payload = vec![0];
    write_field(&mut payload, 1, Item::Bytes(&any));
    assert!(schema.decode(&payload, JsonForm::Plain).unwrap_err().message.contains("levels of nesting"));
}

#[test]
fn small_payload_cannot_become_unlimited_text() {
    let name = "\u{1}".repeat(20_000);
    let schema = proto3(&format!("message M {{ repeated M m = 1 [json_name = '{name}']; }}"));
    let payload = [&[0][..], &b"\x0a\0".repeat(600)].concat();
    assert!(schema.decode(&payload, JsonForm::Standard).unwrap_err().message.contains("bytes of JSON"));
}

#[test]
fn merging_at_every_level_cannot_copy_the_payload_without_limit() {
    let schema = proto3("message M { M next = 1; }");
    let mut bytes = Vec::new();
    write_field(&mut bytes, 2, Item::Bytes(&vec![0; 1 << 20]));
    for _ in 0..70 {
        let inner = std::mem::take(&mut bytes);
        write_field(&mut bytes, 1, Item::Bytes(&[]));
        write_field(&mut bytes, 1, Item::Bytes(&inner));
    }
    bytes.insert(0, 0);
    assert!(schema.decode(&bytes, JsonForm::Plain).unwrap_err().message.contains("exceeds the limit"));
}
