//! Tests CSV as people save it, and the errors for ambiguous or malformed files.

use crate::Format::Csv;
use crate::fixture::{ORDER, assert_rejected, avro, avro_field, read_pieces, registered, utf16, values};
use crate::{Cause, Decimal, ImportOptions, Importer};

const CLEAN: &str =
    "id,item,unit_price,paid,note\n1,Café,2.5,true,\"two\nlines\"\n2,\"a \"\"b\"\"\",1200.75,false,\n";

fn plain() -> ImportOptions {
    ImportOptions::default()
}

#[test]
fn rows_become_json_objects_or_values_of_the_schema() {
    let first = r#"{"id":1,"item":"Café","unit_price":2.5,"paid":true,"note":"two\nlines"}"#;
    let second = r#"{"id":2,"item":"a \"b\"","unit_price":1200.75,"paid":false"#;
    assert_eq!(values(Csv, &plain(), CLEAN), [first, &format!("{second}}}")]);
    assert_eq!(values(Csv, &avro(ORDER), CLEAN), [first, &format!("{second},\"note\":null}}")]);
}

#[test]
fn files_as_people_save_them_give_the_records_of_the_clean_file() {
    let german = CLEAN.replace(',', ";").replace("2.5", "2,5").replace("1200.75", "1.200,75");
    let texts = [
        format!("\u{feff}{CLEAN}"),
        CLEAN.replace('\n', "\r\n"),
        CLEAN.replace('\n', "\r"),
        CLEAN.trim_end().to_owned(),
        CLEAN.replace(',', ";"),
        CLEAN.replace(',', "\t"),
        CLEAN.replace(',', "|"),
        CLEAN.replace(',', " , "),
        format!("sep=;\r\n{german}"),
        format!("sep=:\n{}", CLEAN.replace(',', ":")),
        format!("\n,,,\n{}\n   \n,,,,\n", CLEAN.replace("\n2", "\n\n2")),
        CLEAN.replace("note\n", "note,\n").replace("lines\"", "lines\",,"),
        CLEAN.replace("id,item", "\" id \",\"item\"").replace("true", "\"TRUE\"").replace("false", "False"),
        german,
    ];
    let files = texts
        .map(String::into_bytes)
        .into_iter()
        .chain([utf16(CLEAN, u16::to_le_bytes), utf16(CLEAN, u16::to_be_bytes)]);
    for file in files {
        for options in [plain(), avro(ORDER)] {
            assert_eq!(values(Csv, &options, &file), values(Csv, &options, CLEAN), "{}", file.escape_ascii());
        }
    }
}

#[test]
fn columns_match_fields_in_any_order_and_spelling() {
    let file = "Paid,Unit Price,ITEM,id\nyes,1e1,007,1.2e3\n";
    let expected = "id,item,unit_price,paid\n1200,007,10,true\n";
    assert_eq!(values(Csv, &avro(ORDER), file), values(Csv, &avro(ORDER), expected));
}

#[test]
fn malformed_files_are_rejected_with_line_column_and_cause() {
    for (file, start) in [
        (&b"a,b\n\xc3\xa9,caf\xe9\n"[..], "line 2, column 2 (\"b\"): the text is not valid UTF-8"),
        (b"\xff\xfea\0\n\0\0\xd8", "line 2, column 1 (\"a\"): the text is not valid UTF-16"),
        (b"a\0,\0b\0", "line 1, column 1: found a NUL"),
        (b"PK\x03\x04", "line 1, column 1: the file is a workbook"),
        (b"{\"a\":1,\"b\":2}\n", "line 1, column 1: the file is JSON"),
        (b"a,b\n\"x\ny\",\"open\n3,4\n", "line 3, column 2 (\"b\"): the quote that opens"),
        (b"a,b\n1,\"5\" nail\"\n", "line 2, column 2 (\"b\"): text follows the closing quote"),
        (b"kafka.key,b, kafka.key\n", "line 1, column 3 (\"kafka.key\"): column 1 has the same name"),
        (b"a;b,c\n", "line 1, column 2: the delimiter is ambiguous"),
        (b"a,b\r\n\r\n1,2,3\r\n", "line 3, column 3: the cell has a value, but the header on line 1"),
        (b"a,b,c\n1,2\n", "line 2, column 3 (\"c\"): the row ends after 2 of the 3 columns"),
        (b"name\nDoe, J\nRoe, R\n", "line 2, column 2: the cell has a value"),
        (b"Title\na;b\n", "line 2, column 1 (\"Title\"): the row contains ';'"),
        (b"1,Ada\n2,Bob\n", "line 1, column 1: the first row must name the columns"),
        (b"a,b\n1,2\n\xef\xbb\xbfa,b\n", "line 3, column 1 (\"a\"): the row repeats the header"),
    ] {
        assert_rejected(Csv, &plain(), file, start);
    }
}

#[test]
fn values_that_do_not_fit_are_rejected() {
    for (field_type, cell, cause) in [
        ("\"long\"", "n/a", "\"n/a\" is not an integer"),
        ("\"long\"", "1.5", "\"1.5\" is not an integer"),
        ("\"long\"", "1.23457E+15", "\"1.23457E+15\" may have lost digits"),
        ("\"long\"", "9223372036854775808", "the value does not fit schema 7"),
        ("\"int\"", "2147483648", "the value does not fit schema 7"),
        ("\"double\"", "9007199254740993", "the integer 9007199254740993 would lose digits"),
        (
            r#"["null",{"type":"int","logicalType":"date"}]"#,
            "45365",
            "\"45365\" is ambiguous: it may count from 1900",
        ),
        ("\"boolean\"", "maybe", "\"maybe\" is not true or false"),
        (r#"{"type":"array","items":"int"}"#, "[1", "invalid JSON"),
    ] {
        assert_rejected(
            Csv,
            &avro_field(field_type),
            format!("a\n{cell}\n"),
            &format!("line 2, column 1 (\"a\"): {cause}"),
        );
    }
    let order = avro(ORDER);
    assert_rejected(
        Csv,
        &order,
        "Report\n",
        "line 1, column 1 (\"Report\"): no name in the header is a field",
    );
    assert_rejected(
        Csv,
        &order,
        "id,colour\n",
        "line 1, column 2 (\"colour\"): the schema has no such field",
    );
    assert_rejected(
        Csv,
        &order,
        "id,item,paid\n",
        "line 1, column 1: the header has no column \"unit_price\"",
    );
    assert_rejected(
        Csv,
        &order,
        "id,item,unit_price,paid\n1,x,,no\n",
        "line 2, column 3 (\"unit_price\"): the cell is empty",
    );
}

#[test]
fn cells_without_a_type_lose_no_digits() {
    let file = "a,b,c,d,e,f\n123456789012345678901234567890,1.10,+4930123,192.168.100.200,555 123 456,'tis\n";
    let expected = r#"{"a":123456789012345678901234567890,"b":1.10,"c":"+4930123","d":"192.168.100.200","e":"555 123 456","f":"'tis"}"#;
    assert_eq!(values(Csv, &plain(), file), [expected]);
}

#[test]
fn cells_and_names_in_single_quotes_keep_both() {
    let file = "'2024',b,c,d,e\n'40-49','-1','left','',\"'1,5'\"\n";
    let expected = r#"{"'2024'":"'40-49'","b":"'-1'","c":"'left'","d":"''","e":"'1,5'"}"#;
    assert_eq!(values(Csv, &plain(), file), [expected]);
    let expected = [r#"{"a":"'007'"}"#, r#"{"a":"007"}"#, r#"{"a":"'007'"}"#];
    assert_eq!(values(Csv, &avro_field("\"string\""), "a\n'007'\n'007\n''007'\n"), expected);
}

#[test]
fn a_decimal_field_keeps_all_digits() {
    let options = avro_field(r#"{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}"#);
    let expected = [r#"{"a":"12345678901234567890.12"}"#, r#"{"a":"0.05"}"#];
    assert_eq!(values(Csv, &options, "a;\n12345678901234567890,12\n5e-2\n"), expected);
}

#[test]
fn leading_zeros_make_a_column_text_unless_a_number_was_already_returned() {
    let file = "zip\n90210\n02134\n";
    let expected = [r#"{"zip":"90210"}"#, r#"{"zip":"02134"}"#];
    assert_eq!(values(Csv, &plain(), file), expected);
    let (records, error) = read_pieces(Csv, &plain(), file.as_bytes(), 1);
    assert_eq!((records.len(), error.unwrap().cause), (1, Cause::ChangedType("02134".to_owned())));
    let options = ImportOptions { text_columns: vec!["zip".to_owned()], ..plain() };
    assert_eq!(values(Csv, &options, "zip\n90210\n"), expected[..1]);
}

#[test]
fn other_numbers_or_an_option_resolve_an_ambiguous_number() {
    assert_eq!(values(Csv, &plain(), "a;b\n1,234;1.234\n0,5;0,5\n")[0], r#"{"a":1.234,"b":1234}"#);
    let options = ImportOptions { decimal: Some(Decimal::Point), ..plain() };
    assert_eq!(values(Csv, &options, "a;b;c\n1,234;1.234;1,2\n"), [r#"{"a":1234,"b":1.234,"c":"1,2"}"#]);
    let (_, error) = read_pieces(Csv, &plain(), b"a,b\n1.234,\n\"0,5\",\n", 1);
    assert_eq!(error.unwrap().cause, Cause::ChangedSeparator("0,5".to_owned()));
}

#[test]
fn options_select_the_header_and_the_delimiter() {
    let options = ImportOptions { header_line: Some(3), delimiter: Some(b';'), ..plain() };
    assert_eq!(
        values(Csv, &options, "A \"title\r\n\r\n2024;b, c\r\nx;y\r\n"),
        [r#"{"2024":"x","b, c":"y"}"#]
    );
    assert_rejected(Csv, &options, "a\n", "line 2, column 1: the file ends before line 3");
}

#[test]
fn the_key_comes_from_the_named_column() {
    let key = |key_schema: Option<&str>| {
        let key_schema = key_schema.map(|text| registered(schema::Format::Avro, text));
        let options = ImportOptions { key_field: Some("id".to_owned()), key_schema, ..plain() };
        assert_rejected(Csv, &options, "a,id\nx,\n", "line 2, column 2 (\"id\"): the key field is missing");
        Importer::read_all(Csv, options, b"a,id\nx,5\n").unwrap()[0].key.clone().unwrap()
    };
    assert_eq!(key(None), b"5"[..]);
    assert_eq!(key(Some("\"string\"")), b"\0\0\0\0\x07\x025"[..]);
    assert_eq!(
        key(Some(r#"{"type":"record","name":"K","fields":[{"name":"id","type":"int"}]}"#)),
        b"\0\0\0\0\x07\x0a"[..]
    );
}

#[test]
fn records_before_an_error_are_returned_and_limits_apply() {
    let options = ImportOptions { record_bytes_max: Some(8), ..plain() };
    let (records, error) = read_pieces(Csv, &options, b"a\nx\n\ny\n\"123456789", 100);
    assert_eq!(records.iter().map(|record| record.line).collect::<Vec<_>>(), [2, 4]);
    assert_eq!(error.unwrap().cause, Cause::TooLarge { bytes_max: 8 });
    assert_rejected(
        Csv,
        &plain(),
        ",".repeat(20_000),
        "line 1, column 16385: the row has more than 16384 cells",
    );
}
