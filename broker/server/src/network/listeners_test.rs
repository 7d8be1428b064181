//! Tests for validating and advertising listeners.

use super::*;

fn settings(pairs: &[(&str, &str)]) -> BrokerSettings {
    let pairs = pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
    BrokerSettings::from_pairs(pairs).expect("settings that parse").0
}

fn advertised_for(settings: &BrokerSettings, bound: &str) -> Vec<String> {
    let bound: Vec<SocketAddr> = bound.split(' ').map(|bound| bound.parse().expect("an address")).collect();
    let text = |at: NodeEndpoint| format!("{}://{}:{}", at.name, at.host, at.port);
    advertised_endpoints(settings, &bound).into_iter().map(text).collect()
}

#[test]
fn host_of_the_listener_and_the_bound_port_are_advertised_by_default() {
    for host in ["localhost", "tide.example", "127.0.0.1"] {
        let settings = settings(&[("listeners", &format!("PLAINTEXT://{host}:0"))]);
        assert_eq!(check(&settings), Ok(()));
        assert_eq!(advertised_for(&settings, "127.0.0.1:4000"), [format!("PLAINTEXT://{host}:4000")]);
    }
}

#[test]
fn controller_listeners_are_not_advertised_to_clients() {
    let settings = settings(&[
        ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
        ("advertised.listeners", "PLAINTEXT://tide.example:0,CONTROLLER://localhost:9093"),
    ]);
    assert_eq!(check(&settings), Ok(()));
    assert_eq!(advertised_for(&settings, "0.0.0.0:9092"), ["PLAINTEXT://tide.example:9092"]);
}

#[test]
fn wildcard_listener_requires_advertised_listeners() {
    for wildcard in ["PLAINTEXT://0.0.0.0:9092", "PLAINTEXT://[::]:9092", "PLAINTEXT://:9092"] {
        let why = check(&settings(&[("listeners", wildcard)])).expect_err(wildcard);
        assert!(why.contains("advertised.listeners"), "{why}");
    }
}

#[test]
fn wildcard_advertised_listener_is_rejected() {
    let mut wildcard = settings(&[("listeners", "PLAINTEXT://0.0.0.0:9092")]);
    // The binary fills in unset advertised listeners in the same way.
    wildcard.advertised_listeners = wildcard.listeners.clone();
    assert!(check(&wildcard).expect_err("a wildcard address").contains("0.0.0.0"));
}

#[test]
fn advertised_listener_must_be_in_listeners() {
    let named = |advertised| {
        check(&settings(&[
            ("listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"),
            ("advertised.listeners", advertised),
        ]))
    };
    assert!(named("OUTSIDE://tide.example:9092").expect_err("an unknown listener name").contains("OUTSIDE"));
    assert!(named("CONTROLLER://tide.example:9093").is_err(), "no listener for clients");
    assert_eq!(named("PLAINTEXT://tide.example:9092"), Ok(()));
}

#[test]
fn advertised_listeners_are_matched_by_name() {
    let pairs = [
        ("listeners", "INSIDE://0.0.0.0:9092,OUTSIDE://0.0.0.0:0,SECRET://127.0.0.1:9094"),
        ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,SECRET:PLAINTEXT"),
        ("inter.broker.listener.name", "INSIDE"),
        ("advertised.listeners", "OUTSIDE://localhost:0,INSIDE://broker:9092"),
    ];
    let several = settings(&pairs);
    assert_eq!(check(&several), Ok(()));
    let endpoints = advertised_for(&several, "0.0.0.0:9092 0.0.0.0:4000 127.0.0.1:9094");
    assert_eq!(endpoints, ["INSIDE://broker:9092", "OUTSIDE://localhost:4000"]);
    let within = settings(&[&pairs[..3], &[("advertised.listeners", "OUTSIDE://localhost:0")]].concat());
    assert!(check(&within).expect_err("the inter-broker listener is missing").contains("INSIDE"));
}

#[test]
fn default_loopback_listener_is_rejected_with_remote_controller() {
    let broker = |voters: &str, more: &[(&str, &str)]| {
        let pairs = [("process.roles", "broker"), ("node.id", "4"), ("controller.quorum.voters", voters)];
        settings(&[&pairs[..], more].concat())
    };
    let elsewhere = "1@127.0.0.1:9093,2@10.0.0.2:9093";
    assert!(
        check(&broker(elsewhere, &[]))
            .expect_err("the listener is only the default")
            .starts_with("listeners is not set")
    );
    let chosen = broker(elsewhere, &[("listeners", "PLAINTEXT://localhost:9092")]);
    assert_eq!(
        (check(&chosen), unreachable_loopback_listener(&chosen).is_some()),
        (Ok(()), true),
        "an explicit loopback listener only causes a warning"
    );
    let there = [("advertised.listeners", "PLAINTEXT://10.0.0.4:9092")];
    let all_here = "1@127.0.0.1:9093,2@localhost:9094";
    for found in [broker(elsewhere, &there), broker(all_here, &[]), settings(&[])] {
        assert_eq!((check(&found), unreachable_loopback_listener(&found)), (Ok(()), None));
    }
}

#[test]
fn single_node_cluster_may_advertise_loopback() {
    let alone = settings(&[
        ("controller.quorum.voters", "1@broker:9093"),
        ("listeners", "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093"),
        ("advertised.listeners", "PLAINTEXT://localhost:9092"),
    ]);
    assert_eq!((check(&alone), unreachable_loopback_listener(&alone)), (Ok(()), None));
}
