//! Tests parsing of subscriptions of different versions, and of malformed bytes.

use super::*;

#[test]
fn topics_are_parsed_regardless_of_trailing_fields() {
    let bytes = |version: u8, rest: &[u8]| {
        let fixed = [0, version, 0, 0, 0, 2, 0, 1, b'a', 0, 2, b'b', b'c'];
        topics(&Bytes::from([&fixed[..], rest].concat()))
    };
    let expected = Some(vec!["a".to_owned(), "bc".to_owned()]);
    assert_eq!(bytes(0, &[0xff; 4]), expected);
    assert_eq!(bytes(3, &[0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 1]), expected);
}

#[test]
fn malformed_subscription_yields_none() {
    let null = &[0, 1, 0xff, 0xff, 0xff, 0xff];
    for bytes in [&[][..], &[0, 0], &[0, 0, 0, 0, 0, 1], &[0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0], null] {
        assert_eq!(topics(&Bytes::from_static(bytes)), None);
    }
}
