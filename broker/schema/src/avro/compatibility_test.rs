//! Tests of the Avro compatibility rules and their messages.

use serde_json::{Value, json};

use crate::avro::fixture_test::{doubling, holding, parse, record};
use crate::{Format, Incompatibility, Schema, incompatibilities};

fn check(reader: &Value, writer: &Value) -> Vec<String> {
    incompatibilities(&parse(reader), &parse(writer)).iter().map(ToString::to_string).collect()
}

fn rules(reader: &Value, writer: &Value) -> Vec<&'static str> {
    incompatibilities(&parse(reader), &parse(writer)).iter().map(|found| found.rule).collect()
}

#[test]
fn primitives_are_promoted_as_the_specification_says() {
    let names = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"];
    for (r, reader) in names.iter().enumerate() {
        for (w, writer) in names.iter().enumerate() {
            let expected = r == w || (2 <= w && w < r && r <= 5) || (r >= 6 && w >= 6);
            assert_eq!(rules(&json!(reader), &json!(writer)).is_empty(), expected, "{reader} reads {writer}");
        }
    }
}

#[test]
fn a_new_field_needs_a_default_or_an_alias() {
    let old = holding(json!("int"));
    let new = |field: Value| record("R", json!([field]));
    assert_eq!(
        check(&new(json!({"name": "g", "type": "int"})), &old),
        [
            "READER_FIELD_MISSING_DEFAULT_VALUE at /fields/0: the field 'g' has no default value in the reader's \
          schema and is missing in the writer's record R"
        ]
    );
    assert!(rules(&new(json!({"name": "g", "type": "int", "default": 0})), &old).is_empty());
    assert!(rules(&new(json!({"name": "g", "type": "long", "aliases": ["f"]})), &old).is_empty());
    assert_eq!(
        rules(&new(json!({"name": "f", "type": "int", "aliases": ["f"]})), &old),
        ["AMBIGUOUS_FIELD_ALIAS"]
    );
}

#[test]
fn names_match_without_namespaces_and_aliases_with_them() {
    let fixed = |name: &str, aliases: Value, size: u8| json!({"type": "fixed", "name": name, "aliases": aliases, "size": size});
    let writer = fixed("a.F", json!([]), 1);
    assert!(rules(&fixed("b.F", json!([]), 1), &writer).is_empty());
    assert!(rules(&fixed("b.G", json!(["a.F"]), 1), &writer).is_empty());
    assert_eq!(rules(&fixed("b.G", json!(["F"]), 2), &writer), ["NAME_MISMATCH", "FIXED_SIZE_MISMATCH"]);
}

#[test]
fn an_enum_needs_the_writers_symbols_or_a_default() {
    let mut reader = json!({"type": "enum", "name": "E", "symbols": ["A"]});
    let writer = json!({"type": "enum", "name": "E", "symbols": ["C", "A", "B"]});
    assert!(check(&reader, &writer)[0].ends_with("lacks the writer's symbols [B, C]"));
    reader["default"] = json!("A");
    assert!(rules(&reader, &writer).is_empty());
}

#[test]
fn a_missing_union_branch_is_followed_by_its_cause() {
    let outer = |inner: &str| record("O", json!([{"name": "o", "type": ["null", holding(json!(inner))]}]));
    assert_eq!(rules(&outer("int"), &outer("long")), ["MISSING_UNION_BRANCH", "TYPE_MISMATCH"]);
    assert_eq!(
        check(&outer("int"), &outer("long"))[1],
        "TYPE_MISMATCH at /fields/0/type/1/fields/0/type: the field 'o.f' is int for the reader, which cannot \
         read the writer's long"
    );
}

#[test]
fn recursive_records_are_compared() {
    let list = |value: &str| {
        record("L", json!([{"name": "next", "type": ["null", "L"]}, {"name": "v", "type": value}]))
    };
    assert!(rules(&list("long"), &list("int")).is_empty());
    assert_eq!(rules(&list("int"), &list("long")), ["TYPE_MISMATCH"]);
}

#[test]
fn a_shared_type_is_compared_once() {
    let schema = |leaf: &str| Value::from(doubling(40, json!([{"name": "v", "type": leaf}])));
    assert!(rules(&schema("long"), &schema("int")).is_empty());
    assert_eq!(rules(&schema("int"), &schema("long"))[0], "MISSING_UNION_BRANCH");
}

#[test]
fn a_check_that_is_too_deep_rejects() {
    let levels: Vec<_> = doubling(300, json!([])).iter().map(Value::to_string).collect();
    let dependencies: Vec<_> = levels.iter().map(|text| ("level", text.as_str())).collect();
    let schema = Schema::parse(Format::Avro, "\"L300\"", &dependencies).unwrap();
    assert_eq!(incompatibilities(&schema, &schema), [Incompatibility::too_complex()]);
}
