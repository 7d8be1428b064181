//! Tests `tidemark schemas`.

use super::{consume, run_failing, run_ok, tidemark};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use tidemark_tests::{Broker, run};

pub const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"item","type":"string"},{"name":"price","type":"double"}]}"#;

pub fn register(address: &str, subject: &str, schema: &str, more: &[&str]) -> String {
    run_ok(address, &[&["schemas", "register", subject, "-"], more].concat(), schema).text()
}

/// Starts a server that sends `response` for each GET request. Returns its address.
pub fn mock_server(response: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("the listener's address").to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            BufReader::new(&stream)
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
                .for_each(drop);
            let _ = stream.write_all(response.as_bytes());
        }
    });
    address
}

fn schemas(address: &str, arguments: &str) -> String {
    run_ok(address, &["schemas"].into_iter().chain(arguments.split(' ')).collect::<Vec<_>>(), "").text()
}

#[test]
fn subjects_are_registered_checked_configured_and_deleted() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    let subject = "a/b%c";
    assert_eq!(run_ok(address, &["schemas"], "").text(), "");
    for _ in 0..2 {
        assert_eq!(register(address, subject, ORDER, &[]), "schema 1 is version 1 of a/b%c\n");
    }
    assert_eq!(schemas(address, "list"), "a/b%c\n");
    assert_eq!(schemas(address, "show a/b%c"), format!("{ORDER}\n"));
    assert_eq!(schemas(address, "show --id 1"), format!("{ORDER}\n"));

    let file = broker.scratch().join("order.avsc");
    std::fs::write(&file, ORDER.replace("price", "cost")).expect("writing the schema");
    let file = &file.display().to_string();
    let checked = tidemark(address, &["schemas", "check", subject, file]).output().expect("the binary");
    let reasons = String::from_utf8_lossy(&checked.stdout);
    assert!(checked.status.code() == Some(1) && reasons.contains("cost"), "{checked:?}");
    assert!(run_failing(address, &["schemas", "register", subject, file], "").contains("incompatible"));
    assert_eq!(schemas(address, "config a/b%c --compatibility none"), "NONE\n");
    assert_eq!(schemas(address, &format!("check a/b%c {file}")), "compatible with a/b%c\n");
    assert_eq!(
        schemas(address, &format!("check typo {file}")),
        "compatible with typo, which has no versions\n"
    );
    assert_eq!(schemas(address, &format!("register a/b%c {file}")), "schema 2 is version 2 of a/b%c\n");
    assert_eq!(schemas(address, "config a/b%c --reset"), "BACKWARD\n");

    assert_eq!(schemas(address, "mode --mode readonly"), "READONLY\n");
    assert!(run_failing(address, &["schemas", "delete", subject], "").contains("42205"));
    assert_eq!(schemas(address, "mode --mode readwrite"), "READWRITE\n");
    assert_eq!(schemas(address, "delete a/b%c --version 1"), "soft-deleted version 1 of a/b%c\n");
    assert_eq!(
        (schemas(address, "list a/b%c").as_str(), schemas(address, "list a/b%c --deleted").as_str()),
        ("2\n", "1\n2\n")
    );
    assert_eq!(schemas(address, "delete a/b%c --permanent"), "permanently deleted subject a/b%c\n");
    assert_eq!(schemas(address, "list --deleted"), "");

    assert_eq!(schemas(address, "mode old --mode import"), "IMPORT\n");
    assert_eq!(
        register(address, "old", ORDER, &["--id", "70", "--version", "5"]),
        "schema 70 is version 5 of old\n"
    );
}

#[test]
fn references_are_registered_listed_and_followed() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let address = &broker.address();
    let wrapper = |name: &str, inner: &str| {
        format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"inner","type":"{inner}"}}]}}"#)
    };
    register(address, "order", ORDER, &[]);
    register(address, "parcel", &wrapper("Parcel", "Order"), &["--reference", "Order=order:1"]);
    register(address, "trucks-value", &wrapper("Truck", "Parcel"), &["--reference", "Parcel=parcel"]);
    assert_eq!(
        schemas(address, "references parcel"),
        "references Order=order:1\nreferenced by trucks-value:1\n"
    );
    let truck = "{\"inner\":{\"inner\":{\"id\":1,\"item\":\"a\",\"price\":0.5}}}\n";
    run_ok(address, &["produce", "trucks", "--format", "json"], truck);
    assert_eq!(consume(address, "trucks", &["--format", "json"]), truck);
}

#[test]
fn the_next_broker_is_tried_and_text_from_a_server_is_escaped() {
    let closing = mock_server("");
    assert!(run_failing(&closing, &["schemas"], "").contains("Apache Kafka has none"));
    let listing = mock_server("HTTP/1.1 200 OK\r\n\r\n[\"a\\u001b[2J\\nb\"]");
    assert_eq!(schemas(&format!("{closing},{listing}"), "list"), "a\\u{1b}[2J\\nb\n");
    let rejecting =
        mock_server("HTTP/1.1 403 Forbidden\r\n\r\n{\"error_code\":40301,\"message\":\"\\u001b[2J\"}");
    assert_eq!(
        run(&mut tidemark(&rejecting, &["schemas"]), b"").stderr,
        "tidemark: \\u{1b}[2J (error code 40301)\n"
    );
}
