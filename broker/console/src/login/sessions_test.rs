//! Tests the expiry and the eviction of sessions.

use super::*;
use std::sync::Arc;

const START: Instant = Instant(0);

fn log_in(sessions: &mut Sessions, id: u128, user: &str, now: Instant) {
    sessions.insert(SessionId(id), KafkaPrincipal::user(user), Secret::new(user.to_owned()), now);
}

#[test]
fn idle_session_ends() {
    let mut sessions = Sessions::default();
    log_in(&mut sessions, 1, "alice", START);
    assert!(sessions.resume(SessionId(2), || START).is_none());
    assert_eq!(sessions.resume(SessionId(1), || START).unwrap().0.expose(), "alice");
    assert!(sessions.resume(SessionId(1), || START + IDLE_MAX).is_none());
}

#[test]
fn active_session_ends_at_its_maximum_age() {
    let mut sessions = Sessions::default();
    log_in(&mut sessions, 1, "alice", START);
    let mut ages = (1..100).map(|step| IDLE_MAX / 2 * step);
    assert_eq!(ages.find(|&age| sessions.resume(SessionId(1), move || START + age).is_none()), Some(AGE_MAX));
}

#[test]
fn principal_with_many_logins_evicts_only_its_own_sessions() {
    let mut sessions = Sessions::default();
    log_in(&mut sessions, 0, "alice", START);
    for id in 1..=SESSIONS_MAX as u64 {
        log_in(&mut sessions, id.into(), "bob", Instant(id));
    }
    assert_eq!(sessions.0.len(), SESSIONS_MAX);
    assert_eq!([0, 1, 2].map(|id| sessions.0.contains_key(&SessionId(id))), [true, false, true]);
}

#[test]
fn request_in_progress_keeps_its_session_and_ends_with_it() {
    let (mut sessions, clock) = (Sessions::default(), Arc::new(sync::Locked::new(START)));
    let [logs_out, stays] = [1, 2].map(|id| {
        log_in(&mut sessions, id, "alice", START);
        let clock = clock.clone();
        sessions.resume(SessionId(id), move || clock.with(|now| *now)).unwrap().1
    });
    sessions.expire(START + IDLE_MAX);
    sessions.remove(SessionId(1));
    assert!(!logs_out.is_valid() && stays.is_valid());
    clock.with(|now| *now = START + AGE_MAX);
    assert!(!stays.is_valid());
}
