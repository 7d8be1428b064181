//! Tests the exact text that writers produce, and their errors.

use super::*;
use crate::fixture::{ORDER, avro, export};
use crate::{ImportOptions, Importer};

fn convert(options: &ImportOptions, json: &str, format: Format) -> String {
    let records = Importer::read_all(Format::JsonLines, options.clone(), json.as_bytes()).unwrap();
    export(format, options, Metadata::default(), &records)
}

fn value(bytes: &[u8]) -> Exported<'_> {
    Exported { value: Field { bytes: Some(bytes), schema: None }, ..Exported::default() }
}

#[test]
fn csv_marks_text_that_a_spreadsheet_would_convert() {
    let cell = |json: &str| convert(&ImportOptions::default(), &format!("{{\"a\":{json}}}"), Format::Csv);
    let marked = [
        "=1+1", "+49", "-x", "@SUM(A1)", " =1", "007", "12", "1e5", "50%", "1/2", "SEPT2", "TRUE", "#N/A",
        "'=1", "",
    ];
    for text in marked {
        assert_eq!(cell(&format!("\"{text}\"")), format!("a\n'{text}\n"));
    }
    for text in ["plain", "'tis", "2024-01-31", "2024-01-31T10:00:00Z", "12 Main Street", "a=b"] {
        assert_eq!(cell(&format!("\"{text}\"")), format!("a\n{text}\n"));
    }
    assert_eq!(cell("-1.5"), "a\n-1.5\n");
    assert_eq!(cell("\"x;=1\""), "a\n\"x;=1\"\n");
    assert_eq!(convert(&ImportOptions::default(), "{\"=A1\":true}", Format::Csv), "'=A1\ntrue\n");
}

#[test]
fn values_are_decoded_by_their_schema() {
    let json = r#"{"id":1,"item":"12","unit_price":2.5,"paid":true,"note":null}"#;
    assert_eq!(convert(&avro(ORDER), json, Format::Csv), "id,item,unit_price,paid,note\n1,'12,2.5,true,\n");
    assert_eq!(convert(&avro(ORDER), json, Format::Json), format!("[\n{json}\n]\n"));
    assert_eq!(convert(&avro(ORDER), "", Format::Csv), "id,item,unit_price,paid,note\n");
    assert_eq!(convert(&avro(ORDER), "", Format::Json), "[]\n");
}

#[test]
fn a_payload_that_does_not_decode_is_an_error_and_writes_nothing() {
    let schema = avro(ORDER).value_schema.unwrap().schema;
    let record = Exported {
        value: Field { bytes: Some(b"\0\0\0\0\x07\x02"), schema: Some(&schema) },
        ..Exported::default()
    };
    for format in [Format::Csv, Format::Json, Format::JsonLines] {
        let mut out = Vec::new();
        let written = Writer::new(format, WriteOptions::default()).write(&record, &mut out);
        assert!(matches!(written, Err(WriteError::Schema { part: "value", .. })) && out.is_empty());
    }
}

#[test]
fn a_field_that_the_header_lacks_is_an_error_unless_columns_were_selected() {
    let (mut writer, mut out) = (Writer::new(Format::Csv, WriteOptions::default()), Vec::new());
    writer.write(&value(br#"{"a":1}"#), &mut out).unwrap();
    assert_eq!(
        writer.write(&value(br#"{"a":2,"b":3}"#), &mut out),
        Err(WriteError::MissingColumn("b".to_owned()))
    );
    assert_eq!(out, b"a\n1\n");
    let options = WriteOptions {
        columns: Some(vec!["c".to_owned(), "b".to_owned()]),
        bom: true,
        ..WriteOptions::default()
    };
    let mut out = Vec::new();
    Writer::new(Format::Csv, options).write(&value(br#"{"a":2,"b":3}"#), &mut out).unwrap();
    assert_eq!(out, "\u{feff}c,b\n,3\n".as_bytes());
}

#[test]
fn json_has_metadata_and_no_raw_control_characters() {
    let options = WriteOptions { metadata: Metadata::ALL, ..WriteOptions::default() };
    let record = Exported {
        key: Field { bytes: Some(b"\xff"), schema: None },
        headers: &[("h", Some(b"1"))],
        ..value("\u{1b}[2J\u{9b}\u{202e}".as_bytes())
    };
    let mut out = Vec::new();
    Writer::new(Format::JsonLines, options).write(&record, &mut out).unwrap();
    let expected = concat!(
        r#"{"partition":0,"offset":0,"timestamp":0,"key":{"base64":"/w=="},"headers":[{"key":"h","value":"1"}],"#,
        r#""encoding":"text","value":"\u001b[2J\u009b\u202e"}"#,
        "\n"
    );
    assert_eq!(String::from_utf8(out).unwrap(), expected);
}

#[test]
fn plain_csv_has_each_text_unchanged() {
    let (options, mut out) = (WriteOptions { is_plain: true, ..WriteOptions::default() }, Vec::new());
    let record = value(br#"{"=a":"+49301","b":"01067","c":"","d":"'5'","e":null}"#);
    Writer::new(Format::Csv, options).write(&record, &mut out).unwrap();
    assert_eq!(
        String::from_utf8(out).unwrap().lines().collect::<Vec<_>>(),
        ["=a,b,c,d,e", r#"+49301,01067,"",'5',"#]
    );
}
