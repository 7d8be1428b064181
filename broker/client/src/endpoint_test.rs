//! Tests for parsing and validating endpoints.

use super::*;

#[test]
fn parses_valid_endpoints_and_rejects_invalid_ones() {
    let shown = |text: &str| text.parse::<Endpoint>().map(|endpoint| endpoint.to_string());
    assert_eq!(shown("localhost"), Ok("localhost:9092".into()));
    assert_eq!(shown("10.0.0.1:9093"), Ok("10.0.0.1:9093".into()));
    assert_eq!(shown("[::1]:9093"), Ok("[::1]:9093".into()));
    assert_eq!(shown("[::1]"), Ok("[::1]:9092".into()));
    assert_eq!(shown("::1:9093"), Ok("[::1]:9093".into()));
    assert_eq!(shown("SASL_SSL://a:9093"), Ok("a:9093".into()));
    assert_eq!(shown("PLAINTEXT://[::1]:9093"), Ok("[::1]:9093".into()));
    for wrong in
        ["", "A://", "A://B://a:1", ":9092", "a:b", "a:0", "a:70000", "::1", "[::1", "[::1]9092", "a b:1"]
    {
        assert_eq!(shown(wrong), Err(EndpointError(wrong.into())), "{wrong}");
    }
    assert_eq!(Endpoint::parse_list("a:1, b:2,").unwrap().len(), 2);
    assert!(Endpoint::parse_list(" ,").is_err());
    assert!(Endpoint::parse_list("a:1,b:x").is_err());
}

#[test]
fn response_with_invalid_host_or_port_gives_no_endpoint() {
    assert_eq!(Endpoint::from_response("a", 9092), "a:9092".parse().ok());
    for (host, port) in [("", 1), ("a", 0), ("a", -1), ("a", 65_536)] {
        assert_eq!(Endpoint::from_response(host, port), None);
    }
}
