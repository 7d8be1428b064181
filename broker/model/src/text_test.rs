//! Escaped text is one printable line, and ordinary text is unchanged.

use super::*;
use proptest::prelude::*;

#[test]
fn control_and_direction_characters_are_escaped() {
    assert_eq!(escape("a\nb\r\t\0"), r"a\nb\r\t\u{0}");
    assert_eq!(escape("\x1b[2J\x7f\u{9b}\u{202e}\u{2028}"), r"\u{1b}[2J\u{7f}\u{9b}\u{202e}\u{2028}");
}

#[test]
fn printable_text_of_any_script_is_unchanged() {
    for text in ["orders", "größe 注文 👩‍💻", r#"C:\logs "quoted""#] {
        assert_eq!(escape(text), text);
    }
}

proptest! {
    #[test]
    fn escaped_text_needs_no_further_escaping(chars in prop::collection::vec(any::<char>(), 0..20)) {
        let text: String = chars.into_iter().collect();
        prop_assert!(!escape(&text).contains(needs_escape));
    }
}
