//! Tests of which Avro schemas are accepted.

use serde_json::json;

use crate::avro::fixture_test::{holding, parse, record, try_parse};
use crate::{Field, FieldType, Format, JsonForm, ParseError, Schema, incompatibilities};

#[test]
fn what_java_accepts_is_accepted() {
    let fixed = json!({"type": "fixed", "name": "F", "size": 0});
    for schema in [
        record("R", json!([{"name": "a", "type": "F"}, {"name": "b", "type": fixed}])),
        record("R", json!([{"name": "a", "type": fixed}, {"name": "b", "type": fixed}])),
        json!([fixed, record("n.R", json!([{"name": "a", "type": {"type": "F"}}]))]),
        record("Größe", json!([{"name": "名", "type": "double", "default": "NaN", "order": "IGNORE"}])),
        record("record", json!([{"name": "a", "type": ["null", "int"], "default": 1}])),
        json!({"type": "error", "name": "E", "namespace": null, "fields": []}),
        json!({"type": "enum", "name": "E", "symbols": []}),
        json!({"type": "string", "logicalType": "decimal", "precision": "x"}),
        json!([]),
    ] {
        assert_eq!(try_parse(&schema).err(), None, "{schema}");
    }
}

#[test]
fn an_invalid_schema_is_rejected_with_its_cause() {
    let fixed = |size| json!({"type": "fixed", "name": "F", "size": size});
    for (schema, cause) in [
        (holding(json!("Missing")), "\"Missing\" is not defined"),
        (
            record("R", json!([{"name": "f"}])),
            "the field \"f\" of the record \"R\" needs the attribute \"type\"",
        ),
        (
            record("R", json!([{"name": "f", "type": "int"}, {"name": "f", "type": "int"}])),
            "invalid record R",
        ),
        (record("R", json!([{"name": "a-b", "type": "int"}])), "a-b"),
        (record("1R", json!([])), "1R"),
        (record("", json!([])), "invalid record"),
        (record("a.", json!([])), "invalid record"),
        (record("a..b", json!([])), "invalid record"),
        (record("int", json!([])), "may not be named"),
        (
            record("R", json!([{"name": "f", "type": "int", "default": "1"}])),
            "the default \"1\" of the field \"f\"",
        ),
        (record("R", json!([{"name": "f", "type": "R", "default": {}}])), "does not fit"),
        (json!(["int", {"type": "int", "logicalType": "date"}]), "invalid union"),
        (json!(["null", ["int"]]), "invalid union"),
        (json!([fixed(1), "F"]), "invalid union"),
        (json!([holding(fixed(1)), fixed(2)]), "two different definitions"),
        (fixed(-1), "the size of the fixed \"F\""),
        (json!({"type": "enum", "name": "E", "symbols": ["A", "A"]}), "invalid enum E"),
        (json!({"type": "enum", "name": "E", "symbols": ["A"], "default": "B"}), "invalid enum E"),
        (json!({"type": {"type": "int"}}), "needs a string"),
    ] {
        let error = try_parse(&schema).unwrap_err().to_string();
        assert!(error.contains(cause), "{schema}: {error}");
    }
}

#[test]
fn a_finished_type_without_a_namespace_takes_precedence_over_the_enclosing_record() {
    let inner = json!({"type": "fixed", "name": "T", "namespace": "", "size": 1});
    let schema = parse(&record("a.T", json!([{"name": "f", "type": inner}, {"name": "g", "type": "T"}])));
    assert_eq!(schema.validate(&[1, 2]), Ok(()));
}

#[test]
fn a_stored_schema_may_have_invalid_defaults_and_namespaces() {
    for schema in
        [record("my-db.1.R", json!([])), record("R", json!([{"name": "f", "type": "int", "default": null}]))]
    {
        assert!(try_parse(&schema).is_err());
        assert_eq!(Schema::parse_stored(Format::Avro, &schema.to_string(), &[]).err(), None);
    }
}

fn stored(schema: &serde_json::Value) -> Schema {
    assert!(try_parse(schema).is_err(), "{schema}");
    Schema::parse_stored(Format::Avro, &schema.to_string(), &[]).unwrap()
}

#[test]
fn a_stored_schema_with_invalid_names_or_attributes_is_decoded() {
    let symbols = json!({"type": "enum", "name": "1 e", "symbols": ["a", "n/a", "a"], "default": "b"});
    let fixed = json!({"type": "fixed", "name": "F", "size": 0});
    for (schema, decoded) in [
        (record("my-app.page-view", json!([{"name": "user-agent", "type": "int"}])), r#"{"user-agent":1}"#),
        (record("R", json!([{"name": "", "type": "int", "aliases": "a", "order": 1}])), r#"{"":1}"#),
        (holding(symbols), r#"{"f":"n/a"}"#),
        (holding(json!({"type": {"type": "int"}})), r#"{"f":1}"#),
        (json!([fixed, "F"]), r#""""#),
    ] {
        let schema = stored(&schema);
        assert_eq!(schema.decode(&[2], JsonForm::Plain).unwrap(), decoded);
        let again = Schema::parse_stored(Format::Avro, schema.canonical(), &[]).unwrap();
        assert_eq!((again.canonical(), incompatibilities(&again, &schema)), (schema.canonical(), vec![]));
    }
    let twice = record("R", json!([{"name": "f", "type": "int"}, {"name": "f", "type": "int"}]));
    assert!(Schema::parse_stored(Format::Avro, &twice.to_string(), &[]).is_err());
}

#[test]
fn a_new_version_renames_invalid_names_with_aliases() {
    let old = stored(&record("page-view", json!([{"name": "user-agent", "type": "int"}])));
    let mut new = record("PageView", json!([{"name": "agent", "type": "int", "aliases": ["user-agent"]}]));
    new["aliases"] = json!(["page-view"]);
    assert_eq!(incompatibilities(&parse(&new), &old), []);
}

#[test]
fn an_enum_default_that_is_no_symbol_does_not_replace_missing_symbols() {
    let old = stored(&json!({"type": "enum", "name": "E", "symbols": ["A"], "default": "C"}));
    let new = parse(&json!({"type": "enum", "name": "E", "symbols": ["A", "B"]}));
    assert_eq!(incompatibilities(&old, &new)[0].rule, "MISSING_ENUM_SYMBOLS");
}

#[test]
fn an_error_in_a_dependency_names_the_reference() {
    let error = Schema::parse(Format::Avro, "\"int\"", &[("a.B", "\"C\"")]).unwrap_err();
    assert_eq!(error.to_string(), "in the reference \"a.B\": the type \"C\" is not defined");
}

#[test]
fn a_long_chain_of_forward_references_reaches_the_limit_of_nesting() {
    let link =
        |n: usize| record(&format!("L{n}"), json!([{"name": "f", "type": format!("L{}", (n + 1) % 200)}]));
    assert_eq!(try_parse(&(0..200).map(link).collect()).unwrap_err(), crate::tree::TOO_DEEP);
    assert!(matches!(try_parse(&record(&"a".repeat(513), json!([]))), Err(ParseError::Limit { .. })));
}

#[test]
fn fields_describe_plain_json() {
    let schema = parse(&record(
        "shop.Order",
        json!([
            {"name": "id", "type": "long"},
            {"name": "day", "type": ["null", {"type": "int", "logicalType": "date"}]},
            {"name": "either", "type": ["int", "string"], "default": 0},
        ]),
    ));
    let field =
        |name: &str, kind, nullable, optional| Field { name: name.to_owned(), kind, nullable, optional };
    let expected = vec![
        field("id", FieldType::Integer, false, false),
        field("day", FieldType::Text, true, true),
        field("either", FieldType::Any, false, true),
    ];
    assert_eq!((schema.record_name(), schema.fields()), (Some("shop.Order"), Some(expected)));
    assert_eq!(parse(&json!("int")).fields(), None);
}
