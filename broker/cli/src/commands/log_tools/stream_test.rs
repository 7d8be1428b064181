//! Tests of the two output formats.

use super::{Stream, bytes_json};
use serde_json::{Value, json};

fn printed(is_json: bool, values: &[&[u8]]) -> String {
    let mut stream = Stream::new(Vec::new(), is_json);
    for value in values {
        stream.item(1, "record", vec![("path", json!("t-0")), ("value", bytes_json(Some(value)))]).unwrap();
    }
    stream.finish().unwrap();
    String::from_utf8(stream.out).unwrap()
}

#[test]
fn a_value_cannot_control_the_terminal_or_forge_a_line() {
    let text = printed(false, &["\x1b[2J\n\u{9b}\u{202e}".as_bytes(), b"\xff", b"null"]);
    let lines = [r#""\u001b[2J\n\u009b\u202e""#, r#"{"base64":"/w=="}"#, r#""null""#];
    assert_eq!(text, lines.map(|value| format!("  record path=t-0 value={value}\n")).concat());
}

#[test]
fn json_is_one_document() {
    let parsed = |values: &[&[u8]]| serde_json::from_str::<Value>(&printed(true, values)).unwrap();
    assert_eq!(parsed(&[]), json!([]));
    let record = |value: &str| json!({"type": "record", "path": "t-0", "value": value});
    assert_eq!(parsed(&[b"a", "\u{9b}".as_bytes()]), json!([record("a"), record("\u{9b}")]));
}
