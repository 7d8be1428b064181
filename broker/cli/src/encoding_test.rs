//! Tests that a file decodes to the same text in every supported encoding, and that errors name the encoding.

use super::*;

const TEXT: &str = "# geändert\r\nlog.dirs=/données\n";

fn encoded(name: &str, text: &str) -> Vec<u8> {
    match name {
        "UTF-16LE" => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        "UTF-16BE" => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        "UTF-32LE" => text.chars().flat_map(|c| u32::from(c).to_le_bytes()).collect(),
        "UTF-32BE" => text.chars().flat_map(|c| u32::from(c).to_be_bytes()).collect(),
        "Latin-1" => text.chars().map(|c| c as u8).collect(),
        _ => text.into(),
    }
}

#[test]
fn a_byte_order_mark_selects_the_encoding_and_is_removed() {
    for name in ["UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"] {
        let file = encoded(name, &format!("\u{feff}{TEXT}"));
        assert_eq!(decode(&file).as_deref(), Ok(TEXT), "{name}");
        assert_eq!(decode(&file.repeat(2)), Ok(TEXT.repeat(2)), "{name}, concatenated");
    }
}

#[test]
fn each_line_is_utf8_or_latin1() {
    assert_eq!(decode(&[encoded("Latin-1", TEXT), encoded("UTF-8", TEXT)].concat()), Ok(TEXT.repeat(2)));
}

#[test]
fn wide_encoding_without_byte_order_mark_is_rejected_by_name() {
    for Wide { name, .. } in WIDE {
        let error = decode(&encoded(name, TEXT)).unwrap_err();
        assert!(error.starts_with(&format!("the file is {name} without")), "{error}");
    }
}

#[test]
fn truncated_and_mixed_files_are_rejected() {
    assert!(decode(b"\xff\xfea\0b").unwrap_err().ends_with("not valid UTF-16LE"));
    let mixed = [encoded("UTF-8", TEXT), encoded("UTF-16LE", "node.id=2")].concat();
    assert!(decode(&mixed).unwrap_err().starts_with("line 3 contains a NUL byte"));
}
