//! Tests the validation of dynamic configs and its Kafka-compatible messages.

use super::*;
use crate::config::table;
use std::sync::Arc;

const NEEDS_PREFIX: &str =
    "These security configs can be dynamically updated only per-listener using the listener prefix";

fn overrides(pairs: &[(&str, &str)]) -> Overrides {
    pairs.iter().map(|(name, value)| (Arc::from(*name), Arc::from(*value))).collect()
}

fn broker_error(pairs: &[(&str, &str)], cluster_wide: bool) -> String {
    check_dynamic(&overrides(pairs), cluster_wide).map_or_else(|error| error.to_string(), |()| String::new())
}

fn scope_error(scope: Scope, pairs: &[(&str, &str)]) -> String {
    check_own(scope, &overrides(pairs)).map_or_else(|error| error.to_string(), |()| String::new())
}

#[test]
fn only_read_only_configs_are_rejected() {
    for entry in table(Scope::Broker) {
        let Some(text) = entry.default else { continue };
        let error = broker_error(&[(entry.name, text)], false);
        let expected = match entry.change {
            Change::Restart => format!("Cannot update these configs dynamically: [{}]", entry.name),
            _ if entry.name.starts_with("ssl.") => format!("{NEEDS_PREFIX}: [{}]", entry.name),
            _ => String::new(),
        };
        assert_eq!(error, expected);
    }
    let two = [("log.retention.ms", "x"), ("node.id", "2"), ("log.dirs", "/a")];
    assert_eq!(broker_error(&two, true), "Cannot update these configs dynamically: [log.dirs, node.id]");
}

#[test]
fn dynamic_values_are_validated_like_static_ones() {
    let message = "Invalid value x for configuration log.retention.ms: Not a number of type LONG";
    assert_eq!(broker_error(&[("log.retention.ms", "x")], true), message);
    let message = "Invalid value 0 for configuration background.threads: Value must be at least 1";
    assert_eq!(broker_error(&[("background.threads", "0")], false), message);
}

#[test]
fn unknown_and_unsupported_names_are_rejected() {
    assert_eq!(broker_error(&[("foo.bar", "1")], false), "Configuration foo.bar is not known");
    assert_eq!(
        broker_error(&[("metric.reporters", "2")], false),
        "Configuration metric.reporters is not supported"
    );
}

#[test]
fn keystore_is_dynamic_for_one_listener_of_one_broker() {
    let keystore = [("listener.name.external.ssl.keystore.location", "/k")];
    assert_eq!(broker_error(&keystore, false), "");
    assert!(broker_error(&keystore, true).contains("broker id must be specified"));
}

/// CVE-2025-27817 and CVE-2025-27819.
#[test]
fn no_dynamic_config_names_a_login_module_class_or_url() {
    for config in [
        "sasl.jaas.config",
        "sasl.login.class",
        "sasl.oauthbearer.jwks.endpoint.url",
        "sasl.oauthbearer.token.endpoint.url",
        "ssl.engine.factory.class",
        "tidemark.jaas.file",
    ] {
        for prefix in ["", "listener.name.external.", "listener.name.external.oauthbearer."] {
            let name = format!("{prefix}{config}");
            let error = broker_error(&[(&name, "hunter2")], false);
            assert!(error.contains(&name) && !error.contains("hunter2"), "{name}: {error}");
        }
    }
}

#[test]
fn group_and_client_metrics_configs_are_validated() {
    assert_eq!(scope_error(Scope::Group, &[("consumer.session.timeout.ms", "50000")]), "");
    let message =
        "Invalid value 5 for configuration consumer.session.timeout.ms: Value must be at least 45000";
    assert_eq!(scope_error(Scope::Group, &[("consumer.session.timeout.ms", "5")]), message);
    let reset = |text| scope_error(Scope::Group, &[("share.auto.offset.reset", text)]);
    for text in ["earliest", "by_duration:PT1H", "by_duration:P2D", "by_duration:P1DT2H3M4.5S"] {
        assert_eq!(reset(text), "");
    }
    for text in ["none", "by_duration:P", "by_duration:PT", "by_duration:P1H", "by_duration:PT-1S"] {
        assert!(reset(text).starts_with("Invalid value"), "{text}");
    }
    assert_eq!(
        scope_error(Scope::Group, &[("retention.ms", "5")]),
        "Unknown group config name: retention.ms"
    );
    let pairs =
        [("match", "client_id=b.*,client_software_name=Java"), ("metrics", "*"), ("interval.ms", "100")];
    assert_eq!(scope_error(Scope::ClientMetrics, &pairs), "");
    for pattern in ["foo=bar", "client_id", "client_id=", "client_id=a=b"] {
        let message = format!("Illegal client matching pattern: {pattern}");
        assert_eq!(scope_error(Scope::ClientMetrics, &[("match", pattern)]), message);
    }
    let message = "Unknown client metrics configuration: nonsense";
    assert_eq!(scope_error(Scope::ClientMetrics, &[("nonsense", "1"), ("interval.ms", "x")]), message);
}
