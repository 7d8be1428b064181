//! Tests of configs and modes.

use crate::fixture::*;
use crate::*;
use serde_json::json;

#[test]
fn config_comes_from_the_subject_its_context_or_the_global_context() {
    let mut f = Fixture::default();
    for (scope, level) in
        [(":.__GLOBAL:", "NONE"), ("", "FULL"), (":.c:", "FORWARD"), ("s", "FULL_TRANSITIVE")]
    {
        f.configure(scope, json!({"compatibility": level}));
    }
    let levels =
        ["s", "t", ":.c:s", ":.d:s"].map(|subject| f.registry.config_in_scope(subject).compatibility_level);
    assert_eq!(levels, [Level::FullTransitive, Level::Full, Level::Forward, Level::None].map(Some));
}

#[test]
fn update_keeps_absent_fields_and_removes_null_ones() {
    let mut f = Fixture::default();
    f.configure("s", json!({"compatibility": "NONE", "normalize": true, "alias": "t"}));
    f.configure("s", json!({"alias": null, "validateFields": true, "unknown": 1}));
    let expected = json!({"compatibilityLevel": "NONE", "normalize": true, "validateFields": true});
    assert_eq!(json!(f.load().config("s")), expected);
}

#[test]
fn read_only_mode_rejects_changes_but_finds_registered_schemas() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.set_mode("", Mode::ReadOnly, false).unwrap();
    assert_eq!((f.register("s", record("A")), f.register("s", record("Ab"))), (Ok((1, 1)), Err(42205)));
    assert_eq!(
        (f.delete("s", false), f.code(Request::DeleteConfig { subject: None })),
        (Err(42205), Err(42205))
    );
    f.set_mode("s", Mode::ReadWrite, false).unwrap();
    assert_eq!(f.register("s", record("Ab")), Ok((2, 2)));
}

#[test]
fn import_mode_needs_an_empty_scope_or_force() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.register("s2", record("A")).unwrap();
    assert_eq!(
        (f.set_mode("", Mode::Import, false), f.set_mode(":.c:", Mode::Import, false)),
        (Err(42205), Ok(()))
    );
    f.delete("s", false).unwrap();
    assert_eq!(f.set_mode("s", Mode::Import, false), Ok(()));
    assert_eq!((f.versions("s"), f.versions("s2")), (vec![], vec![1]));
    assert_eq!(
        (f.set_mode("", Mode::Import, true), f.set_mode("", Mode::Forward, true)),
        (Ok(()), Err(42204))
    );
}

#[test]
fn recursive_delete_removes_the_modes_of_one_context() {
    let mut f = Fixture::default();
    for scope in [":.c:", ":.c:s", ":.d:s", "s"] {
        f.set_mode(scope, Mode::ReadOnly, false).unwrap();
    }
    f.send(Request::DeleteMode { subject: Some(":.c:".into()), recursive: true }).unwrap();
    assert_eq!(f.registry.modes.keys().collect::<Vec<_>>(), [":.d:s", "s"]);
}
