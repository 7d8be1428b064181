//! Tests the encodings, the formats and the errors of schema files.

use super::*;

#[test]
fn the_content_gives_the_format_only_if_it_fits_one() {
    let format = |text: &str| parse(text.as_bytes(), None).map(|(format, _)| format);
    assert_eq!(format(r#"{"type":"record","name":"R","fields":[]}"#), Ok(Format::Avro));
    assert_eq!(format(r#"["null","int"]"#), Ok(Format::Avro));
    assert_eq!(format(r#"{"properties":{}}"#), Ok(Format::Json));
    assert_eq!(format("// Orders\nsyntax = \"proto3\";"), Ok(Format::Protobuf));
    assert!(format(r#"{"type":"string"}"#).unwrap_err().contains("--type"));
}

#[test]
fn encodings_and_line_ends_give_the_same_text() {
    let text = "{\"type\": \"long\",\n\"doc\": \"é\"}\n";
    let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for file in [
        format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        utf16,
    ] {
        assert_eq!(parse(&file, None), Ok((Format::Avro, text.to_owned())));
    }
}

#[test]
fn errors_name_the_line_and_the_column() {
    for (file, start) in [
        (&b"{\r\"doc\": \"caf\xe9\"}"[..], "line 2, column 12: the text is not valid UTF-8"),
        (
            b"{\"type\": \"int\",\n\"type\": \"long\"}",
            "line 2, column 1: the object has the key \"type\" twice",
        ),
        (b"{\"type\": \"int\",\n}", "line 2, column 1: invalid JSON"),
        (b" \n", "the file is empty"),
    ] {
        let message = parse(file, Some(Format::Avro)).unwrap_err();
        assert!(message.starts_with(start), "{message}");
    }
}
