//! Tests of soft and hard deletes.

use crate::fixture::*;
use crate::*;
use serde_json::json;

#[test]
fn soft_delete_keeps_the_id_and_must_precede_the_hard_delete() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.register("s", record("Ab")).unwrap();
    assert_eq!((f.delete_version("s", 2, true), f.delete("s", true)), (Err(40407), Err(40405)));
    assert_eq!((f.delete_version("s", 2, false), f.delete_version("s", 2, false)), (Ok(()), Err(40406)));
    assert_eq!((f.latest("s").unwrap().id, f.by_id(2, None).unwrap().deleted), (1, Some(true)));
    assert_eq!((f.delete_version("s", 2, true), f.delete_version("s", 2, true)), (Ok(()), Err(40402)));
    assert_eq!(f.by_id(2, None), Err(40403));
    assert_eq!((f.delete("s", false), f.delete("s", false)), (Ok(()), Err(40404)));
    assert_eq!((f.delete("s", true), f.delete("s", true)), (Ok(()), Err(40401)));
    assert_eq!((f.registry.subject_count(), f.registry.schema_count(), f.registry.stored_bytes), (0, 0, 0));
}

#[test]
fn id_is_not_assigned_again_after_hard_delete_compaction_and_reload() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.delete_permanently("s");
    f.compact_and_reload();
    assert!(f.log.iter().all(|(_, (key, _))| !key.starts_with(br#"{"keytype":"SCHEMA""#)));
    assert_eq!(f.register("s", record("B")), Ok((2, 1)));

    f.set_mode("t", Mode::Import, false).unwrap();
    assert_eq!(f.register("t", with(record("C"), json!({"id": 1}))), Err(42205));
    assert_eq!(f.register("t", with(record("A"), json!({"id": 1}))), Ok((1, 1)), "a backup can be restored");
}

#[test]
fn subject_keeps_its_settings_until_the_hard_delete() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    f.configure("s", json!({"compatibility": "NONE"}));
    f.set_mode("s", Mode::ReadWrite, false).unwrap();
    f.delete("s", false).unwrap();
    assert!(f.registry.config("s").is_some());
    f.delete_version("s", 1, true).unwrap();
    assert_eq!((f.registry.config("s"), f.registry.mode("s")), (None, None));
}

#[test]
fn referenced_version_outlives_its_referrers() {
    let mut f = Fixture::default();
    f.register("base", record("A")).unwrap();
    f.register("user", using("U", "R", "base", 1)).unwrap();
    assert_eq!((f.delete("base", false), f.delete_version("base", 1, false)), (Err(42206), Err(42206)));
    f.delete("user", false).unwrap();
    f.delete("base", false).unwrap();
    f.compact_and_reload();
    assert_eq!((f.delete("base", true), f.delete_version("base", 1, true)), (Err(42206), Err(42206)));
    assert_eq!((f.delete("user", true), f.delete("base", true)), (Ok(()), Ok(())));
}
