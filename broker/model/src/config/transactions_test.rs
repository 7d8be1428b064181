//! Tests for invalid values of the transaction settings.

use super::*;
use crate::config::{BrokerSettings, Notice};

#[test]
fn invalid_value_of_a_formerly_ignored_setting_gives_a_warning_and_the_default() {
    let (defaults, _) = BrokerSettings::from_pairs::<&str, &str>([]).unwrap();
    for name in DEFAULT_IF_INVALID {
        for value in ["2592000000", "-1", "soon"] {
            let (settings, notices) = BrokerSettings::from_pairs([(name, value)]).unwrap();
            assert_eq!(settings.transactions, defaults.transactions, "{name}={value}");
            assert!(!settings.given.contains_key(name), "{name}={value}");
            assert_eq!(notices, [Notice::KafkaOnly(name.to_owned())]);
            assert_eq!(notices[0].why(), "using the default for settings whose value is invalid");
        }
    }
}

#[test]
fn valid_value_is_used() {
    let (settings, notices) = BrokerSettings::from_pairs([("transaction.max.timeout.ms", "5")]).unwrap();
    assert_eq!((settings.transactions.timeout_ms_max, notices), (5, Vec::new()));
}

#[test]
fn invalid_value_of_another_transaction_setting_is_an_error() {
    for name in [
        "tidemark.transaction.metadata.max.bytes",
        "transaction.state.log.min.isr",
        "transaction.state.log.replication.factor",
    ] {
        assert!(BrokerSettings::from_pairs([(name, "-1")]).is_err(), "{name}");
    }
}
