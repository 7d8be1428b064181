//! Tests of the text of dates, times and decimals.

use proptest::prelude::*;
use serde_json::json;

use super::*;

const MILLIS: Logical = Logical::Timestamp { digits: 3, is_local: false };
const PRICE: Logical = Logical::Decimal { precision: 5, scale: 2 };

#[test]
fn dates_and_times_are_rfc_3339() {
    for (logical, value, text) in [
        (Logical::Date, 19782, "2024-02-29"),
        (Logical::Time { digits: 6 }, 3_723_000_004, "01:02:03.000004"),
        (MILLIS, -1, "1969-12-31T23:59:59.999Z"),
        (Logical::Timestamp { digits: 9, is_local: true }, i64::MIN, "1677-09-21T00:12:43.145224192"),
    ] {
        assert_eq!(logical.integer_to_text(value).as_deref(), Some(text));
        assert_eq!(logical.text_to_integer(text), Ok(value));
    }
    assert_eq!(MILLIS.integer_to_text(i64::MAX), None);
}

#[test]
fn a_timestamp_needs_a_zone_and_is_never_rounded() {
    for text in ["1970-01-01 01:00+01", "1969-12-31T22:30:00.000000-01:30", "1970-01-01T02:00:00+0200"] {
        assert_eq!(MILLIS.text_to_integer(text), Ok(0), "{text}");
    }
    for text in ["1970-01-01T00:00:00", "1970-01-01T00:00:00.0001Z", "2023-02-29T00:00Z", "1970-01-01T24:00Z"]
    {
        assert!(MILLIS.text_to_integer(text).is_err(), "{text}");
    }
}

#[test]
fn digits_are_accepted_only_as_a_usual_timestamp() {
    assert_eq!(MILLIS.text_to_integer("1706708700000"), Ok(1_706_708_700_000));
    for text in ["45365", "1345", "20240131", "20240131134500", "1706708700", "1706708700000000"] {
        for logical in [Logical::Date, Logical::Time { digits: 3 }, MILLIS] {
            assert!(logical.text_to_integer(text).is_err(), "{text}");
        }
    }
}

#[test]
fn a_decimal_is_scaled_and_never_rounded() {
    let bytes = |value: Value, size| PRICE.value_to_bytes(&value, size).unwrap();
    assert_eq!(bytes(json!("1.28"), None), Ok(vec![0, 128]));
    assert_eq!(bytes(json!(-0.01), Some(3)), Ok(vec![255, 255, 255]));
    assert_eq!(bytes(json!("0.0120e2"), None), Ok(vec![120]));
    assert_eq!(bytes(json!("-0.000"), None), Ok(vec![0]));
    assert_eq!(bytes(json!("1.234"), None), Err("1.234 has more than 2 decimal places".to_owned()));
    assert_eq!(bytes(json!(1000), None), Err("1000 has more than 3 digits before the point".to_owned()));
    assert!(bytes(json!("1e2000000000"), None).is_err());
    assert!(bytes(json!(0.1234567890123456), None).unwrap_err().contains("as a string"));
    assert_eq!(PRICE.bytes_to_text(&[251]).unwrap(), "-0.05");
    assert!(PRICE.bytes_to_text(&[1; 501]).is_err());
}

#[test]
fn an_invalid_logical_type_is_ignored() {
    let read = |kind, text| Logical::read(&kind, &Tree::parse(text, false).unwrap());
    let price = r#"{"logicalType":"decimal","precision":5,"scale":2}"#;
    assert_eq!((read(Kind::Fixed(3), price), read(Kind::Fixed(2), price)), (Some(PRICE), None));
    assert_eq!(read(Kind::Bytes, r#"{"logicalType":"decimal","precision":1,"scale":2}"#), None);
    assert_eq!(read(Kind::Int, r#"{"logicalType":"timestamp-millis"}"#), None);
}

proptest! {
    #[test]
    fn timestamps_round_trip(value in -62_167_219_200_000..253_402_300_800_000i64) {
        prop_assert_eq!(MILLIS.text_to_integer(&MILLIS.integer_to_text(value).unwrap()), Ok(value));
    }

    #[test]
    fn decimals_round_trip(unscaled: i128, scale in 0..39usize) {
        let logical = Logical::Decimal { precision: 39, scale };
        let text = logical.bytes_to_text(&unscaled.to_be_bytes()).unwrap();
        prop_assert_eq!(logical.value_to_bytes(&text.into(), Some(16)), Some(Ok(unscaled.to_be_bytes().to_vec())));
    }
}
