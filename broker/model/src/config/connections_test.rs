//! Tests parsing of `max.connections.per.ip.overrides`.

use super::*;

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
