//! Tests that tables and JSON keep control characters off the terminal, and the format of durations.

use super::*;

const HOSTILE: &str = "a\u{1b}[2J\n\u{9b}\u{202e}é";

#[test]
fn json_has_no_control_characters_and_keeps_its_value() {
    let value = json!({HOSTILE: [HOSTILE]});
    let document = json_document(&value);
    assert!(!document.contains(|c| c != '\n' && needs_escape(c)), "{document:?}");
    assert_eq!(serde_json::from_str::<Value>(&document).unwrap(), value);
}

#[test]
fn table_aligns_escaped_cells_and_marks_empty_ones() {
    let mut table = Table::new(["NAME", "LAG"]);
    table.row([&"a\nbcd", &7]);
    table.row([&"", &optional(None::<i32>)]);
    assert_eq!(table.render(), "NAME    LAG\na\\nbcd  7\n-       -\n");
}

#[test]
fn durations_have_at_most_two_units() {
    let formatted = [0, 1_300, 59_999, 200_000, 3_660_000, 90_000_000].map(format_duration);
    assert_eq!(formatted, ["0s", "1.3s", "59s", "3m20s", "1h01m", "1d01h"]);
}
