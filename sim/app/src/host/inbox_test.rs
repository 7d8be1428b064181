//! Tests of the pacing, on the real clock. A slow machine cannot fail them.

use super::*;

#[test]
fn the_simulation_neither_runs_ahead_nor_catches_up_after_a_stall() {
    let inbox = Inbox::with_clock();
    std::thread::sleep(6 * BUDGET_MAX);
    let began = Instant::now();
    for _ in 0..(4 * BUDGET_MAX).div_duration_f32(TICK) as u32 {
        inbox.tick(i64::MAX);
    }
    // A stalled clock thread can add a second budget for the time before `began`.
    assert!(began.elapsed() >= 2 * BUDGET_MAX - TICK);
}

#[test]
fn a_late_wall_clock_jumps_before_the_other_inputs() {
    let inbox = Inbox::default();
    *inbox.lock() = State { budget: 2 * TICK, wall_ms: 5000, ..State::default() };
    inbox.push(Input::Closed(1));
    assert_eq!(inbox.tick(2000), [Input::ClockJump(3000), Input::Closed(1)]);
    assert_eq!(inbox.tick(5000 - WALL_LAG_MS_MAX), []);
}
