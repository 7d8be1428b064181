//! Tests the backoff and the limit on warnings.

use super::*;

fn endpoint(port: u16) -> NodeEndpoint {
    NodeEndpoint { name: "SECURE".to_owned(), host: "node".to_owned(), port, security_protocol: 3 }
}

fn at(ms: u64) -> Instant {
    Instant(0) + Duration::from_millis(ms)
}

#[test]
fn caller_that_always_retries_is_slowed_down_and_warned_twice_a_minute() {
    let (failures, to) = (LoginFailures::default(), endpoint(1));
    let (mut attempts, mut warnings) = (Vec::new(), Vec::new());
    for ms in (0..60_000).step_by(10) {
        if !failures.is_backing_off(&to, at(ms)) {
            attempts.push(ms);
            warnings.extend(failures.record(&to, at(ms)).then_some(ms));
        }
    }
    assert_eq!(attempts[..8], [0, 50, 150, 350, 750, 1_550, 2_550, 3_550]);
    assert_eq!(warnings, [0, 30_550]);
}

#[test]
fn endpoints_are_independent_and_expire() {
    let failures = LoginFailures::default();
    assert!(failures.record(&endpoint(1), at(0)));
    assert!(!failures.is_backing_off(&endpoint(2), at(0)));
    assert!(failures.record(&endpoint(2), at(31_000)));
    assert_eq!(failures.0.load().len(), 1);
}
