//! Tests the saved time across many restarts.

use super::*;
use proptest::prelude::*;

const MONTH_S: i64 = 30 * 24 * 3600;

/// A broker's wall clock and its clock file.
struct Node {
    wall_s: i64,
    file: (Timestamp, Option<ClockJump>),
}

impl Node {
    fn new() -> Node {
        Node { wall_s: 0, file: (Timestamp(0), None) }
    }

    /// Starts after `down_s`, runs for `up_s` and returns the second that it then saves.
    fn run(&mut self, down_s: i64, up_s: i64) -> i64 {
        let (start, wall) = (Instant::default(), Timestamp((self.wall_s + down_s) * 1000));
        let resumed = RetentionClock::resume(Some(self.file.0), start, wall);
        let mut clock = SavedClock::resume(resumed, self.file.1, start);
        clock.read(start, wall);
        self.wall_s += down_s + up_s;
        self.file = clock.read(start + Duration::from_secs(up_s as u64), Timestamp(self.wall_s * 1000));
        self.file.0.0 / 1000
    }
}

proptest! {
    #[test]
    fn restarts_do_not_let_the_time_fall_ever_further_behind(down_s in 0..100_000_i64, up_s in 60..4000_i64) {
        let mut node = Node::new();
        let starts_per_hour = 3600 / up_s + 1;
        for _ in 0..10 * starts_per_hour {
            let saved_s = node.run(down_s, up_s);
            prop_assert!((0..=2 * starts_per_hour * down_s).contains(&(node.wall_s - saved_s)));
        }
    }

    #[test]
    fn wrong_clock_is_accepted_only_after_an_hour_of_running(up_s in 60..4000_i64) {
        let mut node = Node { wall_s: MONTH_S, ..Node::new() };
        for total_s in (1..70).map(|starts| starts * up_s) {
            prop_assert_eq!(node.run(0, up_s), if total_s < 3600 { total_s } else { MONTH_S + total_s });
        }
    }
}

#[test]
fn corrected_clock_confirms_no_later_jump() {
    let mut node = Node::new();
    assert_eq!(node.run(MONTH_S, 3000), 3000);
    assert_eq!(node.run(-MONTH_S, 10), 3010);
    assert_eq!(node.run(MONTH_S, 3000), 6010);
}

#[test]
fn wait_for_a_short_downtime_confirms_no_longer_jump() {
    let mut node = Node::new();
    assert_eq!(node.run(100, 90), 90);
    assert_eq!(node.run(MONTH_S, 20), 210);
}

#[test]
fn short_jump_after_startup_must_persist_for_an_hour() {
    let start = Instant::default();
    let mut clock = SavedClock::resume(RetentionClock::default(), None, start);
    for (now_s, wall_s, saved_s) in [(0, 0, 0), (1, 601, 1), (3600, 4200, 3600), (3601, 4201, 4201)] {
        let (saved, _) = clock.read(start + Duration::from_secs(now_s), Timestamp(wall_s * 1000));
        assert_eq!(saved, Timestamp(saved_s * 1000));
    }
}
