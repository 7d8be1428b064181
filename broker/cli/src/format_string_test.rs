//! Tests each placeholder, and the messages for invalid format strings and lines.

use super::*;
use bytes::Bytes;
use client::consumer::Consumed;
use client::producer::Record;

fn printed(format: &str, style: Style<'_>) -> String {
    let record = Consumed {
        topic: "tide".to_owned(),
        partition: 2,
        offset: 7,
        timestamp_ms: 1_738_324_800_250,
        leader_epoch: 0,
        key: None,
        value: Some("hi\x1b".into()),
        headers: vec![("a".into(), Some("1".into())), ("b".into(), None), ("a".into(), Some("2".into()))],
    };
    let mut out = Vec::new();
    FormatString::parse(format).unwrap().write(&record, &Decoded::default(), style, &mut out);
    String::from_utf8(out).unwrap()
}

fn read(format: &str, line: &'static str) -> Result<Record, String> {
    let mut record = Record::default();
    LinePattern::parse(format)?.read(&Bytes::from(line), Some("NULL"), &mut record)?;
    Ok(record)
}

#[test]
fn placeholders_print_their_fields() {
    for (format, expected) in [
        (r"%t[%p]@%o\t%T\n", "tide[2]@7\t1738324800250\n"),
        ("%T{iso} %d", "2025-01-31T12:00:00.250Z 1738324800250"),
        ("%k|%K|%S|%V|%R", "|-1|3|3|\0\0\0\x03"),
        ("%s %v{hex} %s{base64}", "hi\x1b 68691b aGkb"),
        ("%h %h{a} %h{c}.", "a=1,b=NULL,a=2 2 ."),
        (r"100%% %%s {%o{}} \x25s", "100% %s {7{}} %s"),
    ] {
        assert_eq!(printed(format, Style::default()), expected);
    }
}

#[test]
fn terminal_gets_escaped_fields_and_unchanged_literals() {
    let text = printed(r"\x1b[1m%k %s", Style { null_marker: Some("-"), escapes: true });
    assert!(text.starts_with("\x1b[1m- hi") && text.matches('\x1b').count() == 1, "{text:?}");
}

#[test]
fn last_field_may_contain_the_separator() {
    let record = read(r"%p %T %h %k [%s]\n", "3 2025-01-31 a=1,b=NULL NULL [x [y] z]").unwrap();
    let headers = vec![("a".to_owned(), Some("1".into())), ("b".to_owned(), None)];
    let (partition, timestamp_ms, value) = (Some(3), Some(1_738_281_600_000), Some("x [y] z".into()));
    assert_eq!(record, Record { partition, timestamp_ms, headers, value, ..Record::default() });
}

#[test]
fn errors_name_the_cause() {
    for (format, line, expected) in [
        ("%s%", "", "ends with %"),
        ("%x", "", "%x is not a placeholder"),
        ("%s{hex", "", "not closed"),
        ("%s{rot13}", "", "{hex}, {base64}"),
        ("%k%s", "", "separator"),
        ("%T", "", "needs a key"),
        (r"%k\n%s", "", "one line"),
        ("%S %s", "", "only to consume"),
        (r"%k\t%s", "a b", r#"lacks "\t""#),
        ("%p %s", "-1 a", "partition"),
        ("%T %s", "01/02/2025 a", "timestamp"),
        ("%s{hex}", "abc", "not hexadecimal"),
        ("%h %s", "a b", "NAME=VALUE"),
    ] {
        let why = read(format, line).expect_err(format);
        assert!(why.contains(expected), "{format}: {why}");
    }
}
