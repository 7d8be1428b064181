//! Numbers and durations, with the results that Apache Kafka 4.3.0 gives for them.

use super::*;
use proptest::prelude::*;

#[test]
fn integers_accept_a_sign_and_digits_of_any_script() {
    for (text, number) in [("+05", 5), ("-0", 0), ("١٢", 12), ("-１２", -12)] {
        assert_eq!(integer::<i64>(text), Some(number), "{text}");
    }
    for text in ["", "+", "1e3", "1.0", "1_000", "1\u{a0}", "0x10", "½"] {
        assert_eq!(integer::<i64>(text), None, "{text}");
    }
}

#[test]
fn doubles_parse_and_print_as_in_java() {
    for (text, printed) in [
        ("1", "1.0"),
        (".5", "0.5"),
        ("+.25", "0.25"),
        ("5.e-1", "0.5"),
        ("0.5f", "0.5"),
        ("0.5D", "0.5"),
        ("0x1p-1", "0.5"),
        ("-0", "-0.0"),
        ("0.001", "0.001"),
        ("1e-4", "1.0E-4"),
        ("1e10", "1.0E10"),
        ("1.7976931348623157E308", "1.7976931348623157E308"),
        ("Infinity", "Infinity"),
    ] {
        assert_eq!(double(text).map(double_text).as_deref(), Some(printed), "{text}");
    }
    for text in ["", ".", "f", "0,5", "inf", "NaN", "--1", "0x1", "0xp1", "50%"] {
        assert_eq!(double(text), None, "{text}");
    }
}

#[test]
fn durations_allow_signs_but_not_a_negative_total() {
    for text in ["pt1h", "+PT1H", "PT1H-5M", "PT1,5S", "PT1.S", "-PT0S", "P1DT2H3M4.5S"] {
        assert!(is_non_negative_duration(text), "{text}");
    }
    for text in ["P", "PT", "P1H", "P1DT", "PT-1S", "-PT1H", "PT-0.5S", "PT1M1H", "PT1.5M"] {
        assert!(!is_non_negative_duration(text), "{text}");
    }
}

proptest! {
    #[test]
    fn double_round_trips_through_text(bits in any::<u64>()) {
        let number = f64::from_bits(bits);
        prop_assume!(!number.is_nan());
        prop_assert_eq!(double(&double_text(number)).map(f64::to_bits), Some(bits));
    }
}
