//! Tests of how a body is measured and decoded.

use super::{as_utf8, count_values};

#[test]
fn values_inside_strings_are_not_counted() {
    assert_eq!(count_values(br#"{"a": "[{,\",", "b\\": [1, 2]}"#), 4);
}

#[test]
fn byte_order_mark_selects_the_encoding() {
    for body in [&b"{}"[..], b"\xef\xbb\xbf{}", b"\xff\xfe{\0}\0", b"\xfe\xff\0{\0}"] {
        assert_eq!(*as_utf8(body).unwrap(), *b"{}");
    }
    assert!(as_utf8(b"\xfe\xff\xd8\0").is_err());
}
