//! Tests the parser of throttle rates.

use super::*;

#[test]
fn rates_take_decimal_and_binary_units() {
    let rates = ["500", "50MB", "1.5 gb/s", "2KiB"].map(|text| parse_rate(text).unwrap());
    assert_eq!(rates, [500, 50_000_000, 1_500_000_000, 2_048]);
    for text in ["", "0", "-5", "5Mbit", "MB", "1,5MB", "inf"] {
        assert!(parse_rate(text).is_err(), "{text}");
    }
}
