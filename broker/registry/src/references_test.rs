//! Tests of references and of their limits.

use crate::fixture::*;
use crate::limits::MAX_REFERENCE_DEPTH;
use crate::*;
use serde_json::json;

fn resolve(f: &mut Fixture, id: i32) -> Resolved {
    match f.send(Request::Resolve(Selector::Id { id, subject: None })) {
        Ok(Response::Resolved(resolved)) => *resolved,
        other => panic!("{other:?}"),
    }
}

#[test]
fn resolved_schema_has_its_dependencies_first_and_parses() {
    let mut f = Fixture::default();
    f.register("r", record("A")).unwrap();
    f.register("u", using("U", "R", "r", -1)).unwrap();
    f.register("v", using("V", "U", "u", 1)).unwrap();
    f.register("w", using("V", "U", "u", 1)).unwrap();
    f.delete("v", false).unwrap();
    assert_eq!(f.latest("u").unwrap().references[0].version, 1);
    let resolved = resolve(&mut f, 3);
    assert_eq!(resolved.dependencies.iter().map(|(name, _)| name).collect::<Vec<_>>(), ["R", "U"]);
    assert_eq!(resolved.parse().unwrap().record_name(), Some("V"));
    assert_eq!((resolved.subjects, resolved.live_subjects), (vec!["v".into(), "w".into()], vec!["w".into()]));
}

#[test]
fn reference_needs_a_version_that_is_not_deleted_in_the_same_context() {
    let mut f = Fixture::default();
    f.register("r", record("A")).unwrap();
    assert_eq!(f.register("u", using("U", "R", "r", 2)), Err(42201));
    assert_eq!(f.register(":.c:u", using("U", "R", "r", 1)), Err(42201));
    f.delete("r", false).unwrap();
    assert_eq!(f.register("u", using("U", "R", "r", 1)), Err(42201));
}

/// Adopts a version of the subject `s{number}` that references `s{target}`.
fn adopt_link(f: &mut Fixture, number: usize, target: Option<usize>) {
    let key = json!({"keytype": "SCHEMA", "subject": format!("s{number}"), "version": 1, "magic": 1});
    let references = target
        .map(|target| json!([{"name": format!("n{target}"), "subject": format!("s{target}"), "version": 1}]));
    f.adopt(
        &key.to_string(),
        &json!({"id": number, "schema": "\"int\"", "references": references}).to_string(),
    )
    .unwrap();
}

#[test]
fn chain_of_references_is_limited() {
    let mut f = Fixture::default();
    for number in 0..=MAX_REFERENCE_DEPTH + 1 {
        adopt_link(&mut f, number, number.checked_sub(1));
    }
    assert_eq!(resolve(&mut f, MAX_REFERENCE_DEPTH as i32).dependencies.len(), MAX_REFERENCE_DEPTH);
    let error = f.send(Request::Resolve(Selector::Id { id: MAX_REFERENCE_DEPTH as i32 + 1, subject: None }));
    assert!(error.unwrap_err().to_string().contains("limit of 100 references in a chain"));
}

#[test]
fn adopted_cycle_of_references_ends() {
    let mut f = Fixture::default();
    adopt_link(&mut f, 1, Some(2));
    adopt_link(&mut f, 2, Some(1));
    assert_eq!(resolve(&mut f, 1).dependencies.len(), 2);
}
