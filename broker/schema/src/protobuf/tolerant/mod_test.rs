//! Protobuf schemas that `protoc` rejects and other registries accept.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;
use proptest::sample::Index;
use prost::Message;
use prost_reflect::DescriptorPool;

use crate::{Dependency, Format, JsonForm, ParseError, Schema, incompatibilities};

fn new(body: &str, dependencies: &[Dependency<'_>]) -> Result<Schema, ParseError> {
    Schema::parse(Format::Protobuf, &format!("syntax = 'proto3'; {body}"), dependencies)
}

/// Parses a stored schema, and asserts that its texts and its descriptor are spellings of it.
#[track_caller]
fn stored(body: &str, dependencies: &[Dependency<'_>]) -> Schema {
    let parse = |text: &str| {
        Schema::parse_stored(Format::Protobuf, text, dependencies)
            .unwrap_or_else(|error| panic!("{error}\n{text}"))
    };
    let schema = parse(&format!("syntax = 'proto3'; {body}"));
    assert_eq!(parse(schema.canonical()).canonical(), schema.canonical());
    assert_eq!(parse(schema.normalized()).normalized(), schema.normalized());
    assert!(parse(&schema.serialized().unwrap()).is_descriptor_of(&schema), "{body}");
    assert_eq!(incompatibilities(&schema, &parse(schema.normalized())), []);
    schema
}

/// The JSON of a payload with the first message.
fn decode(schema: &Schema, fields: &[u8]) -> String {
    schema.decode(&[&[0], fields].concat(), JsonForm::Plain).unwrap()
}

const CONNECT: &str = r#"syntax = "proto3";
package shop.stock;

message Value {
  int32 shelf = 1 [(confluent.field_meta) = {
    doc: "Regal für Bücher",
    params: [
      {
        value: "int16",
        key: "connect.type"
      }
    ]
  }];
}
"#;

#[test]
fn connect_converters_option_needs_no_import_and_keeps_its_text() {
    let schema = Schema::parse(Format::Protobuf, &CONNECT.replace(",\n", " "), &[]).unwrap();
    assert_eq!(schema.canonical(), CONNECT);
    assert_eq!(decode(&schema, &[8, 7]), r#"{"shelf":7}"#);
    let from_descriptor = Schema::parse(Format::Protobuf, &schema.serialized().unwrap(), &[]).unwrap();
    assert!(from_descriptor.canonical().contains("connect.type"));
}

#[test]
fn confluents_descriptor_without_the_import_keeps_the_option() {
    let schema = Schema::parse(Format::Protobuf, CONNECT, &[]).unwrap();
    let mut bytes = STANDARD.decode(schema.serialized().unwrap()).unwrap();
    let import = b"\x1a\x14confluent/meta.proto";
    let start = bytes.windows(import.len()).position(|window| window == import).unwrap();
    bytes.drain(start..start + import.len());
    let sent = Schema::parse(Format::Protobuf, &STANDARD.encode(bytes), &[]).unwrap();
    assert!(sent.is_descriptor_of(&schema) && sent.canonical().contains("[(confluent.field_meta) = {"));
}

#[test]
fn new_schema_may_have_what_confluent_accepts() {
    for (body, kept) in [
        ("option (a.b).c = -1; option unknown = X; message M { int32 n = 1 [(x) = 1.5]; }", "(a.b).c = -1;"),
        ("import 'validate.proto'; message M { int32 n = 1 [(v).r = { gt: -1; in: [1, 2] }]; }", "gt: -1,"),
        ("message M { option (tags) = ['a', 'b']; int32 n = 1; }", "(tags) = [\n    \"a\",\n    \"b\"\n  ];"),
        ("option java_package = 1; message M { int32 n = 1 [(confluent.field_meta).no = 1]; }", ".no = 1"),
        ("import 'confluent/meta.proto'; import 'confluent/meta.proto'; message M { int32 n = 1; }", "meta"),
        (
            "message M { int32 n = 1; google.protobuf.Timestamp at = 2; confluent.type.Decimal d = 3; }",
            "at = 2",
        ),
        ("message M { int32 n = 1; reserved 2, 4 to 5, 'a'; }", "reserved \"a\";"),
        (r"message M { int32 n = 1 [(pattern) = '\d\n']; }", r#""\\d\n""#),
        ("message M { oneof n { int32 n = 1; } }", "oneof n {"),
        ("message M { int32 n = 1 [default = 5]; }", "[default = 5]"),
        ("package my-db.1st; message M { int32 n = 1; .my-db.1st.M m = 2; }", "package my-db.1st;"),
        ("package a.b; message M { int32 n = 1; message a {} a.b.M m = 2; }", " a.b.M m"),
        ("message M { int32 n = 1; enum E { A = 0; B = 0; } }", "B = 0"),
        ("message M { int32 n = 1; enum E { A = 1; } optional E e = 2; }", "proto3"),
        ("message M { int32 n = 1; optional int32 a_b = 2; optional int32 aB = 3; }", "aB = 3"),
    ] {
        let schema = new(body, &[]).unwrap_or_else(|error| panic!("{body}: {error}"));
        assert_eq!(schema.canonical(), stored(body, &[]).canonical());
        assert!(schema.canonical().contains(kept), "{kept} in {}", schema.canonical());
        assert_eq!(decode(&schema, &[8, 7]), r#"{"n":7}"#, "{body}");
    }
}

#[test]
fn undeclared_option_is_part_of_the_identity() {
    let [one, two] = [1, 2].map(|value| stored(&format!("option (x) = {value}; message M {{}}"), &[]));
    assert!(one.canonical() != two.canonical() && !one.is_descriptor_of(&two));
}

#[test]
fn undeclared_option_with_a_malformed_value_is_rejected() {
    for value in ["{ a: }", "[ , ]", "{ a = [1] }", "{ [/ /]: 1 }"] {
        let error = new(&format!("option (x) = {value};"), &[]).unwrap_err();
        assert_eq!(error.to_string(), "an option has a malformed value", "{value}");
    }
}

#[test]
fn corrected_version_is_compatible_and_a_changed_type_is_not() {
    let old = stored("message M { google.protobuf.Timestamp at = 1 [(x) = 1]; }", &[]);
    let corrected =
        "import 'google/protobuf/timestamp.proto'; message M { google.protobuf.Timestamp at = 1; }";
    assert_eq!(incompatibilities(&new(corrected, &[]).unwrap(), &old), []);
    assert_eq!(decode(&old, &[10, 2, 8, 1]), r#"{"at":"1970-01-01T00:00:01Z"}"#);
    let changed = new("message M { int64 at = 1 [(x) = 1]; }", &[]).unwrap();
    assert_eq!(incompatibilities(&changed, &old)[0].rule, "FIELD_KIND_CHANGED");
}

#[test]
fn enums_in_one_scope_may_share_the_name_of_a_value() {
    let old = stored("message M { A a = 1; B b = 2; enum A { NO = 0; } enum B { NO = 0; YES = 1; } }", &[]);
    assert_eq!(decode(&old, &[]), r#"{"a":"NO","b":"NO"}"#);
    assert_eq!(decode(&old, &[16, 1]), r#"{"a":"NO","b":"YES"}"#);
    let corrected =
        new("message M { A a = 1; B b = 2; enum A { NO = 0; } enum B { B_NO = 0; } }", &[]).unwrap();
    assert_eq!(incompatibilities(&corrected, &old), []);
}

#[test]
fn type_is_found_in_a_reference_that_is_not_imported_by_its_name() {
    let base = ("base", "syntax = 'proto3'; package base; message Id { int32 n = 1 [(x) = 1]; }");
    let middle = ("middle.proto", "syntax = 'proto3'; import 'base';");
    for import in ["base.proto", "middle.proto"] {
        let body = format!("import '{import}'; message M {{ base.Id id = 1; }}");
        assert!(new(&body, &[base, middle]).is_ok());
        assert_eq!(decode(&stored(&body, &[base, middle]), &[10, 2, 8, 7]), r#"{"id":{"n":7}}"#);
    }
}

#[test]
fn only_a_stored_schema_may_have_invalid_declarations() {
    for (body, error, json) in [
        ("message M { int32 n = 1; reserved 1, 1 to 2; }", "in two ranges", r#"{"n":7}"#),
        ("message M { int32 n = 1; reserved 1; }", "reserved", r#"{"n":7}"#),
        ("message M { int32 n = 1; } extend M { int32 x = 2; }", "extension number", r#"{"n":7}"#),
        ("message M { int32 n = 1; } enum E {}", "at least one value", r#"{"n":7}"#),
        ("message M { int32 n = 1; Timestamp at = 2; }", "'Timestamp' is not defined", r#"{"n":7}"#),
        ("import 'x'; message M { int32 n = 1; X x = 2; }", "the import \"x\"", r#"{"n":7,"x":""}"#),
        (
            "message M { int32 n = 1; } service S { rpc R (A) returns (B); }",
            "'A' is not defined",
            r#"{"n":7}"#,
        ),
    ] {
        let message = new(body, &[]).unwrap_err().to_string();
        assert!(message.contains(error), "{body}: {message}");
        assert_eq!(decode(&stored(body, &[]), &[8, 7]), json, "{body}");
    }
}

#[test]
fn stored_proto2_schema_may_have_an_invalid_default() {
    let text = "message M { optional bytes b = 1 [default = 0]; optional double d = 2 [default = -inf]; }";
    assert!(Schema::parse(Format::Protobuf, text, &[]).is_err());
    let schema = Schema::parse_stored(Format::Protobuf, text, &[]).unwrap();
    assert!(schema.canonical().contains("[default = 0]") && schema.canonical().contains("[default = -inf]"));
}

#[test]
fn payload_of_a_schema_with_a_duplicate_number_is_not_decoded() {
    let body = "message M { int32 a = 1; sint32 b = 1; }";
    assert!(new(body, &[]).is_err());
    let schema = stored(body, &[]);
    let error = schema.decode(&[0, 8, 7], JsonForm::Plain).unwrap_err();
    assert!(error.message.contains("M.b has the name or number of another"), "{error}");
    assert!(schema.validate(&[0, 8, 7]).is_err());
}

#[test]
fn copy_of_descriptor_proto_stands_for_the_built_in_file() {
    let name = "google/protobuf/descriptor.proto";
    let mut file = DescriptorPool::global().get_file_by_name(name).unwrap().file_descriptor_proto().clone();
    file.message_type.pop();
    let copy = STANDARD.encode(file.encode_to_vec());
    let schema = Schema::parse(Format::Protobuf, &copy, &[]).unwrap();
    for text in [schema.canonical(), schema.normalized(), &schema.serialized().unwrap()] {
        assert_eq!(Schema::parse(Format::Protobuf, text, &[]).unwrap().canonical(), schema.canonical());
    }
    for name in [name, "descriptor.proto"] {
        let body = format!(
            "import '{name}'; extend google.protobuf.FileOptions {{ int32 x = 5000; }} option (x) = 1;"
        );
        assert!(new(&body, &[(name, schema.canonical())]).unwrap().canonical().contains("option (x) = 1;"));
    }
}

#[test]
fn editions_are_rejected_by_name() {
    let descriptor = STANDARD.encode(b"\x62\x08editions\x70\xe8\x07");
    for text in ["// comment\nedition = \"2023\"; message M {}", &descriptor] {
        let error = Schema::parse(Format::Protobuf, text, &[]).unwrap_err().to_string();
        assert!(error.contains("Protobuf Editions are not supported"), "{error}");
    }
}

/// The tokens are separated by spaces.
const TEXT: &str = r#"syntax = "proto3" ; package p-q ; import "missing" ; option (l) = [ 1 , { a : "é" } ] ;
message M { option (confluent.message_meta) = { doc : "d" params < key : "k" value : "v" > [p.x] : - 1 } ;
 map < string , M > m = 1 ; oneof o { A a = 2 [ default = X ] ; Unknown u = 3 ; } optional B b = 4 ; reserved 4 ;
 google.type.Date d = 5 [ packed = true ] ; repeated EEntry e = 6 ;
 message EEntry { option map_entry = true ; bool key = 1 ; M value = 2 ; } }
enum A { X = 1 ; Y = 1 ; } enum B { X = 0 ; } extend google.protobuf.FileOptions { M t = 5000 ; }
option (t) . b = X ; service S { rpc R ( M ) returns ( N ) ; }"#;

#[test]
fn text_with_every_repair_is_accepted() {
    stored(TEXT.strip_prefix("syntax = \"proto3\" ;").unwrap(), &[]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn mutated_stored_text_is_rejected_or_has_a_stable_canonical_text(
        changes in prop::collection::vec(any::<(Index, Option<Index>)>(), 1..3),
    ) {
        let mut tokens: Vec<&str> = TEXT.split_whitespace().collect();
        for (target, source) in changes {
            *target.get_mut(&mut tokens) = source.map_or("", |source| tokens[source.index(tokens.len())]);
        }
        if let Ok(schema) = Schema::parse_stored(Format::Protobuf, &tokens.join(" "), &[]) {
            let again = Schema::parse_stored(Format::Protobuf, schema.canonical(), &[]);
            prop_assert_eq!(again.as_ref().map(Schema::canonical), Ok(schema.canonical()));
            prop_assert!(schema.serialized().is_some());
        }
    }
}
