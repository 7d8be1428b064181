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
fn what_is_bound_is_told_when_nothing_else_is_advertised() {
    let settings = settings(&[("listeners", "PLAINTEXT://localhost:0")]);
    assert_eq!(check(&settings), Ok(()));
    assert_eq!(advertised_for(&settings, "127.0.0.1:4000"), ["PLAINTEXT://127.0.0.1:4000"]);
}

#[test]
fn what_is_advertised_is_told_without_the_controllers() {
    let settings = settings(&[
        ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
        ("advertised.listeners", "PLAINTEXT://tide.example:0,CONTROLLER://localhost:9093"),
    ]);
    assert_eq!(check(&settings), Ok(()));
    assert_eq!(advertised_for(&settings, "0.0.0.0:9092"), ["PLAINTEXT://tide.example:9092"]);
}

#[test]
fn an_address_that_nobody_can_connect_to_is_not_told() {
    for wildcard in ["PLAINTEXT://0.0.0.0:9092", "PLAINTEXT://[::]:9092", "PLAINTEXT://:9092"] {
        let why = check(&settings(&[("listeners", wildcard)])).expect_err(wildcard);
        assert!(why.contains("advertised.listeners"), "{why}");
    }
}

#[test]
fn nor_is_it_advertised() {
    let mut wildcard = settings(&[("listeners", "PLAINTEXT://0.0.0.0:9092")]);
    // The binary fills in unset advertised listeners in the same way.
    wildcard.advertised_listeners = wildcard.listeners.clone();
    assert!(check(&wildcard).expect_err("every interface").contains("0.0.0.0"));
}

#[test]
fn an_advertised_listener_must_be_one() {
    let named = |advertised| {
        check(&settings(&[
            ("listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"),
            ("advertised.listeners", advertised),
        ]))
    };
    assert!(named("OUTSIDE://tide.example:9092").expect_err("another name").contains("OUTSIDE"));
    assert!(named("CONTROLLER://tide.example:9093").is_err(), "none for clients");
    assert_eq!(named("PLAINTEXT://tide.example:9092"), Ok(()));
}

#[test]
fn each_listener_is_told_by_its_name() {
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
    assert!(check(&within).expect_err("where other brokers come").contains("INSIDE"));
}

#[test]
fn a_broker_is_not_on_loopback_by_default_when_a_controller_is_elsewhere() {
    let broker = |voters: &str, more: &[(&str, &str)]| {
        let pairs = [("process.roles", "broker"), ("node.id", "4"), ("controller.quorum.voters", voters)];
        settings(&[&pairs[..], more].concat())
    };
    let elsewhere = "1@127.0.0.1:9093,2@10.0.0.2:9093";
    assert!(check(&broker(elsewhere, &[])).expect_err("nobody chose it").starts_with("listeners is not set"));
    let chosen = broker(elsewhere, &[("listeners", "PLAINTEXT://localhost:9092")]);
    assert_eq!(
        (check(&chosen), unreachable_loopback_listener(&chosen).is_some()),
        (Ok(()), true),
        "it is told, and may be meant"
    );
    let there = [("advertised.listeners", "PLAINTEXT://10.0.0.4:9092")];
    let all_here = "1@127.0.0.1:9093,2@localhost:9094";
    for found in [broker(elsewhere, &there), broker(all_here, &[]), settings(&[])] {
        assert_eq!((check(&found), unreachable_loopback_listener(&found)), (Ok(()), None));
    }
}

#[test]
fn a_node_that_is_a_cluster_by_itself_may_be_on_loopback() {
    let alone = settings(&[
        ("controller.quorum.voters", "1@broker:9093"),
        ("listeners", "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093"),
        ("advertised.listeners", "PLAINTEXT://localhost:9092"),
    ]);
    assert_eq!((check(&alone), unreachable_loopback_listener(&alone)), (Ok(()), None));
}
