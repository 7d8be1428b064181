//! Generates `docs/reference/metrics.md` from the `/metrics` response of a running broker, and tests that the
//! page is current. A second test compares the page with the names in the source, which finds a metric that
//! this broker does not report.

use crate::share_backlog::{client, http_get, start_share_group};
use std::collections::BTreeMap;
use tidemark_tests::{Broker, root};

const INTRODUCTION: &str = "\
# Metrics reference

<!-- Generated from a broker's /metrics response by `cargo xtask docs`. -->

This page lists every metric of `/metrics`. Counters start at 0 when the process starts.
[Monitoring](../operate/monitoring.md) describes scraping and alerts.
";

/// The page's sections, each with the prefix of its metrics. A metric belongs to the longest matching prefix.
const SECTIONS: [(&str, &str); 9] = [
    ("Partitions and groups, with kafka_exporter's names", "kafka_"),
    ("Broker, with Strimzi's names", "kafka_server_"),
    ("Partitions, with Strimzi's names", "kafka_cluster_"),
    ("Logs, with Strimzi's names", "kafka_log_"),
    ("Requests, with Strimzi's names", "kafka_network_"),
    ("Controller, with Strimzi's names", "kafka_controller_"),
    ("Traffic", "tidemark_topic_"),
    ("Node", "tidemark_"),
    ("Process", "process_"),
];

/// The labels of the families that have no sample on a broker without TLS, dead letters, tiered topics and
/// subscriptions.
const UNSAMPLED: [(&str, &[&str]); 12] = [
    ("tidemark_client_telemetry_total", &["user", "client_id", "client_instance_id", "name"]),
    ("tidemark_client_telemetry_value", &["user", "client_id", "client_instance_id", "name"]),
    ("tidemark_remote_copy_lag_bytes", &["topic"]),
    ("tidemark_remote_copy_lag_segments", &["topic"]),
    ("tidemark_remote_log_segments", &["topic"]),
    ("tidemark_remote_log_size_bytes", &["topic"]),
    ("tidemark_share_dead_letter_failures_total", &["group"]),
    ("tidemark_share_dead_letter_requests_total", &["group"]),
    ("tidemark_share_dead_letters_dropped_total", &["group"]),
    ("tidemark_share_dead_letters_not_copied_total", &["group"]),
    ("tidemark_share_dead_letters_total", &["group"]),
    ("tidemark_tls_certificate_expiry_timestamp_seconds", &["listener"]),
];

/// One metric family of the response.
#[derive(Default)]
struct Family<'a> {
    kind: &'a str,
    help: &'a str,
    /// `None` until a sample shows the labels.
    labels: Option<Vec<&'a str>>,
}

/// Scrapes a broker that has a topic, groups and an error, so that the families have samples.
fn scrape(broker: &Broker) -> String {
    client(broker, "produce topic", b"1\n");
    client(broker, "consume topic --group group --from-beginning --max-messages 1", b"");
    let _session = start_share_group(broker, "queue", "topic");
    http_get(broker, "/metrics")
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
    for (name, labels) in UNSAMPLED {
        families.get_mut(name).expect("a family is declared without samples").labels = Some(labels.to_vec());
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

#[test]
fn page_of_metrics_has_every_name_in_the_source() {
    let page = std::fs::read_to_string(root().join("docs/reference/metrics.md")).unwrap();
    let is_name = |text: &&str| {
        SECTIONS.iter().any(|(_, prefix)| text.starts_with(prefix))
            && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_')
    };
    let mut checked = 0;
    for entry in std::fs::read_dir(root().join("broker/server/src/metrics")).unwrap() {
        let path = entry.unwrap().path();
        if !path.to_string_lossy().ends_with("_test.rs") {
            for name in std::fs::read_to_string(&path).unwrap().split('"').filter(is_name) {
                assert!(page.contains(&format!("| `{name}` |")), "{name} is missing: extend `scrape`");
                checked += 1;
            }
        }
    }
    assert!(checked > 100, "only {checked} names were found");
}
