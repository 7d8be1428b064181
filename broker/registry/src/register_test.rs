//! Tests of ids, versions, inherited metadata and imports.

use crate::fixture::*;
use crate::*;
use serde_json::json;

#[test]
fn equal_schemas_share_an_id_within_a_context() {
    let mut f = Fixture::default();
    assert_eq!(f.register("s", record("A")), Ok((1, 1)));
    assert_eq!(f.register("s", record("Ab")), Ok((2, 2)));
    assert_eq!(f.register("s", record("A")), Ok((1, 1)));
    assert_eq!(f.register(":.:t", record("Ab")), Ok((2, 1)));
    assert_eq!(f.register(":.c:s", record("Ab")), Ok((1, 1)));
    assert_eq!(f.log.len(), 5, "four versions and the context");
}

#[test]
fn same_text_of_another_type_gets_another_id() {
    let mut f = Fixture::default();
    let body = json!({"schema": r#"{"type":"string","title":"t"}"#});
    let avro = f.schema(register("a", body.clone())).unwrap();
    let json = f.schema(register("j", with(body, json!({"schemaType": "JSON"})))).unwrap();
    assert_eq!((avro.guid, avro.id, json.id), (json.guid, 1, 2));
}

#[test]
fn normalization_ignores_the_order_of_keys() {
    let mut f = Fixture::default();
    let body = |text: &str| json!({"schemaType": "JSON", "schema": text});
    let (first, second) = (r#"{"type":"string","title":"t"}"#, r#"{"title":"t","type":"string"}"#);
    assert_eq!((f.register("a", body(first)), f.register("b", body(second))), (Ok((1, 1)), Ok((2, 1))));
    f.configure("", json!({"normalize": true}));
    assert_eq!(f.register("c", body(first)), f.register("d", body(second)));
}

#[test]
fn soft_deleted_schema_returns_with_its_id_as_a_new_version() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.delete("s", false).unwrap();
    assert_eq!(f.register("s", record("A")), Ok((1, 2)));
    assert_eq!(f.versions("s"), [2]);
}

#[test]
fn new_version_inherits_metadata_and_rules_between_defaults_and_overrides() {
    let mut f = Fixture::default();
    let rule = json!({"name": "r", "type": "CEL", "kind": "CONDITION", "mode": "WRITE", "disabled": false});
    let own =
        json!({"metadata": {"properties": {"a": "own", "b": "own"}}, "ruleSet": {"domainRules": [rule]}});
    f.register("s", with(record("A"), own)).unwrap();
    let config = json!({
        "defaultMetadata": {"properties": {"a": "default", "c": "default"}},
        "overrideMetadata": {"properties": {"b": "override"}},
    });
    f.configure("s", config);
    assert_eq!((f.register("s", record("Ab")), f.register("s", record("Ab"))), (Ok((2, 2)), Ok((2, 2))));
    f.compact_and_reload();
    let latest = json!(f.look_up("s", record("Ab")).unwrap());
    assert_eq!(latest["metadata"], json!({"properties": {"a": "own", "b": "override", "c": "default"}}));
    assert_eq!(latest["ruleSet"], json!({"domainRules": [rule]}));
}

#[test]
fn registration_without_a_text_changes_only_the_metadata() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    assert_eq!(f.register("s", json!({"metadata": {"properties": {"owner": 7}}})), Ok((2, 2)));
    assert_eq!(f.latest("s").unwrap().schema, record("A")["schema"]);
    assert_eq!(f.register("t", json!({})), Err(42201));
}

#[test]
fn explicit_version_must_be_the_next_and_is_recorded() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.register("s", record("Ab")).unwrap();
    assert_eq!(f.register("s", with(record("Ac"), json!({"version": 4}))), Err(42201));
    for _ in 0..2 {
        assert_eq!(f.register("s", with(record("A"), json!({"version": -1}))), Ok((3, 3)));
    }
    assert_eq!(f.latest("s").unwrap().metadata.unwrap().properties["confluent:version"], "3");
}

#[test]
fn invalid_rule_sets_are_rejected() {
    let rule = |fields| with(json!({"name": "r", "type": "CEL"}), fields);
    for rules in [
        json!({"domainRules": [rule(json!({})), rule(json!({}))]}),
        json!({"domainRules": [rule(json!({"name": "1"}))]}),
        json!({"domainRules": [rule(json!({"type": null}))]}),
        json!({"domainRules": [rule(json!({"mode": "READ", "onFailure": "A,B"}))]}),
        json!({"migrationRules": [rule(json!({}))]}),
    ] {
        assert_eq!(
            Fixture::default().register("s", with(record("A"), json!({"ruleSet": rules}))),
            Err(42210)
        );
    }
}

#[test]
fn import_keeps_ids_and_versions_and_skips_the_compatibility_check() {
    let mut f = Fixture::default();
    let import = |fields, id, version| with(record(fields), json!({"id": id, "version": version}));
    assert_eq!(f.register("s", import("A", 50, 7)), Err(42205));
    f.set_mode("", Mode::Import, false).unwrap();
    assert_eq!(f.register("s", record("A")), Err(42205));
    for _ in 0..2 {
        assert_eq!(f.register("s", import("A", 50, 7)), Ok((50, 7)));
    }
    assert_eq!(f.register("s", import("B", 20, 3)), Ok((20, 3)));
    assert_eq!(f.register("t", import("C", 50, 1)), Err(42205), "the id has another schema");
    assert_eq!(f.register("s", import("C", 60, 7)), Err(42205), "the version has another schema");
    f.set_mode("", Mode::ReadWrite, false).unwrap();
    assert_eq!(f.register("s", record("Ab")), Ok((51, 8)));
}

#[test]
fn highest_id_and_version_are_not_exceeded() {
    let mut f = Fixture::default();
    f.set_mode("s", Mode::Import, false).unwrap();
    f.register("s", with(record("A"), json!({"id": i32::MAX, "version": i32::MAX}))).unwrap();
    assert_eq!(f.register("s", with(record("B"), json!({"id": 1}))), Err(42205));
    assert_eq!(f.register("t", record("B")), Err(42205));
}

#[test]
fn oversized_record_and_invalid_subjects_are_rejected() {
    let mut f = Fixture::default();
    let metadata = json!({"metadata": {"properties": {"p": "x".repeat(limits::MAX_RECORD_BYTES)}}});
    assert_eq!(f.register("s", with(record("A"), metadata)), Err(42209));
    for subject in ["", ":.c:", ":*:s", "__GLOBAL", ":.__GLOBAL:s", "a\tb", &"s".repeat(1025)] {
        assert_eq!(f.register(subject, record("A")), Err(42208), "{subject}");
    }
}
