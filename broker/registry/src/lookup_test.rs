//! Tests of the ways to find one schema.

use crate::fixture::*;
use crate::*;
use serde_json::json;

#[test]
fn subject_without_a_context_is_also_sought_in_other_contexts() {
    let mut f = Fixture::default();
    f.register("other", record("A")).unwrap();
    f.register(":.c:s", record("B")).unwrap();
    let in_context = Some(":.c:s".to_owned());
    assert_eq!(f.by_id(1, Some("s")).unwrap().subject, in_context);
    assert_eq!(f.latest("s").unwrap().subject, in_context);
    assert_eq!(f.look_up("s", record("B")).unwrap().subject, in_context);
    assert_eq!(f.by_id(1, Some("unknown")).unwrap().schema, record("A")["schema"]);
    assert_eq!((f.by_id(1, Some(":.c:t")), f.by_id(1, Some(":.d:"))), (Err(40403), Err(40403)));
    assert_eq!((f.look_up("other", record("B")), f.look_up("t", record("B"))), (Err(40403), Err(40401)));
}

#[test]
fn alias_stands_for_its_target() {
    let mut f = Fixture::default();
    f.configure("alias", json!({"alias": "s"}));
    f.register("alias", record("A")).unwrap();
    assert_eq!((f.versions("s"), f.latest("alias").unwrap().subject), (vec![1], Some("s".to_owned())));
    let (prefix, page) = ("al".to_owned(), Page::default());
    let list =
        Request::Schemas { prefix, deleted: false, latest_only: true, aliases: true, rule_type: None, page };
    let Ok(Response::Schemas(schemas)) = f.send(list) else { panic!() };
    assert_eq!(schemas[0].aliases, ["alias"]);
}

#[test]
fn guid_hashes_the_text_references_metadata_and_rules_in_order() {
    use md5::Digest;
    let mut f = Fixture::default();
    f.register("r", record("A")).unwrap();
    let extras = json!({
        "metadata": {"tags": {"p": ["t"]}, "properties": {"k": "v"}, "sensitive": ["k"]},
        "ruleSet": {"domainRules": [{"name": "n", "type": "CEL", "expr": "e", "disabled": true}]},
    });
    let info = f.schema(register("u", with(using("U", "R", "r", 1), extras))).unwrap();
    let hash = md5::Md5::digest(format!("{}Rr\0\0\0\x01ptkvknTRANSFORMWRITEREADCELe\x01", info.schema));
    assert_eq!(Guid::parse(&info.guid).unwrap().to_bytes(), hash[..]);
    assert_eq!(f.schema(Request::SchemaByGuid { guid: info.guid, view: View::default() }).unwrap().id, 2);
}

#[test]
fn metadata_selects_the_latest_matching_version() {
    let mut f = Fixture::default();
    for (fields, major) in [("A", "1"), ("Ab", "1"), ("Abc", "2")] {
        f.register("s", with(record(fields), json!({"metadata": {"properties": {"major": major}}}))).unwrap();
    }
    let find = |major: &str| {
        f.registry.by_metadata("s", &[("major".into(), major.into())], false).map(|found| found.version)
    };
    assert_eq!((find("1"), find("3")), (Ok(2), Err(Error::SchemaNotFound(None))));
}

#[test]
fn protobuf_descriptor_is_returned_and_found() {
    let mut f = Fixture::default();
    let body = |text: &str| json!({"schemaType": "PROTOBUF", "schema": text});
    f.register("s", body("syntax = \"proto3\"; message M { int32 a = 1; }")).unwrap();
    let view = View { format: Some("serialized".into()), ..View::default() };
    let serialized =
        f.schema(Request::SchemaById { id: 1, subject: None, view, fetch_max_id: false }).unwrap().schema;
    assert!(!serialized.contains("message"));
    assert_eq!(f.look_up("s", body(&serialized)).unwrap().id, 1);
}
