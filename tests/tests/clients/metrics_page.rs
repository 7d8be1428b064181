//! Generates `docs/reference/metrics.md` from the `/metrics` response of a running broker, and tests that the
//! page is current. The page therefore has every metric, whichever crate defines it.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use tidemark_tests::{Broker, binary, root, run};

const INTRODUCTION: &str = "\
# Metrics reference

<!-- Generated from a broker's /metrics response by `cargo xtask docs`. -->

This page lists every metric of `/metrics`. Counters start at 0 when the process starts.
[Monitoring](../operate/monitoring.md) describes scraping and alerts.
";

/// The page's sections, each with the prefix of its metrics. A metric belongs to the longest matching prefix.
const SECTIONS: [(&str, &str); 4] = [
    ("Partitions and groups, with kafka_exporter's names", "kafka_"),
    ("Traffic", "tidemark_topic_"),
    ("Node", "tidemark_"),
    ("Process", "process_"),
];

/// One metric family of the response.
#[derive(Default)]
struct Family<'a> {
    kind: &'a str,
    help: &'a str,
    /// `None` until a sample shows the labels.
    labels: Option<Vec<&'a str>>,
}

/// Scrapes a broker that has a topic and a group, so that every family has a sample.
fn scrape(broker: &Broker) -> String {
    let client = |arguments: &[&str], input: &[u8]| {
        run(Command::new(binary()).args(arguments).args(["-b", &broker.address()]), input)
            .expect(arguments[0]);
    };
    client(&["produce", "topic"], b"1\n");
    client(&["consume", "topic", "--group", "group", "--from-beginning", "--max-messages", "1"], b"");
    let mut stream = TcpStream::connect(broker.address()).expect("the broker listens");
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: test\r\n\r\n").expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response.split_once("\r\n\r\n").expect("a body").1.to_owned()
}

fn families(body: &str) -> BTreeMap<&str, Family<'_>> {
    let mut families: BTreeMap<&str, Family<'_>> = BTreeMap::new();
    let mut current = "";
    for line in body.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            current = name;
            families.insert(name, Family { help, ..Family::default() });
            continue;
        }
        let family = families.get_mut(current).expect("a help line comes first");
        if let Some(kind) = line.strip_prefix(&format!("# TYPE {current} ")) {
            family.kind = kind;
        } else {
            assert!(line.starts_with(current), "a sample outside its family: {line}");
            let labels = family.labels.get_or_insert_default();
            let pairs = line.split_once('{').into_iter().flat_map(|(_, pairs)| pairs.split("\","));
            for (label, _) in pairs.filter_map(|pair| pair.split_once('=')) {
                if !labels.contains(&label) {
                    labels.push(label);
                }
            }
        }
    }
    families
}

fn section_of(name: &str) -> &'static str {
    let matching = SECTIONS.iter().filter(|(_, prefix)| name.starts_with(prefix));
    matching.max_by_key(|(_, prefix)| prefix.len()).unwrap_or_else(|| panic!("{name} has no section")).0
}

fn page(families: &BTreeMap<&str, Family<'_>>) -> String {
    let mut page = INTRODUCTION.to_owned();
    for (title, _) in SECTIONS {
        page += &format!("\n## {title}\n\n| name | type | labels | description |\n|---|---|---|---|\n");
        for (name, family) in families.iter().filter(|(name, _)| section_of(name) == title) {
            let labels = family.labels.as_ref().unwrap_or_else(|| panic!("{name} has no sample: see scrape"));
            let labels: Vec<String> = labels.iter().map(|label| format!("`{label}`")).collect();
            page += &format!("| `{name}` | {} | {} | {} |\n", family.kind, labels.join(", "), family.help);
        }
    }
    page
}

#[test]
fn generated_page_of_metrics_is_current() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (page, path) = (page(&families(&scrape(&broker))), root().join("docs/reference/metrics.md"));
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == page,
        "docs/reference/metrics.md is stale: run `cargo xtask docs`"
    );
}
