//! Schemas for the tests.

pub(super) use super::ProtobufSchema;

/// A message with every kind of field.
pub(super) const EVERYTHING: &str = r#"
import "google/protobuf/any.proto";
import "google/protobuf/duration.proto";
import "google/protobuf/field_mask.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message All {
  int32 i32 = 1; int64 i64 = 2; uint32 u32 = 3; uint64 u64 = 4; sint32 s32 = 5; sint64 s64 = 6;
  fixed32 f32 = 7; fixed64 f64 = 8; sfixed32 sf32 = 9; sfixed64 sf64 = 10; float real = 11; double wide = 12;
  bool flag = 13; string text = 14; bytes raw = 15; Color color = 16; repeated sint32 numbers = 17;
  map<string, int64> counts = 18; map<int32, All> children = 19; optional int32 maybe = 20; All next = 21;
  oneof choice { string word = 22; int32 code = 23; }
  google.protobuf.Timestamp at = 24; google.protobuf.Duration took = 25; google.protobuf.Value json = 26;
  google.protobuf.Int64Value wrapped = 27; google.protobuf.Any any = 28; google.protobuf.FieldMask mask = 29;
}
enum Color { RED = 0; BLUE = 1; }
"#;

pub(super) fn parse(text: &str) -> ProtobufSchema {
    ProtobufSchema::parse(text, &[]).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

pub(super) fn proto3(body: &str) -> ProtobufSchema {
    parse(&format!("syntax = \"proto3\"; {body}"))
}

/// Why a text is rejected.
pub(super) fn rejection(text: &str, dependencies: &[(&str, &str)]) -> String {
    ProtobufSchema::parse(text, dependencies).err().expect("the schema is rejected").to_string()
}

/// Asserts that the descriptor and both texts of a schema parse to the same schema.
pub(super) fn assert_stable(schema: &ProtobufSchema) {
    for form in [schema.canonical(), &schema.serialized()] {
        let again = parse(form);
        assert_eq!(again.canonical(), schema.canonical());
        assert_eq!(again.normalized(), schema.normalized());
    }
    assert_eq!(parse(schema.normalized()).normalized(), schema.normalized());
}
