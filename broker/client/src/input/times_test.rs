//! Tests the forms of times and durations.

use super::*;
use proptest::prelude::*;

const NOW: i64 = 1_738_324_800_000;

#[test]
fn absolute_and_relative_times_are_parsed() {
    for (text, expected) in [
        ("1738324800000", NOW),
        ("2025-01-31T12:00:00Z", NOW),
        ("2025-01-31 13:00:00.250+01:00", NOW + 250),
        ("2025-01-31", NOW - 12 * 3_600_000),
        ("now", NOW),
        ("-1h30m", NOW - 5_400_000),
        ("2d ago", NOW - 2 * 86_400_000),
        ("+1s500ms", NOW + 1_500),
        ("-9999w", 0),
    ] {
        assert_eq!(parse_at(text, NOW), Ok(expected), "{text}");
    }
}

#[test]
fn ambiguous_and_invalid_times_are_rejected() {
    for text in ["", "-5", "5m", "-1.5h", "01/02/2025", "2025-02-30", "1969-12-31", "+99999999999999999w"] {
        assert!(parse_at(text, NOW).is_err(), "{text}");
    }
    for text in ["2025-01-31T12:00:00", "2025-01-31T12:00"] {
        assert!(parse_at(text, NOW).unwrap_err().contains("write 2025-01-31T12:00:00Z"), "{text}");
    }
}

proptest! {
    #[test]
    fn formatted_time_parses_to_itself(ms in prop_oneof![0..300_000_000_000_000_i64, 0..i64::MAX]) {
        prop_assert_eq!(parse_at(&format(ms), NOW), Ok(ms));
    }
}
