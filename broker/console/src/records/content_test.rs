//! Tests of how a key or a value is shown.

use super::*;

#[test]
fn bytes_without_a_schema_are_json_text_or_hex() {
    let shown = |bytes: &[u8]| {
        let content = Content::without_schema(bytes, 100);
        (content.encoding, content.preview, content.text)
    };
    assert_eq!(shown(br#"{"a":1}"#), ("JSON", r#"{"a":1}"#.into(), "{\n  \"a\": 1\n}".into()));
    assert_eq!(shown(b"{tea"), ("Text", "{tea".into(), "{tea".into()));
    assert_eq!(shown(b""), ("Text", String::new(), String::new()));
    assert_eq!(
        shown(b"\0A\xff"),
        ("Binary", "00 41 ff".into(), format!("00000000  {:48} .A.\n", "00 41 ff"))
    );
}

#[test]
fn long_content_is_truncated_between_characters() {
    let json = format!("[{}1]", "1,".repeat(1000));
    for bytes in ["é".repeat(1000).as_bytes(), json.as_bytes(), &[0; 1000]] {
        let content = Content::without_schema(bytes, 101);
        assert!(
            content.is_truncated && content.text.ends_with('…') && content.text.len() <= 104,
            "{content:?}"
        );
        assert!(content.preview.ends_with('…'), "{content:?}");
        assert_eq!(content.bytes, bytes.len());
    }
}
