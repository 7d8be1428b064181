//! Tests for describing and changing log levels.

use super::*;
use std::collections::BTreeMap;
use sync::Snapshot;

/// Fake loggers that store the levels that were set, and default to INFO.
struct FakeLoggers(Snapshot<BTreeMap<String, LogLevel>>);

impl Loggers for FakeLoggers {
    fn level(&self, name: &str) -> LogLevel {
        self.0.load().get(name).copied().unwrap_or(LogLevel::Info)
    }

    fn set(&self, levels: &[(&str, Option<LogLevel>)]) {
        let mut given = BTreeMap::clone(&self.0.load());
        for (name, level) in levels {
            match level {
                Some(level) => _ = given.insert(name.to_string(), *level),
                None => _ = given.remove(*name),
            }
        }
        self.0.publish(given);
    }
}

fn given() -> FakeLoggers {
    FakeLoggers(Snapshot::new(BTreeMap::new()))
}

/// The level that DescribeConfigs reports for a logger.
fn described_level(loggers: &FakeLoggers, name: &str) -> String {
    let configs = describe(Some(loggers), BrokerId(1), "1", &|other| other == name).unwrap();
    assert_eq!((configs.len(), configs[0].config_source, configs[0].read_only), (1, 6, false));
    configs[0].value.clone().unwrap()
}

/// Sends node 1 a request to change the loggers of `node`. Each config is a name, an operation and a value.
fn alter_levels(
    loggers: &FakeLoggers,
    node: &str,
    configs: &[(&str, i8, Option<&str>)],
    validate_only: bool,
) -> (i16, String) {
    let config = |(name, config_operation, value): &(&str, i8, Option<&str>)| AlterableConfig {
        name: name.to_string(),
        config_operation: *config_operation,
        value: value.map(str::to_owned),
    };
    let configs = configs.iter().map(config).collect();
    let resource = AlterConfigsResource { resource_type: KIND, resource_name: node.to_owned(), configs };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only };
    assert!(is_logger_request(&request));
    let response = respond(Some(loggers), BrokerId(1), request).responses.remove(0);
    (response.error_code, response.error_message.unwrap_or_default())
}

#[test]
fn levels_can_be_set_described_and_deleted() {
    let loggers = given();
    let done = (0, String::new());
    let requested = [("root", 0, Some("WARN")), ("tidemark_server.shard", 0, Some("TRACE"))];
    assert_eq!(alter_levels(&loggers, "1", &requested, true), done);
    assert_eq!(described_level(&loggers, "root"), "INFO", "validate_only changes nothing");
    assert_eq!(alter_levels(&loggers, "1", &requested, false), done);
    assert_eq!(
        ["root", "tidemark_server.shard"].map(|name| described_level(&loggers, name)),
        ["WARN", "TRACE"]
    );
    assert_eq!(loggers.level(""), LogLevel::Warn, "the root has no name of its own");
    assert_eq!(alter_levels(&loggers, "1", &[("tidemark_server.shard", 1, None)], false), done);
    assert_eq!(described_level(&loggers, "tidemark_server.shard"), "INFO");
    let all = describe(Some(&loggers), BrokerId(1), "1", &|_| true).unwrap();
    assert_eq!(all.len(), NAMES.len());
}

/// The messages are Kafka's.
#[test]
fn invalid_change_rejects_the_whole_resource() {
    let loggers = given();
    let of_kafka = "kafka.controller.KafkaController";
    let cases = [
        ("root", 0, Some("trace"), 40, "Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN"),
        ("root", 0, None, 40, "Cannot set the log level of root to null as"),
        (of_kafka, 0, Some("INFO"), 40, "Logger kafka.controller.KafkaController does not exist!"),
        ("root", 1, None, 42, "Removing the log level of the root logger is not allowed"),
        ("root", 2, Some("INFO"), 42, "APPEND operation is not allowed for the BROKER_LOGGER resource"),
        ("root", 3, Some("INFO"), 42, "SUBTRACT operation is not allowed for the BROKER_LOGGER resource"),
        ("root", 4, Some("INFO"), 42, "Unknown operation type 4 is not allowed for the BROKER_LOGGER"),
    ];
    for (name, operation, value, code, why) in cases {
        let configs = [("tidemark", 0, Some("ERROR")), (name, operation, value)];
        let (told, message) = alter_levels(&loggers, "1", &configs, false);
        assert!(told == code && message.contains(why), "{told} {message:?} for {why:?}");
    }
    let expected = "Unexpected node id. Expected 1, but received 2".to_owned();
    assert_eq!(alter_levels(&loggers, "2", &[], false), (42, expected));
    assert_eq!(alter_levels(&loggers, "", &[], false).0, 42);
    for other in ["2", "", "one"] {
        assert_eq!(describe(Some(&loggers), BrokerId(1), other, &|_| true).unwrap_err().0 as i16, 42);
    }
    assert!(loggers.0.load().is_empty());
}

/// Whether the file, or any file below the directory, writes to the log.
#[allow(clippy::disallowed_methods, reason = "reads this crate's source")]
fn writes_log(path: &std::path::Path) -> bool {
    match std::fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| writes_log(&entry.unwrap().path())),
        Err(_) => std::fs::read_to_string(path).is_ok_and(|text| text.contains("use tracing::")),
    }
}

#[test]
fn loggers_are_the_modules_that_write_to_the_log() {
    let source = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let modules =
        include_str!("../../lib.rs").lines().filter_map(|line| line.strip_prefix("mod ")?.strip_suffix(';'));
    let mut logging: Vec<&str> = modules
        .filter(|name| writes_log(&source.join(name)) || writes_log(&source.join(format!("{name}.rs"))))
        .collect();
    // The binary maps the modules of the crates below the server to these names.
    logging.extend(["kraft", "shard", "storage", "support"]);
    logging.sort_unstable();
    let named = NAMES.iter().filter_map(|name| name.strip_prefix("tidemark_server."));
    let named: Vec<&str> = named.filter(|name| *name != "security.audit").collect();
    assert!(!named.is_empty());
    assert_eq!(named, logging);
    assert!(NAMES[1..].is_sorted());
    assert!(module_path!().starts_with("tidemark_server::handlers"));
}
