//! Tests that no request parses a referenced schema for a client that may not read it.

use crate::fixture::*;
use crate::*;
use serde_json::{Value, json};

fn all_but_hidden(resource: Resource, _: Action) -> bool {
    resource != Resource::Subject("hidden")
}

/// `top` references `middle`, which references `hidden`.
fn fixture() -> Fixture {
    let mut f = Fixture::default();
    f.register("hidden", record("A")).unwrap();
    f.register("middle", using("M", "R", "hidden", 1)).unwrap();
    f.register("top", using("T", "M", "middle", 1)).unwrap();
    f
}

fn compatibility(subject: &str, version: Option<Version>, body: Value) -> Request {
    let (subject, schema) = (subject.to_owned(), input(body));
    Request::Compatibility { subject, version, schema, normalize: false, verbose: true }
}

#[test]
fn indirect_reference_needs_the_right_to_read() {
    let (mut f, body) = (fixture(), || using("U", "T", "top", 1));
    let (subject, view) = ("new".to_owned(), View::default());
    for request in [
        register("new", body()),
        compatibility("new", None, body()),
        Request::Lookup { subject, schema: input(body()), normalize: true, deleted: false, view },
        Request::Resolve(Selector::Id { id: 3, subject: None }),
        Request::Resolve(Selector::Version { subject: "top".into(), version: Version::Latest }),
    ] {
        assert_eq!(f.send_as(&all_but_hidden, request.clone()), Err(40301), "{request:?}");
        assert!(f.send(request).is_ok());
    }
    assert!(f.send_as(&all_but_hidden, by_id(3, None)).is_ok());
    let selector = Selector::Id { id: 3, subject: None };
    assert_eq!(f.registry.referenced_subjects(&selector, &|_, _| true), ["hidden", "middle"]);
}

#[test]
fn check_does_not_compare_with_a_version_that_references_a_denied_subject() {
    let mut f = fixture();
    for request in [
        compatibility("top", None, record("B")),
        compatibility("top", Some(Version::Number(1)), record("B")),
        register("top", record("B")),
    ] {
        assert_eq!(f.send_as(&all_but_hidden, request.clone()), Err(40301), "{request:?}");
    }
    f.configure("top", json!({"compatibility": "NONE"}));
    assert!(f.send_as(&all_but_hidden, register("top", record("B"))).is_ok());
    for (config, expected) in [
        (json!({"compatibility": "BACKWARD"}), Ok(())),
        (json!({"compatibility": "BACKWARD_TRANSITIVE"}), Err(40301)),
        (json!({"compatibility": "BACKWARD", "compatibilityGroup": "major"}), Err(40301)),
    ] {
        f.configure("top", config);
        assert_eq!(f.send_as(&all_but_hidden, compatibility("top", None, record("Bc"))).map(drop), expected);
    }
}

#[test]
fn existing_schema_is_registered_again_although_a_later_version_references_a_denied_subject() {
    let mut f = fixture();
    f.register("s", record("B")).unwrap();
    f.configure("s", json!({"compatibility": "NONE"}));
    f.register("s", using("U", "R", "hidden", 1)).unwrap();
    f.configure("s", json!({"compatibility": "FULL"}));
    assert!(f.send_as(&all_but_hidden, register("s", record("B"))).is_ok());
    assert_eq!(f.send_as(&all_but_hidden, register("s", record("Bc"))), Err(40301));
}

#[test]
fn search_beyond_the_limit_needs_a_right_on_the_registry() {
    let references = [Reference { name: "R".into(), subject: "s".into(), version: 1 }];
    let (registry, roots) = (Registry::default(), || vec![("s", &references[..]); 100_001]);
    assert!(registry.require_readable(roots(), &|resource, _| resource != Resource::Registry).is_err());
    assert_eq!(registry.require_readable(roots(), &|_, _| true), Ok(()));
}

#[test]
fn resolved_format_inlines_the_references_for_a_client_that_may_read_them() {
    let mut f = fixture();
    let view = View { format: Some("resolved".to_owned()), qualified_references: false };
    let request = Request::SchemaById { id: 3, subject: None, view, fetch_max_id: false };
    assert_eq!(f.send_as(&all_but_hidden, request.clone()), Err(40301));
    let text = f.schema(request).unwrap().schema;
    let schema = schema::Schema::parse(schema::Format::Avro, &text, &[]).unwrap();
    assert_eq!(schema.decode(&[2], schema::JsonForm::Plain).unwrap(), r#"{"f":{"f":{"a":1}}}"#);
}
