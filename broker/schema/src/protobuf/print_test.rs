//! Tests of the canonical and normalized texts.

use crate::protobuf::fixture_test::*;

const ORDER: &str = r#"syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";

option java_package = "com.example";

message Order {
  reserved 9, 4 to 6;
  reserved "old";

  string id = 2 [(confluent.field_meta) = {
    params: [
      {
        key: "a",
        value: "1"
      },
      {
        key: "b",
        value: "2"
      }
    ],
    tags: [
      "PII"
    ]
  }];
  google.protobuf.Timestamp at = 1;
  map<string, Line> lines = 3;
  optional State state = 10 [
    deprecated = true,
    json_name = "status"
  ];

  oneof payment {
    string card = 8;
    bytes token = 7;
  }

  message Line {}
}
enum State {
  NEW = 0;
  LOST = -1;
}

service Orders {
  rpc Order (shop.Order) returns (stream Order.Line);
}
"#;

#[test]
fn canonical_text_has_confluents_layout_without_comments() {
    // Inside the service, `Order` is the method.
    let expected = ORDER.replace("stream Order.Line", "stream shop.Order.Line");
    let schema = parse(&expected.replace('\n', " /* a /* b */ // \"c\n\n"));
    assert_eq!(schema.canonical(), expected);
    assert_eq!(schema.record_name(), Some("shop.Order"));
    assert_stable(&schema);
}

#[test]
fn normalized_text_is_sorted_and_has_full_names() {
    let schema = proto3("package p; message M { reserved 9, 5; M b = 2; int32 a = 1; }");
    let expected = "syntax = \"proto3\";\npackage p;\n\nmessage M {\n  reserved 5;\n  reserved 9;\n\n  \
                    int32 a = 1;\n  .p.M b = 2;\n}\n";
    assert_eq!(schema.normalized(), expected);
}

#[test]
fn descriptor_from_protoc_has_the_canonical_text_of_its_source() {
    let source = proto3("package p; message M { string first_name = 1; optional int32 n = 2; }");
    let descriptor =
        "CgdtLnByb3RvEgFwIi0KAU0SEgoKZmlyc3RfbmFtZRgBIAEoCRIOCgFuGAIgASgFSACIAQFCBAoCX25iBnByb3RvMw==";
    assert_eq!(parse(descriptor).canonical(), source.canonical());
}

#[test]
fn explicit_map_entry_from_javas_serializer_is_printed_as_a_map() {
    let explicit = proto3(
        "message M { repeated .M.ByIdEntry by_id = 1;
           message ByIdEntry { option map_entry = true; int32 key = 1; string value = 2; } }",
    );
    assert_eq!(explicit.canonical(), proto3("message M { map<int32, string> by_id = 1; }").canonical());
}

#[test]
fn proto2_groups_defaults_extensions_and_custom_options_survive() {
    let schema = parse(
        r#"package a.b; import "google/protobuf/descriptor.proto";
        extend M { optional group Extra = 101 { optional int32 n = 1; } }
        message M {
          option (limits).low = -1.5; option (limits).high = 1e300; option (labels) = "x"; option (labels) = "é\n";
          required string s = 1 [default = "a\"b"]; optional bytes b = 2 [default = "\0\xff'"];
          optional double d = 3 [default = -inf]; optional float f = 4 [default = 1e30];
          repeated group Item = 5 { required E e = 1 [default = B]; }
          repeated int32 p = 6 [packed = true];
          extensions 100 to max;
          enum E { option allow_alias = true; reserved 7 to max; B = 2; A = 1; C = 1; }
        }
        message Limits { optional double low = 1; optional double high = 2; }
        extend google.protobuf.MessageOptions { optional Limits limits = 5000; repeated string labels = 5001; }"#,
    );
    assert_stable(&schema);
    for part in ["repeated group Item = 5 {", "[default = -inf]", "low: -1.5", "(a.b.labels) = \"é\\n\""] {
        assert!(schema.canonical().contains(part), "{part} in {}", schema.canonical());
    }
    assert_eq!(parse(schema.canonical()).record_name(), schema.record_name());
}

#[test]
fn type_named_like_a_keyword_or_hidden_by_another_keeps_a_longer_name() {
    let schema = proto3("message string {} message T {} message M { message T {} .T a = 1; .string b = 2; }");
    assert!(schema.canonical().contains(".T a = 1;\n  .string b = 2;"), "{}", schema.canonical());
}
