//! Tests of checks that overlap with other requests and with reloads.

use crate::fixture::*;
use crate::limits::MAX_CHECK_ATTEMPTS;
use crate::*;
use serde_json::json;

fn code(result: Result<Response, Error>) -> Result<(), u32> {
    result.map(drop).map_err(|error| error.code())
}

#[test]
fn concurrent_registrations_are_checked_against_each_other() {
    let mut f = Fixture::default();
    let steps = ["A", "A", "B"].map(|fields| f.start(register("s", record(fields))));
    assert_eq!(steps.map(|step| code(f.complete(step))), [Ok(()), Ok(()), Err(409)]);
    assert_eq!(f.versions("s"), [1]);
}

#[test]
fn change_of_the_level_the_mode_or_a_reference_repeats_the_check() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    let step = f.start(register("s", record("b")));
    f.configure("", json!({"compatibility": "FULL"}));
    assert_eq!(code(f.complete(step)), Err(409));

    let step = f.start(register("u", using("U", "R", "s", 1)));
    f.delete_permanently("s");
    assert_eq!(code(f.complete(step)), Err(42201));

    let step = f.start(register("s", record("A")));
    f.set_mode("", Mode::ReadOnly, false).unwrap();
    assert_eq!(code(f.complete(step)), Err(42205));
}

#[test]
fn id_that_was_never_committed_does_not_reach_a_client() {
    let mut f = Fixture::default();
    f.register("s", record("A")).unwrap();
    let step = f.start(register("s", record("A")));
    f.log.clear();
    f.registry = f.load();
    assert_eq!(f.register("t", record("B")), Ok((1, 1)));
    assert!(matches!(f.complete(step), Ok(Response::Schema(info)) if info.id == 2));
}

#[test]
fn check_is_repeated_a_limited_number_of_times() {
    let mut f = Fixture::default();
    let mut step = f.start(register("s", record("A")));
    for attempt in 0..MAX_CHECK_ATTEMPTS {
        let Step::Check(check) = step else { panic!("it ended after {attempt} attempts") };
        f.configure("s", json!({"compatibilityGroup": attempt.to_string()}));
        step = f.registry.finish(check.run(), NOW);
    }
    assert!(matches!(step, Step::Done(Outcome { response: Err(Error::Timeout(_)), .. })));
}
