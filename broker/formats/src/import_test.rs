//! Tests the files of spreadsheets, databases, pandas and R, and the decisions about their columns.

use crate::Format::{Csv, Json, JsonLines};
use crate::fixture::{
    ORDER, assert_rejected, avro, avro_field, explained, import, registered, spell, stored, values,
};
use crate::{Cause, DateOrder, ImportOptions, TopicLimits};
use serde_json::Value;

const DATE: &str = r#"{"type":"int","logicalType":"date"}"#;
const TIME: &str = r#"{"type":"int","logicalType":"time-millis"}"#;
const TIMESTAMP: &str = r#"{"type":"long","logicalType":"timestamp-millis"}"#;
const LOCAL: &str = r#"{"type":"long","logicalType":"local-timestamp-millis"}"#;

fn plain() -> ImportOptions {
    stored(ImportOptions::default())
}

fn typed(field_type: &str) -> ImportOptions {
    stored(avro_field(field_type))
}

/// The values of a CSV file, or the message.
fn read(options: &ImportOptions, file: impl AsRef<[u8]>) -> Result<Vec<String>, String> {
    explained(options, file).map(|(values, _)| values)
}

/// The JSON of the field `a` for cells that are separated by ` | `, in a file with this delimiter.
fn column(options: &ImportOptions, delimiter: char, cells: &str) -> Result<String, String> {
    let rows: String = cells.split(" | ").map(|cell| format!("\"{cell}\"{delimiter}\n")).collect();
    let field = |value: String| serde_json::from_str::<Value>(&value).unwrap()["a"].to_string();
    Ok(read(options, format!("a{delimiter}\n{rows}"))?.into_iter().map(field).collect::<Vec<_>>().join(" "))
}

#[track_caller]
fn assert_message<T: std::fmt::Debug>(result: Result<T, String>, part: &str) {
    let message = result.expect_err(part);
    assert!(message.contains(part), "{message}\ndoes not contain\n{part}");
}

#[test]
fn a_column_without_a_schema_has_one_type() {
    for (cells, expected) in [
        ("1,234,567 | 56,789 | 950", "1234567 56789 950"),
        ("620.523 | 3.645.000", "620523 3645000"),
        ("0.5 | .71366 | +2", "0.5 0.71366 2"),
        ("0E0 | 0E8 | JFK", r#""0E0" "0E8" "JFK""#),
        ("0E0 | 0E8", r#""0E0" "0E8""#),
        ("1 234 | 950", "1234 950"),
        ("12 | true | [1]", r#""12" "true" "[1]""#),
        ("NA | 12 | n/a | null", "null 12 null null"),
        ("NA | DE", r#""NA" "DE""#),
        ("1,2 | none", r#""1,2" "none""#),
        ("+4930123 | 4930124", r#""+4930123" "4930124""#),
    ] {
        assert_eq!(column(&plain(), ',', cells).as_deref(), Ok(expected), "{cells}");
    }
}

#[test]
fn a_column_decides_its_own_separators() {
    let (int, double) = (typed("\"int\""), typed("\"double\""));
    for (options, delimiter, cells, expected) in [
        (&int, '\t', "1.000 | 2.500.000 | 750", "1000 2500000 750"),
        (&int, ',', "1,234,567 | 01 | -0 | 12.0", "1234567 1 0 12"),
        (&double, ',', "1.234", "1.234"),
        (&double, ';', "1.234 | 0,5", "1234.0 0.5"),
        (&double, '\t', "1.234 | 0.125", "1.234 0.125"),
        (&double, '\t', "1,2 | 3", "1.2 3.0"),
    ] {
        assert_eq!(column(options, delimiter, cells).as_deref(), Ok(expected), "{cells}");
    }
    for (options, delimiter, cells) in [
        (&int, '\t', "1.000 | 25.000"),
        (&int, '\t', "1.125 | 120"),
        (&int, ',', "1,234"),
        (&int, ';', "1.000 | 2500"),
        (&double, '\t', "1.000 | 750"),
        (&double, ',', "1,234"),
        (&double, ';', "1.234 | 1,234"),
        (&double, ';', "1.5 | 2,5"),
    ] {
        assert_message(column(options, delimiter, cells), "(use --decimal point or --decimal comma)");
    }
    assert_message(column(&int, ',', "1.234 | 5"), "is not an integer");
    assert_message(column(&typed(r#"["string","double"]"#), ',', "1,2"), "a number, a list or a code");
    assert_eq!(
        read(&plain(), "lat;price\n52.520;1,50\n9.75;2\n").unwrap()[0],
        r#"{"lat":52.520,"price":1.50}"#
    );
}

#[test]
fn dates_and_times_with_one_meaning_are_read() {
    for (field_type, cells, expected) in [
        (DATE, "20240131 | 31012024 | 31.01.2024 | 31. 1. 2024 | 2024/01/31 | 2024-1-31", "2024-01-31"),
        (
            DATE,
            "1/31/2024 | 2024-01-31 00:00:00 | 31-Jan-2024 | Jan 31, 2024 | Wed, 31 January 2024",
            "2024-01-31",
        ),
        (DATE, "01.02.2024", "2024-02-01"),
        (TIME, "9:05 | 09:05:00 | 9:05 AM | 9:05:00,0", "09:05:00.000"),
        (TIME, "12:05 am", "00:05:00.000"),
        (
            TIMESTAMP,
            "2024-01-31 13:45:00 UTC | 2024-01-31 14:45:00 +01:00 | 2024-01-31 08:45:00-05",
            "2024-01-31T13:45:00.000Z",
        ),
        (TIMESTAMP, "1706708700000 | 20240131T134500Z | 1/31/2024 2:45 PM GMT+1", "2024-01-31T13:45:00.000Z"),
        (TIMESTAMP, "0", "1970-01-01T00:00:00.000Z"),
        (TIMESTAMP, "157766400000", "1975-01-01T00:00:00.000Z"),
        (TIMESTAMP, "-315619200000", "1960-01-01T00:00:00.000Z"),
        (TIMESTAMP, "253402214400000", "9999-12-31T00:00:00.000Z"),
        (LOCAL, "20240131134500 | 31.01.2024 13:45", "2024-01-31T13:45:00.000"),
    ] {
        for cell in cells.split(" | ") {
            assert_eq!(column(&typed(field_type), ';', cell), Ok(format!("\"{expected}\"")), "{cell}");
        }
    }
    assert_eq!(column(&typed(DATE), ',', "1/2/2024 | 13/2/2024").unwrap(), r#""2024-02-01" "2024-02-13""#);
    assert_eq!(column(&typed(DATE), ',', "1/2/2024 | 2/13/2024").unwrap(), r#""2024-01-02" "2024-02-13""#);
}

#[test]
fn dates_with_two_meanings_need_an_option() {
    for (field_type, cells, part) in [
        (
            DATE,
            "01/02/2024",
            "(\"a\"): \"01/02/2024\" is ambiguous: the day or the month may come first (use --date-order dmy",
        ),
        (DATE, "01022024", "--date-order"),
        (DATE, "31.01.24", "its year has two digits"),
        (
            DATE,
            "13/01/2024 | 01/13/2024",
            "line 3, column 1 (\"a\"): \"01/13/2024\" has day and month in another order",
        ),
        (DATE, "45365", "--numeric-dates"),
        (DATE, "2024-01-31 12:00", "is not a date"),
        (DATE, "31.02.2024", "2024-02-31"),
        (TIME, "1345", "--numeric-dates"),
        (TIMESTAMP, "1706708700", "--numeric-dates"),
        (TIMESTAMP, "1706708700000000", "--numeric-dates"),
        (TIMESTAMP, "20240131134500", "--time-zone"),
        (TIMESTAMP, "202401311345", "(use --"),
        (TIMESTAMP, "310120241345", "(use --"),
        (TIMESTAMP, "2024-01-31 13:45 CET", "is not a timestamp"),
        (LOCAL, "2024-01-31T13:45Z", "is not a local timestamp"),
    ] {
        assert_message(column(&typed(field_type), ',', cells), part);
    }
    let options = ImportOptions { date_order: Some(DateOrder::DayFirst), ..typed(DATE) };
    assert_eq!(column(&options, ',', "01022024 | 31-Jan-99").unwrap(), r#""2024-02-01" "1999-01-31""#);
    assert_message(column(&options, ',', "1/31/2024"), "is not a date");
    let options = ImportOptions { time_zone: "+01:00".parse().ok(), ..typed(TIMESTAMP) };
    let expected = r#""2024-01-31T12:45:00.000Z" "2024-01-31T13:45:00.000Z""#;
    assert_eq!(column(&options, ',', "20240131134500 | 2024-01-31 13:45Z").unwrap(), expected);
    let options = ImportOptions { numeric_dates: true, ..typed(DATE) };
    assert_eq!(column(&options, ',', "19753").unwrap(), "\"2024-01-31\"");
}

#[test]
fn a_protobuf_timestamp_is_read_like_an_avro_timestamp() {
    let text = "syntax = \"proto3\"; import \"google/protobuf/timestamp.proto\"; message M { google.protobuf.Timestamp a = 1; }";
    let value_schema = Some(registered(schema::Format::Protobuf, text));
    let options = stored(ImportOptions { value_schema, ..ImportOptions::default() });
    assert_eq!(column(&options, ',', "31.01.2024 14:45 +01:00").unwrap(), "\"2024-01-31T13:45:00Z\"");
    assert_message(column(&options, ',', "2024-01-31 13:45:00"), "--time-zone");
}

#[test]
fn digits_that_spell_a_date_are_not_a_count_in_json() {
    for json in [r#"{"a":"45365"}"#, r#"{"a":"20240131"}"#, r#"{"a":20240131}"#] {
        assert_rejected(Json, &avro_field(DATE), json, "line 1, column 6 (\"a\")");
    }
    assert_eq!(values(Json, &avro_field(DATE), r#"{"a":19753}"#), [r#"{"a":"2024-01-31"}"#]);
}

#[test]
fn the_words_of_databases_are_read() {
    assert_eq!(
        column(&typed("\"boolean\""), ',', "t | f | Y | N | WAHR").unwrap(),
        "true false true false true"
    );
    assert_eq!(column(&typed(r#"["null","int"]"#), ',', "NULL | NA | \\N | 1").unwrap(), "null null null 1");
    assert_message(column(&typed("\"int\""), ',', "NULL"), "\"NULL\" is not an integer");
    let text = typed(r#"["null","string"]"#);
    let expected = [r#"{"a":null}"#, r#"{"a":null}"#, r#"{"a":"NULL"}"#, r#"{"a":"NA"}"#];
    assert_eq!(read(&text, "a\n\\N\nnull\nNULL\nNA\n").unwrap(), expected);
    let options = ImportOptions { null_marker: Some("NA".to_owned()), ..text };
    assert_eq!(read(&options, "a\nNA\n\"NA\"\n").unwrap(), [expected[0], expected[3]]);
}

#[test]
fn row_numbers_are_skipped_and_row_names_are_kept() {
    let expected = [r#"{"item":"tea","n":3}"#, r#"{"n":5}"#];
    assert_eq!(read(&plain(), ",item,n\n0,tea,3\n1,,5\n").unwrap(), expected);
    assert_eq!(read(&plain(), "\"\",\"item\",\"n\"\n\"1\",\"tea\",3\n\"2\",NA,5\n").unwrap(), expected);
    assert_eq!(read(&plain(), "\"item\",\"n\"\n\"1\",\"tea\",3\n\"2\",NA,5\n").unwrap(), expected);
    assert_eq!(
        read(&plain(), ",n\n0,3\n7,5\n").unwrap(),
        [r#"{"column_1":0,"n":3}"#, r#"{"column_1":7,"n":5}"#]
    );
    assert_eq!(read(&typed("\"int\""), ",a\n7,3\n").unwrap(), [r#"{"a":3}"#]);
    assert_message(read(&typed("\"int\""), ",a\nFiat,3\n"), "--skip-column column_1");
}

#[test]
fn options_skip_and_name_columns() {
    let file = "a,extra\n1,x\n";
    assert_message(read(&typed("\"int\""), file), "(use --skip-column extra)");
    let options = ImportOptions { skipped_columns: vec!["extra".to_owned()], ..typed("\"int\"") };
    assert_eq!(read(&options, file).unwrap(), [r#"{"a":1}"#]);
    assert_message(read(&options, "a\n1\n"), "the header has no column \"extra\"");
    let options =
        ImportOptions { column_names: Some(vec!["price".to_owned(), "item".to_owned()]), ..plain() };
    assert_eq!(read(&options, "1,5;tea\n").unwrap(), [r#"{"price":1.5,"item":"tea"}"#]);
}

#[test]
fn a_repeated_name_gets_a_number() {
    let file = "id,item,id,id_2,id\n1,tea,70,8,9\n";
    let (values, notices) = explained(&plain(), file).unwrap();
    assert_eq!(values, [r#"{"id":1,"item":"tea","id_3":70,"id_2":8,"id_4":9}"#]);
    assert_eq!(notices, [r#"the header repeats a name, so column 3 is "id_3", column 5 is "id_4""#]);
    let skipping = |name: &str, options| ImportOptions { skipped_columns: vec![name.to_owned()], ..options };
    assert_eq!(read(&skipping("id", plain()), file).unwrap(), [r#"{"item":"tea","id_2":8}"#]);
    for (file, second) in [("a,a\n1,2\n", "a_2"), ("A,a.\n1,2\n", "a._2")] {
        assert_message(read(&typed("\"int\""), file), &format!("(use --skip-column {second})"));
        assert_eq!(read(&skipping(second, typed("\"int\"")), file).unwrap(), [r#"{"a":1}"#]);
    }
    assert_message(read(&plain(), "kafka.key,kafka.key\nx,y\n"), "column 1 has the same name");
    let given = ImportOptions { column_names: Some(vec!["a".to_owned(); 2]), ..plain() };
    assert_message(read(&given, "1,2\n"), "column 1 has the same name");
}

#[test]
fn rows_that_omit_their_last_cells_need_an_option() {
    let table = "id,item,note\n1,tea,fragile\n2,\"a \"\"b\"\"\"\n3";
    assert_message(read(&plain(), table), "(use --allow-short-rows if the missing cells are empty)");
    let allowing = |options| ImportOptions { allows_short_rows: true, ..options };
    let expected =
        [r#"{"id":1,"item":"tea","note":"fragile"}"#, r#"{"id":2,"item":"a \"b\""}"#, r#"{"id":3}"#];
    for title in ["", "Orders\n\n"] {
        assert_eq!(read(&allowing(plain()), [title, table].concat()).unwrap(), expected);
    }
    let orders = allowing(stored(avro(ORDER)));
    let header = "id,item,unit_price,paid,note\n";
    let expected = [r#"{"id":1,"item":"tea","unit_price":2.5,"paid":true,"note":null}"#];
    assert_eq!(read(&orders, [header, "1,tea,2.5,true\n"].concat()).unwrap(), expected);
    assert_message(read(&orders, [header, "1,tea,2.5\n"].concat()), "(\"paid\"): the cell is empty");
    assert_message(read(&allowing(plain()), "a,b\n1,2,3\n"), "has no name for its column");
}

#[test]
fn a_title_above_the_header_is_skipped() {
    let table = "id,item,unit_price,paid\n1,tea,2.5,true\n2,rice,3.5,false\n";
    for title in [
        "Orders\n",
        "Orders,,,\n,,,\n",
        "Orders, March 2024\n\n",
        "# Orders; all\n# 2024-03-01\n",
        "By,Ada\nOn,Monday\n\n",
    ] {
        for options in [plain(), stored(avro(ORDER))] {
            assert_eq!(read(&options, [title, table].concat()), read(&options, table), "{title}");
        }
    }
    let wide = ["Orders,of,last,week\n", table].concat();
    assert_eq!(read(&stored(avro(ORDER)), wide), read(&stored(avro(ORDER)), table));
    let open =
        registered(schema::Format::Json, r#"{"type":"object","properties":{"id":{"type":"integer"}}}"#);
    let options = stored(ImportOptions { value_schema: Some(open), ..ImportOptions::default() });
    assert_message(read(&options, "Ada,London\nBob,Paris\n"), "(use --header-line N or --columns A,B)");
}

#[test]
fn records_with_an_unquoted_delimiter_are_not_taken_for_a_header() {
    for file in [
        "name,address\nAnn,Main St,Oslo\nBob,5 High St,Lima\n",
        "name,address\nAnn,Main St,Oslo\nBob,5,Lima\n",
        "tags\nred|green\nblue|red\ncyan|pink\n",
        "text\nhello\na;b\nc;d\n",
        "\"name\",\"price\"\n\"tea\",2,50\n\"rice\",3,75\n",
    ] {
        assert_message(read(&plain(), file), "line ");
    }
    for file in ["People,\nname,city\nAnn,Oslo\n", "People\nname,city,land\nAnn,Oslo,Norway\n"] {
        assert!(read(&plain(), file).unwrap()[0].starts_with(r#"{"name":"Ann","city":"Oslo""#), "{file}");
    }
}

#[test]
fn a_word_for_a_missing_value_does_not_replace_text_or_become_zero() {
    let expected = [r#"{"id":1,"cc":"NA"}"#, r#"{"id":2,"cc":"DE"}"#, r#"{"id":3,"cc":"NULL"}"#];
    assert_eq!(read(&plain(), "\"id\",\"cc\"\n1,NA\n2,DE\n3,NULL\n").unwrap(), expected);
    let with = |field: &str| {
        let text = format!("syntax = \"proto3\"; message M {{ {field} a = 1; }}");
        let value_schema = Some(registered(schema::Format::Protobuf, &text));
        stored(ImportOptions { value_schema, ..ImportOptions::default() })
    };
    assert_message(column(&with("int32"), ',', "NA"), "\"NA\" is not an integer");
    assert_eq!(column(&with("optional int32"), ',', "NA | 0").unwrap(), "null 0");
}

#[test]
fn an_exponent_in_an_export_is_a_number() {
    let file = "kafka.key,a,b\nk,1E5,+49\nk,x,+48\n";
    assert_eq!(read(&plain(), file).unwrap(), [r#"{"a":1E5,"b":"+49"}"#, r#"{"a":"x","b":"+48"}"#]);
}

#[test]
fn the_rows_choose_between_two_delimiters_in_the_header() {
    assert_eq!(read(&plain(), "price, net;item\n2;tea\n").unwrap(), [r#"{"price, net":2,"item":"tea"}"#]);
    assert_message(read(&plain(), "price, net;item\n2,5;tea\n"), "--delimiter");
}

#[test]
fn text_that_is_not_utf_8_needs_a_byte_order_mark_or_an_option() {
    for (label, file, text) in [
        ("windows-1251", &b"a\n\xcc\xee\xf1\xea\xe2\xe0\n"[..], "Москва"),
        ("windows-1250", b"a\nWroc\xb3aw\n", "Wrocław"),
        ("windows-1250", b"a\n\xc8ech\n", "Čech"),
        ("windows-1252", b"a\nK\xe4se 5 \x80", "Käse 5 €"),
        ("macintosh", b"a\nCaf\x8e\n", "Café"),
        ("utf-16le", b"a\0\n\0x\0", "x"),
    ] {
        assert_message(read(&plain(), file), "(use --encoding NAME)");
        let options = ImportOptions { encoding: label.parse().ok(), ..plain() };
        assert_eq!(read(&options, file).unwrap(), [format!(r#"{{"a":"{text}"}}"#)]);
    }
    assert_message(read(&plain(), b"a\n\xc3\xa9\n\xe9\n"), "line 3, column 1");
    let declared = ImportOptions { encoding: "windows-1250".parse().ok(), ..plain() };
    assert_eq!(read(&declared, "\u{feff}a\né\n").unwrap(), [r#"{"a":"é"}"#]);
    assert_eq!(crate::decode("\u{feff}a\n\u{feff}é".as_bytes()).unwrap(), "a\né");
    assert_eq!(crate::decode(b"a\nb\0").unwrap_err().cause, Cause::Nul);
}

#[test]
fn a_last_line_without_its_end_is_no_record_if_the_input_may_be_truncated() {
    let options = ImportOptions { needs_line_end: true, ..ImportOptions::default() };
    for (format, file) in [(Csv, "id,n\n1,100\n2,12"), (JsonLines, "1\n2\n12"), (Json, "1\n2\n12")] {
        let error = import(format, &options, file.as_bytes(), 99).0.unwrap_err();
        assert_eq!((error.position.line, error.cause), (3, Cause::UnendedLine), "{file}");
    }
    for (format, file, count) in [(Csv, "id\r1\r", 1), (Csv, "", 0), (Json, "[1,2]", 2)] {
        assert_eq!(import(format, &options, file.as_bytes(), 1).0.unwrap().len(), count, "{file}");
    }
}

#[test]
fn an_exported_record_keeps_its_partition_and_timestamp() {
    let options = stored(ImportOptions { envelope: true, ..ImportOptions::default() });
    for (format, file) in [
        (JsonLines, r#"{"partition":2,"offset":9,"timestamp":5,"value":1}"#),
        (Csv, "kafka.partition,kafka.offset,kafka.timestamp,a\n2,9,5,1\n"),
    ] {
        let place = |options: &ImportOptions, file: &str| {
            let records =
                import(format, options, file.as_bytes(), 99).0.map_err(|error| error.explain(spell))?;
            Ok((records[0].partition, records[0].timestamp))
        };
        assert_eq!(place(&options, file), Ok((Some(2), Some(5))));
        assert_eq!(place(&options, &file.replace('5', "-1")), Ok((Some(2), None)));
        assert_message(place(&options, &file.replace('2', "-2")), "\"-2\" is not a partition");
        let small = ImportOptions { partition_count: Some(2), ..options.clone() };
        assert_message(place(&small, file), "the topic has 2 partitions (use --ignore-partitions)");
        let ignoring = ImportOptions { ignores_partitions: true, ignores_timestamps: true, ..small };
        assert_eq!(place(&ignoring, file), Ok((None, None)));
    }
}

#[test]
fn a_pipe_stops_at_a_row_that_changes_earlier_records() {
    let piped = ImportOptions::default();
    let error = import(Csv, &piped, b"a,b\n1,2\n3,x\n", 1).0.unwrap_err();
    assert_eq!((error.position.line, error.field.as_deref()), (3, Some("b")));
    assert_eq!(error.cause, Cause::ChangedType("x".to_owned()));
}

#[test]
fn columns_and_notices_describe_the_decisions() {
    let file = b"Report\n\n;price;code\n0;1,5;12\n1;2;x\n";
    let importer = import(Csv, &plain(), file, 1).1;
    let columns: Vec<_> =
        importer.columns().into_iter().map(|it| [it.name, it.field, it.reading].join("|")).collect();
    assert_eq!(columns, ["||row numbers, skipped", "price|price|number, like 1.234,5", "code|code|text"]);
    let notices = [
        r#"the header is line 3: "", "price", "code"; the lines above it are skipped"#,
        "column 1 has no name and numbers the rows; it is skipped",
        "column \"code\" has numbers, but is text because of line 5",
    ];
    assert_eq!(importer.notices(spell), notices);
}

#[test]
fn an_array_in_json_lines_suggests_the_other_format() {
    for (options, file) in [(plain(), "[\n{}\n]"), (plain(), "{\n}"), (typed("\"int\""), r#"[{"a":1}]"#)] {
        let error = import(JsonLines, &options, file.as_bytes(), 99).0.unwrap_err();
        assert_eq!(error.cause.options(), [("format", "json")], "{file}");
    }
}

#[test]
fn a_long_value_is_encoded_in_parts_or_rejected_by_its_memory() {
    let json = format!(r#"{{"a":[{}{{"n":1}}]}}"#, r#"{"n":1},"#.repeat(20_000));
    let items =
        r#"{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"n","type":"int"}]}}"#;
    assert_eq!(values(Json, &avro_field(items), &json), [json]);
    let text = "syntax = \"proto3\"; message M { repeated M a = 1; }";
    let value_schema = Some(registered(schema::Format::Protobuf, text));
    let options = stored(ImportOptions { value_schema, ..ImportOptions::default() });
    let json = format!(r#"{{"a":[{}{{}}]}}"#, "{},".repeat(200_000));
    let problem = import(Json, &options, json.as_bytes(), 1 << 20).0.unwrap_err().cause;
    assert!(matches!(problem, Cause::Schema { message, .. } if message.contains("memory")));
}

#[test]
fn topic_limits_reject_long_records_and_missing_keys() {
    let value = Some(vec![0; 100].into());
    let check = |bytes_max, needs_key| {
        TopicLimits { message_bytes_max: Some(bytes_max), needs_key }.check(&None, &value, &[])
    };
    assert_eq!(check(182, false), Ok(()));
    assert_eq!(check(181, false), Err(Cause::ExceedsTopicLimit { bytes: 182, bytes_max: 181 }));
    assert_eq!(check(182, true), Err(Cause::NeedsKey));
}
