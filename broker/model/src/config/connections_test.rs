//! Tests the connection limits.

use super::*;
use crate::config::{BrokerSettings, Overrides, check_dynamic};

#[test]
fn overrides_accept_host_names_and_addresses() {
    let read = overrides("app:100, 10.0.0.1:0,::1:7,[fe80::1]:8,").unwrap();
    let read: Vec<(&str, usize)> = read.iter().map(|(host, count)| (host.as_str(), *count)).collect();
    assert_eq!(read, [("app", 100), ("10.0.0.1", 0), ("::1", 7), ("fe80::1", 8)]);
    assert_eq!(overrides(""), Ok(Vec::new()));
    for wrong in ["app", "app:", ":5", "app:many"] {
        assert!(overrides(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_listener_has_only_the_limits_with_its_prefix() {
    let (settings, notices) = BrokerSettings::from_pairs([
        ("max.connections", "100"),
        ("listener.name.plaintext.max.connections", "3"),
        ("listener.name.plaintext.max.connection.creation.rate", "7"),
    ])
    .unwrap();
    assert_eq!(notices, []);
    let none = Overrides::new();
    let layers = Layers::fixed(&settings.given, &none);
    assert_eq!(
        ListenerLimits::of(&layers, "PLAINTEXT"),
        ListenerLimits { max: Some(3), per_second: Some(7) }
    );
    assert_eq!(ListenerLimits::of(&layers, "OTHER"), ListenerLimits { max: None, per_second: None });

    let cluster = Overrides::from([("listener.name.plaintext.max.connections".into(), "5".into())]);
    assert_eq!(check_dynamic(&cluster, true), Ok(()));
    assert_eq!(ListenerLimits::of(&Layers { cluster: &cluster, ..layers }, "PLAINTEXT").max, Some(5));
}
