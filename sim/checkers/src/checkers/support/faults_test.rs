//! Tests of the periods in which faults have an effect.

use super::*;

fn second(n: u64) -> Instant {
    START + Duration::from_secs(n)
}

fn healed(periods: &[(u64, u64)], action: &Action) -> Faults {
    let mut faults = Faults::default();
    for &(start, end) in periods {
        faults.inject("f", action, BrokerId(1), second(start));
        faults.heal("f", second(end));
    }
    faults
}

#[test]
fn effect_has_a_kind_a_target_and_an_end() {
    let faults = healed(&[(5, 7)], &Action::Clock { fault: ClockFault::Jump(9), for_ms: 2_000 });
    assert!(faults.on_broker_since(BrokerId(1), &[FaultKind::ClockJump], second(16)));
    assert!(!faults.on_broker_since(BrokerId(2), &[FaultKind::ClockJump], second(16)));
    assert!(!faults.kinds_since(&[FaultKind::DiskError], START));
    assert!(!faults.any_since(second(17)));
}

#[test]
fn drift_makes_a_timer_wrong_by_its_rate_and_a_wall_clock_for_good() {
    let faults = healed(&[(10, 20)], &Action::Clock { fault: ClockFault::Drift(-100_000), for_ms: 10_000 });
    let errors = |from, now| {
        [Faults::timer_error, Faults::wall_clock_error]
            .map(|it| it(&faults, second(from), second(now)).as_millis())
    };
    assert_eq!(errors(0, 5), [0, 0]);
    assert_eq!(errors(12, 15), [300, 500]);
    assert_eq!(errors(40, 50), [0, 2_000]);
}

#[test]
fn jump_makes_only_a_wall_clock_wrong_and_only_while_it_has_an_effect() {
    let faults = healed(&[(10, 20)], &Action::Clock { fault: ClockFault::Jump(-700), for_ms: 10_000 });
    assert_eq!(faults.timer_error(START, second(50)), Duration::ZERO);
    assert_eq!([0, 40].map(|from| faults.wall_clock_error(second(from), second(50)).as_millis()), [700, 0]);
}

#[test]
fn network_fault_lasts_for_its_retransmission_backoff() {
    let faults = healed(&[(0, 20)], &Action::Link { fault: LinkFault::Cut, for_ms: 20_000 });
    assert_eq!([49, 50].map(|s| faults.any_since(second(s))), [true, false]);
}

#[test]
fn data_loss_lasts_until_the_cluster_has_recovered() {
    let mut faults = healed(&[(0, 1)], &Action::Wipe { down_ms: 1_000 });
    assert!(faults.any_since(second(100)));
    faults.end_all(second(100));
    assert!(!faults.any_since(second(100)));
}

#[test]
fn packet_loss_lasts_from_the_last_lost_packet() {
    let mut faults = Faults::default();
    [1, 4].into_iter().for_each(|s| faults.packet_lost(second(s)));
    assert_eq!([13, 14].map(|s| faults.any_since(second(s))), [true, false]);
}

#[test]
fn only_consecutive_faults_delay_a_request() {
    let faults = healed(&[(0, 1), (10, 11), (40, 41)], &Action::Pause { for_ms: 1_000 });
    assert_eq!([20, 21, 41].map(|s| faults.may_delay(second(1), second(s))), [true, false, false]);
}
