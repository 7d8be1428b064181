//! Tests the units of rates and of config values.

use super::*;

#[test]
fn rates_take_decimal_and_binary_units() {
    let rates = ["500", "50MB", "1.5 gb/s", "2KiB"].map(|text| rate(text).unwrap());
    assert_eq!(rates, [500, 50_000_000, 1_500_000_000, 2_048]);
    for text in ["", "0", "-5", "5Mbit", "MB", "1,5MB", "inf"] {
        assert!(rate(text).is_err(), "{text}");
    }
}

#[test]
fn key_decides_the_kind_of_unit() {
    for (key, typed, number) in [
        ("retention.ms", "7d", "604800000"),
        ("segment.ms", "1h30m", "5400000"),
        ("segment.ms", "10m", "600000"),
        ("segment.bytes", "10m", "10000000"),
        ("retention.bytes", "1TiB", "1099511627776"),
        ("log.cleaner.dedupe.buffer.size", "128Mi", "134217728"),
        ("leader.replication.throttled.rate", "5MB/s", "5000000"),
    ] {
        assert_eq!(config_value(key, typed), number, "{key}={typed}");
    }
}

#[test]
fn value_without_a_unit_of_its_key_is_unchanged() {
    for (key, typed) in [
        ("retention.ms", "-1"),
        ("retention.ms", "1GB"),
        ("retention.ms", "1M"),
        ("retention.bytes", "7d"),
        ("retention.bytes", "1.5"),
        ("retention.bytes", "9223372036854775807"),
        ("retention.bytes", "1MB/s"),
        ("flush.messages", "1k"),
        ("ssl.key.password", "10MB"),
    ] {
        assert_eq!(config_value(key, typed), typed, "{key}");
    }
}
