//! Tests the mapping of Java's system properties.

use super::*;

#[test]
fn truststore_and_proxies_become_settings() {
    let options = [
        "-Djavax.net.ssl.trustStore=/old",
        "-Djavax.net.ssl.trustStore=/ca.jks",
        "-Djavax.net.ssl.trustStorePassword=a=b",
        "-Dhttp.nonProxyHosts=*.internal",
        "-Dhttp.proxyHost=fd00::1",
        "-Dhttps.proxyHost=proxy",
        "-Dhttps.proxyPort=3128",
    ];
    let lines: Vec<String> =
        settings(&options).iter().map(|(name, value)| format!("{name}={value}")).collect();
    let expected = [
        "tidemark.default.truststore.location=/ca.jks",
        "tidemark.default.truststore.password=a=b",
        "tidemark.proxy.excluded.hosts=*.internal|localhost|127.*|[::1]",
        "tidemark.proxy.http=[fd00::1]:80",
        "tidemark.proxy.https=proxy:3128",
    ];
    assert_eq!(lines, expected);
    assert!(options.into_iter().all(is_read) && !is_read("-Djavax.net.ssl.keyStore=/k"));
    assert_eq!(settings(&["-Xmx1G", "-Dhttps.proxyHost=", "-Dhttps.proxyPort=3128"]), []);
}
