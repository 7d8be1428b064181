//! Tests the security settings with the properties files of secured Kafka clusters.

use super::*;
use crate::config::{Layers, Notice, properties, shown};
use crate::security::ScramMechanism;

const SECURED: &str = "\
process.roles=broker,controller
controller.quorum.voters=1@a:9093
listeners=CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093
listener.security.protocol.map=client:SASL_SSL,INTERNAL:ssl,CONTROLLER:SASL_PLAINTEXT
inter.broker.listener.name=INTERNAL
ssl.keystore.location=/all.jks
ssl.keystore.password=hunter2
ssl.client.auth=required
ssl.endpoint.identification.algorithm=
listener.name.client.ssl.keystore.location=/client.jks
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.sasl.enabled.mechanisms=PLAIN
listener.name.controller.plain.sasl.jaas.config=PlainLoginModule required password=\"hunter2\";
connections.max.reauth.ms=9
listener.name.client.scram-sha-512.connections.max.reauth.ms=5
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
super.users=User:CN=a,O=b; User:admin
delegation.token.secret.key=hunter2
";

fn parse(text: &str) -> Result<(BrokerSettings, Vec<Notice>), String> {
    BrokerSettings::from_pairs(properties::parse(text).unwrap()).map_err(|error| error.to_string())
}

fn secured(more: &str) -> BrokerSettings {
    parse(&format!("{SECURED}{more}")).unwrap().0
}

#[test]
fn secured_kafka_properties_are_read_without_notices() {
    let (settings, notices) = parse(SECURED).unwrap();
    assert_eq!(notices, []);
    let security = settings.security();
    let protocols = ["CLIENT", "INTERNAL", "CONTROLLER"].map(|name| security.protocol(name).name());
    assert_eq!(protocols, ["SASL_SSL", "SSL", "SASL_PLAINTEXT"]);
    assert_eq!(security.inter_broker_mechanism, None);
    assert_eq!(security.controller_mechanism, Some(SaslMechanism::Plain));
    assert_eq!(security.early_start_listeners, ["CONTROLLER"]);
    let users = BTreeSet::from([KafkaPrincipal::user("CN=a,O=b"), KafkaPrincipal::user("admin")]);
    assert_eq!(security.authorizer, Some(AuthorizerSettings { super_users: users, allow_if_no_acl: false }));
}

#[test]
fn mechanism_and_listener_prefixes_take_precedence() {
    let security = secured("").security();
    let (client, internal) = (security.listener("CLIENT"), security.listener("INTERNAL"));
    assert_eq!(client.get("ssl.keystore.location"), Some("/client.jks"));
    assert_eq!(internal.get("ssl.keystore.location"), Some("/all.jks"));
    assert_eq!(internal.get("ssl.endpoint.identification.algorithm"), Some(""));
    assert_eq!((client.get("ssl.client.auth"), internal.get("ssl.client.auth")), (None, Some("required")));
    let scram = SaslMechanism::Scram(ScramMechanism::Sha512);
    assert_eq!((client.mechanisms(), internal.mechanisms()), (vec![scram, SaslMechanism::Plain], vec![]));
    assert_eq!((client.reauth_ms(scram), client.reauth_ms(SaslMechanism::Plain)), (Some(5), Some(9)));
}

#[test]
fn only_the_listeners_own_stores_are_dynamic() {
    let dynamic = [
        ("listener.name.client.ssl.keystore.location", "/new.jks"),
        ("listener.name.client.plain.sasl.jaas.config", "JndiLoginModule required;"),
        ("listener.name.internal.ssl.truststore.location", "/other.jks"),
        ("ssl.truststore.location", "/other.jks"),
    ];
    let dynamic = dynamic.into_iter().map(|(name, text)| (name.into(), text.into())).collect();
    let client = secured("").security().listener("CLIENT").with_dynamic(&dynamic);
    assert_eq!(client.get("ssl.keystore.location"), Some("/new.jks"));
    assert_eq!(
        (client.get("ssl.truststore.location"), client.jaas_config(SaslMechanism::Plain)),
        (None, None)
    );
}

#[test]
fn inter_broker_protocol_selects_the_listener() {
    let (settings, _) =
        parse("listeners=PLAINTEXT://:1,SSL://:2\nsecurity.inter.broker.protocol=SSL").unwrap();
    assert_eq!(settings.inter_broker_listener, "SSL");
}

#[test]
fn settings_that_cannot_work_are_rejected_by_name() {
    for (line, part) in [
        ("sasl.enabled.mechanisms=GSSAPI,PLAIN", "Listener CLIENT enables the SASL mechanism GSSAPI"),
        ("sasl.mechanism.controller.protocol=GSSAPI", "listener CONTROLLER with GSSAPI"),
        ("sasl.mechanism.controller.protocol=SCRAM-SHA-512", "must be in sasl.enabled.mechanisms"),
        ("sasl.enabled.mechanisms=OAUTHBEARER", "endpoint.url, sasl.oauthbearer.expected.issuer, sasl."),
        ("authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "AclAuthorizer"),
        (
            "listener.name.client.plain.sasl.server.callback.handler.class=com.example.Ldap",
            "com.example.Ldap",
        ),
        ("super.users=admin", "super.users contains admin"),
        ("early.start.listeners=OTHER", "early.start.listeners contains OTHER"),
        ("security.inter.broker.protocol=SASL_SSL", "listener INTERNAL uses SSL"),
        ("listener.name.client.sasl.server.max.receive.size=x", "listener.name.client.sasl.server.max"),
        ("listener.security.protocol.map=CLIENT:TLS,INTERNAL:SSL", "security protocol TLS"),
    ] {
        let error = parse(&format!("{SECURED}{line}")).unwrap_err();
        assert!(error.contains(part) && !error.contains("hunter2"), "{line}: {error}");
    }
}

#[test]
fn every_security_default_of_kafka_is_accepted() {
    let rows = include_str!("../../testdata/kafka-4.4.0-configs.tsv").lines();
    let rows = rows.map(|line| line.split('\t').collect::<Vec<_>>());
    let defaults: Vec<(&str, &str)> = rows
        .filter(|row| row[0] == "broker" && is_security_setting(row[1]) && row[3] != "null")
        .map(|row| (row[1], row[3].trim_matches(['[', ']']).trim_start_matches("class ")))
        .collect();
    assert!(defaults.len() > 40, "{}", defaults.len());
    assert_eq!(BrokerSettings::from_pairs(defaults).unwrap().0.security().authorizer, None);
}

#[test]
fn setting_of_an_unused_feature_is_reported_whatever_its_value() {
    for (name, text) in [
        ("ssl.client.auth", "NONE "),
        ("ssl.keystore.location", "/k"),
        ("sasl.server.max.receive.size", "large"),
        ("sasl.enabled.mechanisms", ""),
        ("connection.failed.authentication.delay.ms", "-1"),
        ("allow.everyone.if.no.acl.found", "yes"),
        ("listener.name.internal.ssl.client.auth", "none"),
    ] {
        let (_, notices) = BrokerSettings::from_pairs([(name, text)]).expect(name);
        assert_eq!(notices, [Notice::WithoutEffect(name.to_owned())]);
    }
    let misspelt = "listener.name.CLIENT.ssl.client.auth";
    let (_, notices) = parse(&format!("{SECURED}{misspelt}=required")).unwrap();
    assert_eq!(notices, [Notice::WithoutEffect(misspelt.to_owned())]);
}

#[test]
fn passwords_are_in_no_debug_output_or_listing() {
    let (settings, none) = (secured(""), Overrides::new());
    let (security, layers) = (settings.security(), Layers::fixed(&settings.given, &none));
    let listed = (layers.broker_entries(), layers.listener_entries());
    let logged: Vec<&str> = settings.given.iter().map(|(name, text)| shown(name, text)).collect();
    let text = format!("{settings:?} {security:?} {:?} {listed:?} {logged:?}", security.listener("CLIENT"));
    assert!(text.contains("/client.jks") && !text.contains("hunter2"), "{text}");
    let password = listed.0.iter().find(|entry| entry.name == "ssl.keystore.password").unwrap();
    assert_eq!((password.sensitive, &password.value), (true, &None));
}

#[test]
fn issuer_and_audience_may_be_unset_only_with_their_own_opt_out() {
    let oauth = |lines: &[&str]| {
        let enabled = "sasl.enabled.mechanisms=OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=file:/keys\n";
        let prefix = "listener.name.client.oauthbearer.sasl.oauthbearer";
        let lines: Vec<String> = lines.iter().map(|line| format!("{prefix}.{line}\n")).collect();
        let (settings, notices) = parse(&format!("{SECURED}{enabled}{}", lines.concat())).ok()?;
        assert_eq!(notices, []);
        let oauth = settings.security().listener("CLIENT").oauthbearer().unwrap();
        Some(format!("{}/{}", oauth.issuer, oauth.audiences.concat()))
    };
    let (issuer, any_issuer) = ("expected.issuer=i", "allow.unverified.issuer=true");
    let (audience, any_audience) = ("expected.audience=a", "allow.unverified.audience=true");
    assert_eq!(oauth(&[issuer, any_audience]).as_deref(), Some("i/"));
    assert_eq!(oauth(&[any_issuer, audience]).as_deref(), Some("/a"));
    assert_eq!(oauth(&[issuer, any_issuer, audience, any_audience]).as_deref(), Some("i/a"));
    assert_eq!(oauth(&[issuer, any_issuer]), None);
    assert_eq!(oauth(&[audience, any_audience]), None);
    assert_eq!(oauth(&[issuer, "allow.unverified.audience=false"]), None);
}

#[test]
fn default_truststore_applies_to_listeners_without_their_own() {
    let settings = secured(
        "tidemark.default.truststore.location=/default\ntidemark.default.truststore.password=changeit\n\
         listener.name.client.ssl.truststore.location=/own",
    );
    let store = |name: &str| {
        let listener = settings.security().listener(name);
        ["location", "password"]
            .map(|part| listener.get(&format!("ssl.truststore.{part}")).map(str::to_owned))
    };
    assert_eq!(store("INTERNAL"), [Some("/default".to_owned()), Some("changeit".to_owned())]);
    assert_eq!(store("CLIENT"), [Some("/own".to_owned()), None]);
}
