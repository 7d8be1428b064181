//! Tests of the comparison of two schemas.

use super::*;

fn numbered(lines: std::ops::Range<usize>) -> String {
    lines.map(|number| format!("{number}\n")).collect()
}

#[test]
fn changed_line_is_removed_and_added_between_its_context() {
    assert_eq!(
        lines("a\nb\nc", "a\nB\nc"),
        [Line::Same("a"), Line::Removed("b"), Line::Added("B"), Line::Same("c")]
    );
    assert_eq!(lines("a\nb", "a\nb"), []);
}

#[test]
fn small_change_in_a_large_schema_shows_only_its_context() {
    let old = numbered(0..20_000);
    let new = old.replace("\n9000\n", "\n9000\nnew\n");
    let lines = lines(&old, &new);
    assert_eq!(lines.len(), 2 * CONTEXT_LINES + 3);
    assert_eq!(
        [lines[0], lines[CONTEXT_LINES + 1], lines[lines.len() - 1]],
        [Line::Gap, Line::Added("new"), Line::Gap]
    );
}

#[test]
fn large_change_is_shown_as_a_whole() {
    let (old, new) = (numbered(0..50_000), numbered(1..50_001));
    let lines = lines(&old, &new);
    assert_eq!((lines.len(), lines[0], lines[50_000]), (100_000, Line::Removed("0"), Line::Added("1")));
}
