//! Tests of compatibility with Java's `Properties` format.

use super::*;
use proptest::prelude::*;

#[test]
fn java_files_are_read() {
    let text = "#\n#Sat Aug 01 12:00:00 UTC 2026\nversion=1\n  node.id : 7\n! no\ndirectory.id\tabc\n\
                cluster.id=a\\=b\\\n   c\\u0041\nempty=\n";
    let read = decode(text);
    let expected =
        [("cluster.id", "a=bcA"), ("directory.id", "abc"), ("empty", ""), ("node.id", "7"), ("version", "1")];
    assert_eq!(read.iter().map(|(k, v)| (k.as_str(), v.as_str())).collect::<Vec<_>>(), expected);
}

#[test]
fn text_that_the_strict_parser_rejects_or_splits_is_read() {
    let long = format!("#{}\na=1", "x".repeat(model::config::properties::BYTES_MAX));
    for (text, value) in [
        ("a=\\u12zz!", "\u{fffd}!"),
        ("a=\\ud83d!", "\u{fffd}!"),
        ("a=1\nb=C:\\users", "1"),
        ("a=1\r\n#\ra=2", "1"),
        ("a=2\na=1", "1"),
        (&long, "1"),
    ] {
        assert_eq!(decode(text)["a"], value);
    }
}

proptest! {
    #[test]
    fn entries_round_trip(key in "[ -~\t\n\r]{1,12}", value in "[ -~\t\n\ré]{0,24}") {
        let text = encode(&[(&key, value.clone())]);
        let read = decode(&text);
        prop_assert_eq!(read.get(&key), Some(&value));
    }

    #[test]
    fn decode_never_panics(text in "\\PC{0,64}") {
        decode(&text);
    }
}
