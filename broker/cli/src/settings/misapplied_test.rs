//! Tests which misspelt and misplaced settings stop a start.

use crate::settings::tests::{loaded, refusal};

const NODE: &str = "listeners=CLIENT://:1,SASL_SSL://:2,OPEN://:3
listener.security.protocol.map=CLIENT:SSL,SASL_SSL:SASL_SSL,OPEN:PLAINTEXT,SSL:SSL,CONTROLLER:SSL,ELSEWHERE:SSL
sasl.enabled.mechanisms=SCRAM-SHA-256
";

#[test]
fn restriction_that_would_not_apply_is_refused_with_the_right_name() {
    let client_auth = "name it listener.name.client.ssl.client.auth,";
    for (line, remedy) in [
        ("authorizer.class=a.B", "name it authorizer.class.name,"),
        ("authoriser.class.name=a.B", "name it authorizer.class.name,"),
        ("KAFKA_AUTHORIZER_CLASS_NAME=a.B", "name it authorizer.class.name,"),
        ("listener.name.client.authorizer.class.name=a.B", "name it authorizer.class.name,"),
        ("create.topic.policy.class=a.B", "name it create.topic.policy.class.name,"),
        ("controller.quorum.voter=1@a:1", "name it controller.quorum.voters,"),
        ("ssl.client.auht=required", "name it ssl.client.auth,"),
        ("ssl.client.authentication=REQUIRED", "name it ssl.client.auth,"),
        ("ssl.ca.location=/ca.pem", "name it ssl.truststore.location,"),
        ("listener.name.CLIENT.ssl.client.auth=required", client_auth),
        ("listener.name.clinet.ssl.client.auth=required", client_auth),
        ("listener.name.ssl.ssl.client.auth=required", client_auth),
        ("listeners.client.ssl.client.auth=required", client_auth),
        ("client.ssl.client.auth=required", client_auth),
        ("listener.name.client.plain.ssl.client.auth=required", client_auth),
        (
            "listener.name.sasl.ssl.ssl.client.auth=required",
            "name it listener.name.sasl_ssl.ssl.client.auth,",
        ),
        (
            "listener.name.sasl_ssl.scram.sha.256.connections.max.reauth.ms=5",
            "sasl_ssl.scram-sha-256.connections",
        ),
        ("listener.name.open.ssl.client.auth=required", "listener OPEN is PLAINTEXT"),
        ("listener.name.open.plain.sasl.jaas.config=entry;", "listener OPEN is PLAINTEXT"),
        ("listener.name.open.security.protocol=SSL", "a client's setting"),
    ] {
        let error = refusal(&format!("{NODE}{line}"), &[]);
        let name = line.split_once('=').unwrap().0;
        let is_named = error.contains(name) || error.contains("the setting in line 4");
        assert!(is_named && error.contains(remedy), "{line}: {error}");
    }
}

#[test]
fn setting_that_would_restrict_nothing_more_is_accepted() {
    for lines in [
        "ssl.client.auht=none",
        "ssl.client.auht=required\nssl.client.auth=required",
        "listener.name.elsewhere.ssl.client.auth=required",
        "listener.name.controller.ssl.client.auth=required",
        "listener.name.removed.plain.sasl.jaas.config=entry;",
        "listener.name.client.ssl.protocol=TLSv1.3",
        "confluent.metrics.reporter.ssl.truststore.location=/ca",
        "jmx.ssl.truststore.location=/ca",
        "zookeeper.ssl.truststore.location=/ca",
        "confluent.http.server.listeners=https://sasl:1",
        "security.protocol=SSL",
        "super.user=User:admin",
    ] {
        assert!(loaded(&format!("{NODE}{lines}"), false, &[], &[]).is_ok(), "{lines}");
    }
    assert!(loaded("ssl.client.auth=required\nssl.client.auht=required", false, &[], &[]).is_ok());
}

#[test]
fn controller_listener_of_a_secured_node_needs_a_protocol() {
    let listeners = "listeners=SSL://:1,CONTROLLER://:2\nlistener.security.protocol.map=SSL:SSL";
    assert!(refusal(listeners, &[]).contains("controller listener CONTROLLER has no security protocol"));
    assert!(loaded(&format!("{listeners},CONTROLLER:PLAINTEXT"), false, &[], &[]).is_ok());
    assert!(loaded("listeners=PLAINTEXT://:1,CONTROLLER://:2", false, &[], &[]).is_ok());
}

#[test]
fn one_message_names_the_problems_of_all_checks() {
    let text =
        format!("{NODE}num.partitions=x\nssl.client.auht=required\ncreate.topic.policy.class.name=a.B");
    let error = refusal(&text, &[("KAFKA_OPTS", "-Docsp.enable=true"), ("KAFKA_CLIENT_USERS", "a")]);
    for name in ["num.partitions", "auht", "topic.policy", "ocsp.enable", "KAFKA_CLIENT_PASSWORDS"] {
        assert!(error.contains(name), "{name}: {error}");
    }
}
