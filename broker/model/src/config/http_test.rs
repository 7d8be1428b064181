//! Tests the settings of HTTP.

use super::*;

fn read(name: &str, value: &str) -> Result<HttpSettings, String> {
    let parsed = BrokerSettings::from_pairs([(name, value)]);
    parsed.map(|(settings, _)| settings.http()).map_err(|error| error.to_string())
}

#[test]
fn extra_ports_name_a_kafka_listener() {
    let http = read(LISTENERS, "PLAINTEXT://:8081,plaintext://localhost:8082").unwrap();
    let listeners: Vec<String> = http.listeners.iter().map(Listener::to_string).collect();
    assert_eq!(listeners, ["PLAINTEXT://:8081", "PLAINTEXT://localhost:8082"]);
    for value in ["http://localhost:8081", "CONTROLLER://localhost:8081"] {
        let error = read(LISTENERS, value).unwrap_err();
        assert!(error.contains("whose security applies: PLAINTEXT"), "{error}");
    }
    assert!(read(LISTENERS, "localhost:8081").is_err());
}

#[test]
fn allowed_hosts_are_names_or_wildcards() {
    assert_eq!(read(ALLOWED_HOSTS, "a.example, *.b.example,*").unwrap().allowed_hosts.len(), 3);
    for value in ["http://a.example", "a.example:9092", "*a.example", "*.", "*.."] {
        assert!(read(ALLOWED_HOSTS, value).is_err(), "{value}");
    }
}
