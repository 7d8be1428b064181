//! Tests the rule that ends a warm-up.

use super::*;

#[test]
fn constant_rate_is_steady_after_eight_rounds() {
    assert_eq!(state(&[100.0; 7]), WarmUp::Rising);
    assert_eq!(state(&[100.0; 8]), WarmUp::Steady);
}

#[test]
fn one_slow_round_does_not_end_a_rise() {
    let rates = [10.0, 20.0, 30.0, 40.0, 50.0, 60.0, 70.0, 1.0, 80.0];
    assert!(is_level(&rates));
    assert_eq!(state(&rates), WarmUp::Rising);
}

#[test]
fn rise_of_five_percent_over_the_last_six_rounds_is_the_limit() {
    assert!(is_level(&[1.0, 100.0, 100.0, 100.0, 104.0, 104.0, 104.0]));
    assert!(!is_level(&[900.0, 100.0, 100.0, 100.0, 106.0, 106.0, 106.0]));
}

#[test]
fn stalled_broker_is_never_steady_and_reaches_the_limit() {
    assert_eq!(state(&[0.0; ROUNDS_MAX - 1]), WarmUp::Rising);
    assert_eq!(state(&[0.0; ROUNDS_MAX]), WarmUp::LimitReached);
}
