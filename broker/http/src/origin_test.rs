//! Tests the checks of `Host`, `Origin` and `Sec-Fetch-Site`.

use super::*;

fn check(configured: &[&str], headers: &[(&'static str, &'static str)]) -> Result<(), String> {
    let hosts = AllowedHosts::new(["Broker-1".to_owned()], configured.iter().map(|it| (*it).to_owned()));
    let mut map = HeaderMap::new();
    for (name, value) in headers {
        map.append(*name, HeaderValue::from_static(value));
    }
    hosts.check(&map).map_err(|error| error.message)
}

#[test]
fn host_must_be_an_address_or_a_known_name() {
    let allows = |host| check(&["proxy.example", "*.svc.example"], &[("host", host)]).is_ok();
    for host in [
        "localhost",
        "LOCALHOST.:9092",
        "app.localhost",
        "192.0.2.1:9092",
        "[::1]",
        "[::1]:9092",
        "broker-1:1",
        "proxy.example",
        "a.b.svc.example:80",
    ] {
        assert!(allows(host), "{host}");
    }
    for host in [
        "",
        "other.example",
        "localhost.other.example",
        "127.0.0.1.other.example",
        "localhost:1@other.example",
        "other.example/.localhost",
        "xproxy.example",
        "xsvc.example",
        "[other.example]",
    ] {
        assert!(!allows(host), "{host}");
    }
    assert_eq!(check(&["*"], &[("host", "other.example")]), Ok(()));
    assert_eq!(check(&[], &[]), Ok(()));
}

#[test]
fn error_names_the_host_and_the_setting() {
    let error = check(&[], &[("host", "localhost"), ("host", "kafka.example:9092")]).unwrap_err();
    assert!(error.contains("kafka.example:9092") && error.contains(SETTING), "{error}");
}

#[test]
fn origin_must_equal_the_host_or_be_configured_by_its_exact_name() {
    let configured = ["*", "*.svc.example", "proxy.example"];
    let allows = |origin| check(&configured, &[("host", "localhost:9092"), ("origin", origin)]).is_ok();
    for origin in ["http://localhost:9092", "https://proxy.example", "https://proxy.example:8443"] {
        assert!(allows(origin), "{origin}");
    }
    for origin in [
        "null",
        "http://localhost:3000",
        "http://192.0.2.1",
        "http://broker-1",
        "http://a.svc.example",
        "http://*",
    ] {
        assert!(!allows(origin), "{origin}");
    }
}

#[test]
fn request_that_another_site_causes_is_rejected_without_an_origin() {
    for (site, is_allowed) in
        [("none", true), ("same-origin", true), ("same-site", false), ("cross-site", false)]
    {
        assert_eq!(
            check(&[], &[("host", "localhost"), ("sec-fetch-site", site)]).is_ok(),
            is_allowed,
            "{site}"
        );
    }
}
