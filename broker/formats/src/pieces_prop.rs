//! No input makes an importer panic, and neither the encoding nor the size of the pieces changes the records.

use crate::fixture::{avro_field, import, read_pieces, spell, utf16};
use crate::{Cause, Format, ImportError, ImportOptions, Importer};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

fn text() -> impl Strategy<Value = String> {
    let pieces = vec![
        "\"",
        ",",
        ";",
        "\t",
        "\n",
        "\r\n",
        "\r",
        " ",
        "'",
        ".",
        "0",
        "1",
        "234",
        "e",
        "-",
        "a",
        "é",
        "😀",
        "[",
        "]",
        "{",
        "}",
        ":",
        "\\",
        "{\"a\":1}",
        "sep=",
        "kafka.key",
        "\0",
    ];
    let start = select(vec!["", "a\n", "a;\n", "a,b\n", "[", "{\"a\":"]);
    (start, vec(select(pieces), 0..12)).prop_map(|(start, pieces)| [start, &pieces.concat()].concat())
}

fn format() -> impl Strategy<Value = Format> {
    select(vec![Format::Csv, Format::Json, Format::JsonLines])
}

fn options() -> impl Strategy<Value = ImportOptions> {
    let plain = ImportOptions::default;
    select(vec![
        plain(),
        ImportOptions { record_bytes_max: Some(5), ..plain() },
        ImportOptions { envelope: true, header_line: Some(2), ..plain() },
        ImportOptions { key_field: Some("a".to_owned()), ..avro_field("\"long\"") },
        avro_field(r#"{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}"#),
    ])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases * 8))]

    #[test]
    fn pieces_and_encodings_give_the_same_records(text in text(), format in format(), options in options(), size in 1..8_usize) {
        let whole = Importer::read_all(format, options.clone(), text.as_bytes());
        for file in [text.clone().into_bytes(), utf16(&text, u16::to_le_bytes), utf16(&text, u16::to_be_bytes)] {
            prop_assert_eq!(&Importer::read_all(format, options.clone(), &file), &whole);
            let piped = options.clone();
            let stored = ImportOptions { can_restart: true, ..piped.clone() };
            let (records, importer) = import(format, &stored, &file, size);
            prop_assert_eq!(records.ok(), whole.clone().ok());
            match import(format, &piped, &file, size).0 {
                // Later rows can show that the header is a record.
                Ok(_) if matches!(&whole, Err(ImportError { cause: Cause::NumberInHeader(_) | Cause::RecordAsHeader(_) | Cause::UnprovenHeader(_), .. })) => {}
                Ok(records) => prop_assert_eq!(&Ok(records), &whole),
                // Only later rows can resolve an error. They show a title, or an option can resolve it too.
                Err(error) => prop_assert!(
                    whole.is_err()
                        || importer.notices(spell).iter().any(|notice| notice.contains("skipped"))
                        || !error.cause.options().is_empty(),
                    "{}", error
                ),
            }
        }
    }

    #[test]
    fn errors_in_any_bytes_are_inside_the_file(text in text(), at: prop::sample::Index, byte: u8, format in format(), options in options()) {
        let mut file = text.into_bytes();
        file.insert(at.index(file.len() + 1), byte);
        let lines = 1 + file.iter().filter(|byte| matches!(byte, b'\n' | b'\r')).count() as u64;
        if let (_, Some(error)) = read_pieces(format, &options, &file, 3) {
            prop_assert!((1..=lines).contains(&error.position.line) && error.position.column >= 1, "{}", error);
        }
    }

    #[test]
    fn json_lines_accept_only_what_serde_json_reads_as_the_same_value(text in text()) {
        let line = text.replace(['\r', '\n'], " ");
        for record in Importer::read_all(Format::JsonLines, ImportOptions::default(), line.as_bytes()).unwrap_or_default() {
            let parse = |bytes: &[u8]| serde_json::from_slice::<serde_json::Value>(bytes).ok();
            prop_assert_eq!(parse(&record.value.unwrap()), parse(line.as_bytes()));
        }
    }
}
