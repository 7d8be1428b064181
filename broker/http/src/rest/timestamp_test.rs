//! Tests both forms of a timestamp.

use super::*;

#[test]
fn text_with_an_offset_is_printed_in_utc() {
    let at: Millis = "2021-02-05T20:14:42.05+01:00".parse().unwrap();
    assert_eq!(at, Millis(1_612_552_482_050));
    assert_eq!(at.to_rfc3339().unwrap(), "2021-02-05T19:14:42.050Z");
    assert_eq!("1000".parse::<Millis>().unwrap().to_rfc3339().unwrap(), "1970-01-01T00:00:01Z");
    assert_eq!(Millis(i64::MAX).to_rfc3339(), None);
}

#[test]
fn time_before_the_epoch_or_without_a_zone_is_rejected() {
    for text in ["-1", "1969-12-31T23:59:59.9999Z", "2021-02-05T19:14:42", ""] {
        assert_eq!(text.parse::<Millis>(), Err(InvalidTimestamp), "{text}");
    }
}
