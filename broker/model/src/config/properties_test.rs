//! Tests that properties files parse as they do in Java.

use super::*;
use proptest::prelude::*;

fn check(text: &str, pairs: &[(&str, &str)]) {
    let expected: Vec<_> = pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    assert_eq!(parse(text), Ok(expected), "{text:?}");
}

#[test]
fn examples_from_java_documentation_parse() {
    check("Truth = Beauty\n", &[("Truth", "Beauty")]);
    check(" Truth:Beauty", &[("Truth", "Beauty")]);
    check("Truth                    :Beauty", &[("Truth", "Beauty")]);
    check(
        "fruits                           apple, banana, pear, \\\n\
         \t\t\t\tcantaloupe, watermelon, \\\r\n\
         \t\t\t\tkiwi, mango",
        &[("fruits", "apple, banana, pear, cantaloupe, watermelon, kiwi, mango")],
    );
    check("cheeses", &[("cheeses", "")]);
    check("\\:\\=", &[(":=", "")]);
}

#[test]
fn comments_and_blank_lines_are_skipped_with_any_line_ending() {
    check("# a\n  ! b\r\r\n\n \t\u{c}\na=1\rb=2\r\nc=3", &[("a", "1"), ("b", "2"), ("c", "3")]);
    check("a=1 # not a comment", &[("a", "1 # not a comment")]);
    check("# no continuation \\\na=1", &[("a", "1")]);
    check("\u{feff}a=1", &[("a", "1")]);
}

#[test]
fn escapes_are_decoded() {
    check(r"a=\t\n\r\f\\\q\u00e9", &[("a", "\t\n\r\u{c}\\qé")]);
    check(r"a\ b\==c", &[("a b=", "c")]);
    check(r"smile=\uD83D\uDE00", &[("smile", "😀")]);
    check("dir=C:\\\\data", &[("dir", "C:\\data")]);
    check("ends=in\\", &[("ends", "in")]);
    check("even\\\\\n=1", &[("even\\", ""), ("", "1")]);
}

#[test]
fn malformed_escape_is_rejected_with_its_line_number() {
    for text in ["a=\\u12", "a=\\u12g4", "a=\\uD83D", "a=\\uD83D\\u0041", "a=\\uDE00"] {
        assert_eq!(parse(&format!("x=1\n\n{text}")), Err(PropertiesError::Unicode { line: 3 }), "{text}");
    }
}

#[test]
fn oversized_file_is_rejected() {
    assert_eq!(parse(&"#".repeat(BYTES_MAX + 1)), Err(PropertiesError::TooLong));
    assert_eq!(parse(&"#".repeat(BYTES_MAX)), Ok(Vec::new()));
}

#[test]
fn text_that_the_strict_parser_rejects_or_splits_is_read_leniently() {
    let long = format!("#{}\na=1", "x".repeat(BYTES_MAX));
    for (text, value) in [
        ("a=\\u12zz!", "\u{fffd}!"),
        ("a=\\ud83d!", "\u{fffd}!"),
        ("a=1\nb=C:\\users", "1"),
        ("a=1\r\n#\ra=2", "1"),
        ("a=2\na=1", "1"),
        (&long, "1"),
    ] {
        assert_eq!(parse_lenient(text).into_iter().rfind(|(key, _)| key == "a").unwrap().1, value);
    }
}

proptest! {
    #[test]
    fn an_escaped_value_is_read_back(value in "[ -~\t\n\ré]{0,24}") {
        prop_assert_eq!(parse_lenient(&format!("a={}", escape(&value))), [("a".to_owned(), value)]);
    }

    #[test]
    fn lenient_parsing_never_panics(text in "\\PC{0,64}") {
        parse_lenient(&text);
    }

    #[test]
    fn escaped_pairs_round_trip(key in "[ -~é😀\t\n\\\\]{1,20}", value in "[ -~é😀\t\n\\\\]{0,20}") {
        // Letters are not escaped, because a backslash changes the meaning of some.
        let escape = |c| match c {
            '\n' => "\\n".to_owned(),
            '\t' => "\\t".to_owned(),
            c if char::is_alphanumeric(c) => c.to_string(),
            c => format!("\\{c}"),
        };
        let escaped = |text: &str| text.chars().map(escape).collect::<String>();
        let text = format!("{}={}\n", escaped(&key), escaped(&value));
        prop_assert_eq!(parse(&text), Ok(vec![(key, value)]));
    }

    #[test]
    fn arbitrary_input_never_panics(text in "[\\\\u0-9a-f=: #!\n\r\té]{0,80}") {
        let _ = parse(&text);
    }
}
