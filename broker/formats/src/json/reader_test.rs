//! Tests the shapes of JSON input, and the positions of its errors.

use crate::Format::{Json, JsonLines};
use crate::fixture::{ORDER, assert_rejected, avro, avro_field, registered, utf16, values};
use crate::{ImportOptions, Importer};

#[test]
fn arrays_sequences_and_lines_give_the_same_compact_records() {
    let expected = [r#"{"b":"é😀","a":[1.10,{}]}"#, r#"{"n":123456789012345678901234567890}"#];
    let lines = "{\"b\": \"\\u00e9\\ud83d\\ude00\", \"a\": [1.10, {}]}\r\n \r\n{\"n\":123456789012345678901234567890}";
    let array = format!("\u{feff} [\n{}\n]\n", lines.replacen("\r\n", ",", 1));
    let options = ImportOptions::default();
    assert_eq!(values(JsonLines, &options, lines), expected);
    assert_eq!(values(JsonLines, &options, utf16(lines, u16::to_be_bytes)), expected);
    assert_eq!(values(Json, &options, lines.replace(", ", ",\r  ")), expected);
    assert_eq!(values(Json, &options, array), expected);
    assert_eq!(values(Json, &options, "[1,\"]\",null]"), ["1", "\"]\"", "null"]);
    assert_eq!(values(JsonLines, &options, "[1, 2]\n"), ["[1,2]"]);
    assert!(values(Json, &options, "[ ]").is_empty());
}

#[test]
fn invalid_json_is_rejected_with_line_column_and_cause() {
    let options = ImportOptions { record_bytes_max: Some(300), ..ImportOptions::default() };
    for (file, start) in [
        ("[{},\n {\"é\": x}]", "line 2, column 8: invalid JSON: expected value"),
        ("[{},]", "line 1, column 5: invalid JSON: trailing comma"),
        ("{\"a\":1,}", "line 1, column 8: invalid JSON: trailing comma"),
        ("// Orders\n{}", "line 1, column 1: invalid JSON: comments are not allowed"),
        ("{\"a\":NaN}", "line 1, column 6: invalid JSON: NaN and Infinity"),
        ("[{} {}]", "line 1, column 5: invalid JSON: expected `,` or `]`"),
        ("[{}", "line 1, column 4: invalid JSON: the text ends inside the array"),
        ("[1]\n[2]", "line 2, column 1: invalid JSON: text follows the array"),
        ("{\"a\":\"x\n{}", "line 1, column 8: invalid JSON: the text ends inside a string"),
        ("{\"a\":1,\r\"\\u0061\":2}", "line 2, column 1: the object has the key \"a\" twice"),
        ("{\"a\":\"b\tc\"}", "line 1, column 8: invalid JSON: control character"),
        ("{\"a\":007}", "line 1, column 7: invalid JSON: invalid number"),
        ("\"\\ud800\"", "line 1, column 1: invalid JSON: the string has half of a surrogate pair"),
        ("{\0\"\0", "line 1, column 2: found a NUL"),
        (
            &format!("{{\"a\":1\n{}", "{}\n".repeat(200)),
            "line 2, column 1: invalid JSON: expected `,` or `}`",
        ),
        (&format!("\"{}\"", "x".repeat(300)), "line 1, column 1: the record is longer than 300 bytes"),
        (&("[".repeat(120) + &"]".repeat(120)), "line 1, column 102: the value has more than 100 levels"),
    ] {
        assert_rejected(Json, &options, file, start);
    }
    assert_rejected(Json, &options, b"{}\n{\"a\":\"\xe9\"}", "line 2, column 7: the text is not valid UTF-8");
    assert_rejected(JsonLines, &options, "{} {}\n", "line 1, column 4: invalid JSON: trailing characters");
}

#[test]
fn a_value_that_does_not_fit_is_reported_at_its_field() {
    let file = "[{\"id\": 1, \"item\": \"x\", \"paid\": true,\n  \"unit_price\": []}]";
    assert_rejected(
        Json,
        &avro(ORDER),
        file,
        "line 2, column 17 (\"unit_price\"): the value does not fit schema 7",
    );
    let doubles = avro_field(r#"{"type":"array","items":"double"}"#);
    assert_rejected(
        Json,
        &doubles,
        r#"{"a":[123456789012345678901]}"#,
        "line 1, column 6 (\"a\"): the integer",
    );
}

#[test]
fn json_schema_payloads_keep_their_order_and_digits() {
    let schema =
        registered(schema::Format::Json, r#"{"type":"object","properties":{"a":{"type":"number"}}}"#);
    let options = ImportOptions { value_schema: Some(schema), ..ImportOptions::default() };
    let records = Importer::read_all(Json, options.clone(), br#"{"b": 1, "a": 1.10}"#).unwrap();
    assert_eq!(records[0].value.as_deref(), Some(&b"\0\0\0\0\x07{\"b\":1,\"a\":1.10}"[..]));
    assert_rejected(
        Json,
        &options,
        r#"{"a":"x"}"#,
        "line 1, column 6 (\"a\"): the value does not fit schema 7",
    );
}

#[test]
fn an_envelope_has_only_known_members_and_cannot_bypass_the_schema() {
    let options = ImportOptions { envelope: true, ..avro("\"string\"") };
    assert_rejected(
        Json,
        &options,
        r#"{"kye":"k","value":"x"}"#,
        "line 1, column 1: expected an object with \"value\"",
    );
    assert_rejected(
        Json,
        &options,
        r#"{"encoding":"text","value":"x"}"#,
        "line 1, column 28: the value does not fit",
    );
    let file =
        br#"{"headers":[{"key":"__value_schema_id","value":"old"},{"key":"a","value":null}],"value":"x"}"#;
    assert_eq!(Importer::read_all(Json, options, file).unwrap()[0].headers, [("a".to_owned(), None)]);
}

#[test]
fn an_envelope_does_not_count_as_a_level_of_its_value() {
    let (options, value) =
        (ImportOptions { envelope: true, ..ImportOptions::default() }, "[".repeat(100) + &"]".repeat(100));
    assert_eq!(values(JsonLines, &options, format!("{{\"value\":{value}}}")), [value]);
}
