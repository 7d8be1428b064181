//! Tests which security settings prevent startup and which are only reported.

use super::*;
use crate::config::{BrokerSettings, Notice};

#[test]
fn every_security_default_of_kafka_is_harmless() {
    let rows = include_str!("../../testdata/kafka-4.3.0-configs.tsv").lines();
    let mut checked = 0;
    for row in rows.map(|line| line.split('\t').collect::<Vec<_>>()) {
        if row[0] == "broker" && is_security_setting(row[1]) && row[3] != "null" {
            let default = row[3].trim_matches(['[', ']']).trim_start_matches("class ");
            assert!(!requires_security(row[1], default), "{row:?}");
            checked += 1;
        }
    }
    assert!(checked > 40, "{checked}");
}

#[test]
fn harmless_value_is_accepted_and_reported_as_ignored() {
    for (name, text) in [
        ("ssl.client.auth", "NONE "),
        ("security.protocol", "plaintext"),
        ("ssl.keystore.location", ""),
        ("ssl.protocol", "TLSv1.2"),
        ("allow.everyone.if.no.acl.found", "true"),
        ("listener.name.internal.ssl.client.auth", "none"),
        ("listener.name.internal.max.connections", "100"),
    ] {
        let (_, notices) = BrokerSettings::from_pairs([(name, text)]).expect(name);
        assert_eq!(notices, [Notice::KafkaOnly(name.to_owned())]);
    }
}

#[test]
fn value_that_requires_security_is_rejected() {
    for (name, text) in [
        ("ssl.client.auth", "required"),
        ("security.protocol", "SSL"),
        ("sasl.enabled.mechanisms", "GSSAPI,PLAIN"),
        ("super.users", "User:admin"),
        ("delegation.token.secret.key", "k"),
        ("listener.name.external.plain.sasl.jaas.config", "module required;"),
        ("listener.name.external.ssl.keystore.location", "/k"),
    ] {
        assert_eq!(BrokerSettings::from_pairs([(name, text)]), Err(unsupported(&[name])));
    }
}

#[test]
fn error_names_every_rejected_setting_and_no_password() {
    let pairs = [
        ("ssl.key.password", "hunter2"),
        ("super.users", "User:admin"),
        ("num.partitions", "0"),
        ("node.id", "one"),
        ("listeners", "SSL://:1,SASL_SSL://:2"),
    ];
    let message = BrokerSettings::from_pairs(pairs).unwrap_err().to_string();
    for part in ["ssl.key.password, super.users", "num.partitions", "node.id", "Listener SSL", "SASL_SSL"] {
        assert!(message.contains(part), "{part}: {message}");
    }
    assert!(!message.contains("hunter2"), "{message}");
}
