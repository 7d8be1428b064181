//! The forms of addresses that Kafka accepts in each setting.

use crate::config::{BrokerSettings, Endpoint};

fn settings(pairs: &[(&str, &str)]) -> Result<BrokerSettings, String> {
    let protocols =
        [("listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT,PLAINTEXT:PLAINTEXT")];
    let pairs = protocols.iter().chain(pairs).copied();
    BrokerSettings::from_pairs(pairs).map(|(settings, _)| settings).map_err(|error| error.to_string())
}

#[test]
fn listeners_share_a_port_only_with_one_ipv4_and_one_ipv6_address() {
    for listeners in ["A://127.0.0.1:1,B://[::1]:1", "A://[fe80::1%eth0]:1,B://10.0.0.1:1", "A://:0,B://:0"] {
        assert_eq!(settings(&[("listeners", listeners)]).unwrap().listeners.len(), 2, "{listeners}");
    }
    for listeners in [
        "A://127.0.0.1:1,B://127.0.0.2:1",
        "A://[::1]:1,B://[::2]:1",
        "A://localhost:1,B://[::1]:1",
        "A://127.0.0.1:1,B://:1",
        "A://127.0.0.1:1,B://[::1]:1,C://[::2]:1",
        "A://127.0.0.1:1,B://[::1]:1,C://host:1",
    ] {
        let error = settings(&[("listeners", listeners)]).unwrap_err();
        assert!(error.contains("Each listener must have a different port"), "{listeners}: {error}");
    }
}

#[test]
fn every_setting_accepts_an_ipv6_address_without_brackets() {
    let settings = settings(&[
        ("listeners", "A://::1:1,CONTROLLER://::1:2"),
        ("advertised.listeners", "A://::1:3"),
        ("controller.quorum.voters", "1@::1:4"),
        ("controller.quorum.bootstrap.servers", "::1:5"),
        ("tidemark.http.listeners", "A://::1:6"),
    ])
    .unwrap();
    let found = [
        &settings.listeners[0].endpoint,
        &settings.controller_listeners[0].endpoint,
        &settings.advertised_listeners[0].endpoint,
        &settings.quorum_voters[0].endpoint,
        &settings.quorum_bootstrap_servers[0],
        &settings.http().listeners[0].endpoint,
    ];
    for (port, endpoint) in (1..).zip(found) {
        assert_eq!(*endpoint, Endpoint { host: "::1".to_owned(), port });
    }
}

#[test]
fn addresses_of_controllers_may_have_a_listener_name() {
    let settings = settings(&[
        ("controller.quorum.voters", "1@CONTROLLER://a:1"),
        ("controller.quorum.bootstrap.servers", "CONTROLLER://[::1]:2"),
    ])
    .unwrap();
    assert_eq!(settings.quorum_voters[0].endpoint.to_string(), "a:1");
    assert_eq!(settings.quorum_bootstrap_servers[0].to_string(), "[::1]:2");
    for text in ["A://B://a:1", "A B://a:1", "A://a"] {
        assert_eq!(Endpoint::parse_remote(text), None, "{text}");
    }
}
