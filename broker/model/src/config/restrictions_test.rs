//! Tests which dynamic configs from Apache Kafka prevent a start.

use super::*;

#[test]
fn dynamic_restriction_must_equal_the_static_setting() {
    let pairs = [
        ("listeners", "SSL://:1,SASL_SSL://:2,PLAINTEXT://:3"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("ssl.enabled.protocols", "TLSv1.3"),
    ];
    let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
    for (name, text, is_dropped) in [
        ("listener.name.ssl.ssl.client.auth", "required", true),
        ("listener.name.ssl.ssl.client.auth", "none", false),
        ("listener.name.other.ssl.client.auth", "required", false),
        ("listener.name.ssl.ssl.enabled.protocols", "TLSv1.3", false),
        ("listener.name.ssl.ssl.truststore.location", "/applied.jks", false),
        ("listener.name.sasl_ssl.plain.sasl.jaas.config", "fewer users", true),
        ("listener.name.ssl.principal.builder.class", "com.example.Own", true),
        ("listener.security.protocol.map", "SSL:SSL,PLAINTEXT:SASL_SSL", true),
        ("listener.security.protocol.map", "ssl:ssl, OTHER:SSL", false),
        ("listeners", "SSL://:1,SASL_SSL://:2", true),
        ("num.io.threads", "4", false),
    ] {
        assert_eq!(settings.ignores_restriction(name, text), is_dropped, "{name}={text}");
    }
}

#[test]
fn every_restriction_is_a_known_setting() {
    for Restriction { config, .. } in RESTRICTIONS {
        assert!(broker_entry(config).is_some() || check_class(config, "").is_some(), "{config}");
    }
}
