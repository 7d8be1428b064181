//! Tests of the warning that there is no active controller.

use super::*;

#[test]
fn warning_skips_short_elections_and_repeats_every_minute() {
    let mut warning = NoControllerWarning::default();
    let mut warnings = |led: fn(u64) -> bool| -> Vec<(u64, u64)> {
        let check = |second| Some((second, warning.check(led(second), at(second))?.as_secs()));
        (0..200).filter_map(check).collect()
    };
    assert!(warnings(|second| second % 4 == 0).is_empty(), "short outages are not logged");
    assert_eq!(warnings(|second| second < 10), [(15, 5), (75, 65), (135, 125), (195, 185)]);
}

fn at(second: u64) -> Instant {
    Instant::default() + Duration::from_secs(second)
}
