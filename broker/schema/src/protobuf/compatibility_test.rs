//! Tests of the compatibility rules.

use crate::protobuf::fixture_test::*;

fn rules(reader: &ProtobufSchema, writer: &ProtobufSchema) -> String {
    let found = reader.incompatibilities(writer);
    found.iter().map(|found| format!("{} {}", found.rule, found.path)).collect::<Vec<_>>().join(", ")
}

#[test]
fn changes_of_proto3_fields_follow_confluents_rules() {
    // The writer's fields, the reader's fields, and the violations.
    let cases = [
        ("int32 a = 1;", "string b = 2;", ""),
        ("int32 a = 1;", "E renamed = 1;", ""),
        ("optional string a = 1;", "repeated bytes a = 1;", ""),
        ("optional int32 a = 1;", "", ""),
        ("int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED #/M/1"),
        ("float a = 1;", "double a = 1;", "FIELD_SCALAR_KIND_CHANGED #/M/1"),
        ("bytes a = 1;", "N a = 1;", "FIELD_KIND_CHANGED #/M/1"),
        ("M a = 1;", "N a = 1;", "FIELD_NAMED_TYPE_CHANGED #/M/1"),
        ("repeated int32 a = 1;", "optional int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED #/M/1"),
        ("map<int32, N> a = 1;", "map<int64, N> b = 1;", ""),
        ("map<int32, N> a = 1;", "map<string, N> a = 1;", "FIELD_SCALAR_KIND_CHANGED #/M/1"),
        ("message I {}", "", "MESSAGE_REMOVED #/M/I"),
        ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""),
        ("oneof o { int32 a = 1; }", "", ""),
        ("oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;", ""),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED #/M/o/2"),
        (
            "int32 a = 1; int32 b = 2;",
            "oneof o { int32 a = 1; int32 b = 2; }",
            "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o",
        ),
        (
            "oneof o { int32 a = 1; } int32 b = 2;",
            "oneof o { int32 a = 1; int32 b = 2; }",
            "FIELD_MOVED_TO_EXISTING_ONEOF #/M/o",
        ),
    ];
    let schema = |fields| proto3(&format!("message M {{ {fields} }} message N {{}} enum E {{ X = 0; }}"));
    for (writer, reader, expected) in cases {
        assert_eq!(rules(&schema(reader), &schema(writer)), expected, "{writer} -> {reader}");
    }
}

#[test]
fn required_fields_and_the_package_may_not_change() {
    let writer = parse("package a; message M { required int32 old = 1; }");
    let reader = parse("package b; message M { required int32 new = 2; }");
    let expected = "PACKAGE_CHANGED #/, REQUIRED_FIELD_REMOVED #/M/1, REQUIRED_FIELD_ADDED #/M/2";
    assert_eq!(rules(&reader, &writer), expected);
}

#[test]
fn change_in_a_recursive_imported_type_names_its_field() {
    let schema = |kind: &str| {
        let tree = format!("syntax = 'proto3'; message Tree {{ Tree left = 1; {kind} size = 2; }}");
        ProtobufSchema::parse("import 't'; message M { optional Tree tree = 4; }", &[("t", &tree)]).unwrap()
    };
    assert_eq!(rules(&schema("int64"), &schema("int32")), "");
    let (reader, writer) = (schema("string"), schema("int32"));
    assert_eq!(rules(&reader, &writer), "FIELD_SCALAR_KIND_CHANGED #/Tree/2, FIELD_NAMED_TYPE_CHANGED #/M/4");
    assert_eq!(
        reader.incompatibilities(&writer)[0].message,
        "the field Tree.size (number 2) is string in the reader's schema and int32 in the writer's"
    );
}

#[test]
fn chain_of_imported_types_beyond_the_limit_is_rejected() {
    let chain: String =
        (0..300).map(|n| format!("message T{n} {{ optional T{} t = 1; }}", (n + 1) % 300)).collect();
    let schema =
        ProtobufSchema::parse("import 't'; message M { optional T0 t = 1; }", &[("t", &chain)]).unwrap();
    assert_eq!(schema.incompatibilities(&schema)[0].rule, "CHECK_LIMIT_EXCEEDED");
}
