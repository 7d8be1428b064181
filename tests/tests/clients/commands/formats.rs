//! Tests `produce --format` and `consume --format`.

use super::schemas::{ORDER, mock_server, register};
use super::{consume, run_failing, run_ok, tidemark};
use std::io::{Seek, Write};
use tidemark_tests::{Broker, run};

const ORDERS_CSV: &str = "id,item,price\n1,'007,2.5\n2,'=1+1,1200.75\n3,\"two\nlines\",-1.5\n";
const ORDERS_JSON: &str = r#"{"id":1,"item":"007","price":2.5}
{"id":2,"item":"=1+1","price":1200.75}
{"id":3,"item":"two\nlines","price":-1.5}
"#;
const PROTOBUF: &str =
    "syntax = \"proto3\"; message Order { int64 id = 1; string item = 2; double price = 3; }";
const JSON_SCHEMA: &str = r#"{"type":"object","properties":{"id":{"type":"integer"},"item":{"type":"string"},"price":{"type":"number"}}}"#;

fn start() -> Option<Broker> {
    Broker::start_own(&[
        "num.partitions=1",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
    ])
}

#[test]
fn files_are_converted_to_each_schema_format_and_back() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    let saved = "\u{feff}sep=;\r\nid ; item ; price;\r\n1;'007;2,5;\r\n;;;\r\n2;=1+1;1.200,75;\r\n3;\"two\r\nlines\";-1,5;\r\n";
    for (topic, schema) in
        [("avro", Some(ORDER)), ("protobuf", Some(PROTOBUF)), ("json", Some(JSON_SCHEMA)), ("none", None)]
    {
        let copy = &format!("{topic}-copy");
        if let Some(schema) = schema {
            register(address, &format!("{topic}-value"), schema, &[]);
            register(address, &format!("{copy}-value"), schema, &[]);
        }
        let report =
            run_ok(address, &["produce", topic, "--format", "csv", "--key-field", "id"], saved).stderr;
        assert!(report.contains(if schema.is_some() { "with schema" } else { "has no schema" }), "{report}");
        assert!(report.ends_with("3 records were delivered\n"), "{report}");
        let raw = consume(address, topic, &["--print-key"]);
        assert!(raw.starts_with(if schema.is_some() { "1\t\0\0\0\0" } else { "1\t{" }), "{raw:?}");
        assert_eq!(consume(address, topic, &["--format", "json"]), ORDERS_JSON, "{topic}");
        assert_eq!(consume(address, topic, &["--format", "csv"]), ORDERS_CSV, "{topic}");

        let csv = consume(address, topic, &["--format", "csv", "--print-key", "--print-offset", "--bom"]);
        run_ok(address, &["produce", copy, "--format", "csv"], &csv);
        let json = consume(
            address,
            topic,
            &["--format", "json", "--print-key", "--print-timestamp", "--print-headers"],
        );
        run_ok(address, &["produce", copy, "--format", "json", "--envelope"], &json);
        assert_eq!(consume(address, copy, &["--print-key"]), raw.repeat(2), "{topic}");
    }
}

#[test]
fn bad_input_delivers_the_records_before_it_and_can_be_resumed() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    register(address, "orders-value", ORDER, &[]);
    let bad = &ORDERS_CSV.replace("-1.5", "\u{1b}[2J");
    let produce = |more: &[&str]| {
        let output =
            run(tidemark(address, &["produce", "orders", "--format", "csv"]).args(more), bad.as_bytes());
        assert!(!output.success, "{output:?}");
        output.stderr
    };
    let cause = "line 5, column 3 (\"price\"): \"\\u{1b}[2J\" is not a number";
    let report = produce(&["--dry-run"]);
    assert!(report.contains(&format!("{cause}; the 2 records before it are valid")), "{report}");
    let report = produce(&["--transactional-id", "import"]);
    assert!(report.contains(cause) && report.contains("committed no records"), "{report}");
    let report = produce(&[]);
    assert!(report.contains(&format!("{cause}; 2 records were delivered")), "{report}");
    run_ok(address, &["produce", "orders", "--format", "csv", "--skip-records", "2"], ORDERS_CSV);
    assert_eq!(
        consume(address, "orders", &["--format", "json", "--isolation-level", "read_committed"]),
        ORDERS_JSON
    );
}

#[test]
fn a_regular_file_is_decided_and_checked_as_a_whole() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    let produce = |text: &[u8], more: &[&str]| {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(text).and_then(|()| file.rewind()).unwrap();
        let mut command = tidemark(address, &["produce", "rows", "--format", "csv"]);
        let output = command.args(more).stdin(file).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    let rows = ["code,city\n", &"12,Bonn\n".repeat(3_000)].concat().into_bytes();
    for (last_row, cause) in [
        ("x\n".to_owned(), "line 3002, column 2"),
        (format!("x,{}\n", "y".repeat(1_100_000)), "line 3002: the record needs"),
    ] {
        let (code, report) = produce(&[&rows, last_row.as_bytes()].concat(), &[]);
        assert!(
            code == 8 && report.contains(cause) && report.contains("no records were written"),
            "{report}"
        );
    }
    let file = [&rows[..], b"A7,K\xf6ln\n"].concat();
    let (code, report) = produce(&file, &[]);
    assert!(code == 8 && report.contains("(use --encoding NAME); no records were written"), "{report}");
    let (code, report) = produce(&file, &["--encoding", "latin1", "--dry-run", "--skip-records", "3000"]);
    assert!(
        code == 0 && report.contains("code    code   text") && report.contains("1 record is valid"),
        "{report}"
    );
    let (code, report) = produce(&file, &["--encoding", "latin1"]);
    assert!(code == 0 && report.contains("because of line 3002"), "{report}");
    let expected =
        "{\"code\":\"12\",\"city\":\"Bonn\"}\n".repeat(3_000) + "{\"code\":\"A7\",\"city\":\"Köln\"}\n";
    assert!(consume(address, "rows", &[]) == expected);
    let (code, report) = produce(b"", &["rows.csv"]);
    assert!(code == 2 && report.contains("`< rows.csv`"), "{report}");
}

#[test]
fn an_import_reports_its_header_and_each_assumption() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    let produce = ["produce", "rows", "--format", "csv"];
    let short = "id;seconds;id\n1;1.125;70\n2\n";
    for (file, option) in [
        ("2024-01-31,tea,12\n2024-02-01,rice,7\n", "(use --columns A,B or"),
        ("Ann,Oslo\nBob,Lima\n", "(use --columns A,B or"),
        (short, "(use --allow-short-rows if"),
    ] {
        let output = run(tidemark(address, &produce).arg("--dry-run"), file.as_bytes());
        assert!(!output.success && output.stderr.contains(option), "{output:?}");
    }
    let report = run_ok(address, &[&produce[..], &["--allow-short-rows"]].concat(), short).stderr;
    for notice in
        ["the header is line 1: \"id\", \"seconds\", \"id\"\n", "column 3 is \"id_2\"", "--decimal comma"]
    {
        assert_eq!(report.matches(notice).count(), 1, "{report}");
    }
    assert_eq!(consume(address, "rows", &[]), "{\"id\":1,\"seconds\":\"1.125\",\"id_2\":70}\n{\"id\":2}\n");
}

#[test]
fn a_dry_run_has_the_limits_of_the_real_run() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    let dry_run = |topic| ["produce", topic, "--format", "json", "--dry-run"];
    let record = |bytes| format!("{{\"a\":\"{}\"}}", "x".repeat(bytes));
    run_ok(address, &["topics", "create", "large", "--config", "max.message.bytes=30000000"], "");
    run_ok(address, &dry_run("large"), &record(17 << 20));
    run_ok(address, &[&dry_run("new")[..], &["-z", "zstd"]].concat(), &record(17 << 20));
    let output = run(&mut tidemark(address, &dry_run("new")), record(2 << 20).as_bytes());
    assert!(!output.success && output.stderr.contains("max.message.bytes is"), "{output:?}");
}

#[test]
fn a_group_commits_only_the_records_that_it_could_print() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    run_ok(address, &["produce", "mixed"], "{\"a\":1}\n\0\0\0\0\x63\x02\n");
    let arguments = ["consume", "mixed", "-g", "readers", "--from-beginning", "--format", "json"];
    let output = run(&mut tidemark(address, &arguments), b"");
    assert_eq!((output.success, output.text().as_str()), (false, "{\"a\":1}\n"));
    assert!(
        output.stderr.contains("partition 0, offset 1: the registry has no schema with id 99"),
        "{output:?}"
    );
    let rest = run_ok(address, &[&arguments[..], &["--no-schema", "--max-messages", "1"]].concat(), "");
    assert_eq!(rest.text(), "{\"base64\":\"AAAAAGMC\"}\n");
}

#[test]
fn a_csv_export_has_the_fields_of_all_versions() {
    let Some(broker) = start() else { return };
    let address = &broker.address();
    register(address, "orders-value", ORDER, &[]);
    run_ok(address, &["produce", "orders", "--format", "json"], r#"[{"id":1,"item":"a","price":0.5}]"#);
    register(
        address,
        "orders-value",
        &ORDER.replace("}]", r#"},{"name":"count","type":"int","default":1}]"#),
        &[],
    );
    run_ok(
        address,
        &["produce", "orders", "--format", "jsonl"],
        r#"{"id":2,"item":"b","price":0.5,"count":4}"#,
    );
    assert_eq!(
        consume(address, "orders", &["--format", "csv"]),
        "id,item,price,count\n1,a,0.5,\n2,b,0.5,4\n"
    );
    assert_eq!(
        consume(address, "orders", &["--format", "csv", "--columns", "count,id"]),
        "count,id\n,1\n4,2\n"
    );
}

#[test]
fn nothing_is_written_if_the_lookup_fails() {
    let (Some(other), Some(broker)) =
        (start(), Broker::start_own(&["tidemark.schema.registry.enable=false", "num.partitions=1"]))
    else {
        return;
    };
    let address = &broker.address();
    let produce = ["produce", "orders", "--format", "json"];
    // Apache Kafka closes the connection. A web server has no such page.
    let (closing, web_server) =
        (mock_server(""), mock_server("HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n"));
    for (url, cause) in [
        (None, "turned off"),
        (Some(closing), "no schema registry responded"),
        (Some(web_server), "does not serve"),
    ] {
        let option = url.map(|address| format!("--schema-registry=http://{address}"));
        let report = run_failing(
            address,
            &produce.into_iter().chain(option.as_deref()).collect::<Vec<_>>(),
            ORDERS_JSON,
        );
        assert!(
            [cause, "--no-schema", "no records were written"].iter().all(|part| report.contains(part)),
            "{report}"
        );
    }
    assert_eq!(run_ok(address, &["topics"], "").text(), "");

    run_ok(address, &[&produce[..], &["--no-schema"]].concat(), ORDERS_JSON);
    assert_eq!(consume(address, "orders", &["--format", "csv"]), ORDERS_CSV);
    register(&other.address(), "orders-value", ORDER, &[]);
    let registry = &format!("--schema-registry=http://{}", other.address());
    run_ok(address, &[&produce[..], &[registry]].concat(), ORDERS_JSON);
    assert_eq!(consume(address, "orders", &["--format", "json", registry]), ORDERS_JSON.repeat(2));
    let report = run_failing(address, &["consume", "orders", "--from-beginning", "--format", "json"], "");
    assert!(
        report.contains("offset 3: cannot look up") && report.contains("3 records were printed"),
        "{report}"
    );
}
