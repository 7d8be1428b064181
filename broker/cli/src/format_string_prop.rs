//! Properties of format strings: any input is handled, and `produce` reads what `consume` prints.

use super::*;
use bytes::Bytes;
use client::consumer::Consumed;
use client::producer::Record;
use proptest::collection::vec;
use proptest::prelude::*;

fn bytes() -> impl Strategy<Value = Option<Bytes>> {
    proptest::option::of(vec(any::<u8>(), 0..20).prop_map(Bytes::from))
}

fn record() -> impl Strategy<Value = Consumed> {
    let header =
        ("[a-z]{0,4}".prop_map(Bytes::from), proptest::option::of("[a-z=]{0,4}".prop_map(Bytes::from)));
    (0..i32::MAX, 0..i64::MAX, 0..1_i64 << 48, bytes(), bytes(), vec(header, 0..4)).prop_map(
        |(partition, offset, timestamp_ms, key, value, headers)| {
            let topic = "tide".to_owned();
            Consumed { topic, partition, offset, timestamp_ms, leader_epoch: 0, key, value, headers }
        },
    )
}

fn printed(format: &FormatString, record: &Consumed) -> Vec<u8> {
    let mut out = Vec::new();
    format.write(record, &Decoded::default(), Style { null_marker: Some("~"), escapes: false }, &mut out);
    out
}

proptest! {
    #[test]
    fn no_format_string_or_line_causes_a_panic(
        text in r"(%[tpoTkKsSRh%é]|%|\{hex\}|[{}\\nx7 é,]){0,10}",
        line in "[0-9a-f ,=é{}]{0,12}",
        record in record(),
    ) {
        if let Ok(format) = FormatString::parse(&text) {
            let is_literal = |part: &Part| matches!(part, Part::Literal(_));
            prop_assert!(!format.0.windows(2).any(|pair| pair.iter().all(is_literal)));
            printed(&format, &record);
        }
        if let Ok(pattern) = LinePattern::parse(&text) {
            let _ = pattern.read(&line.into(), None, &mut Record::default());
        }
    }

    #[test]
    fn escaped_text_prints_as_itself(text in r"[%\\{}a-z\PC]{0,20}", record in record()) {
        let format = FormatString::parse(&text.replace('\\', r"\\").replace('%', "%%")).unwrap();
        prop_assert_eq!(printed(&format, &record), text.as_bytes());
    }

    #[test]
    fn printed_record_is_read_back(
        record in record(),
        fields in Just(vec!["%t", "%p", "%o", "%T{iso}", "%h", "%k{hex}", "%s{base64}"]).prop_shuffle(),
        separator in prop::sample::select(vec![" ", r"\t", "|;", "%%", "é"]),
    ) {
        let text = fields.join(separator);
        let line = printed(&FormatString::parse(&text).unwrap(), &record);
        let mut read = Record::default();
        LinePattern::parse(&text).unwrap().read(&line.into(), Some("~"), &mut read).unwrap();
        let headers: Vec<_> = read.headers.into_iter().map(|(name, value)| (Bytes::from(name), value)).collect();
        prop_assert_eq!(
            (read.partition, read.timestamp_ms, read.key, read.value, headers),
            (Some(record.partition), Some(record.timestamp_ms), record.key, record.value, record.headers)
        );
    }
}
