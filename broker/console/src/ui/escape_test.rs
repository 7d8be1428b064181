//! Tests the escaping of values in templates.

use super::*;

fn escaped(text: &str) -> String {
    let mut out = String::new();
    Visible.write_escaped_str(&mut out, text).unwrap();
    out
}

#[test]
fn markup_is_escaped_on_both_sides_of_a_hidden_character() {
    assert_eq!(escaped("<\u{202e}\"\0'&>"), r"&#60;\u{202e}&#34;\u{0}&#39;&#38;&#62;");
}

#[test]
fn line_breaks_tabs_and_joiners_stay() {
    let text = "é\n\t👩\u{200d}💻";
    assert_eq!(escaped(text), text);
}
