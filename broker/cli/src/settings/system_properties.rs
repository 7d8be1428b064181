//! The settings that stand for Java's system properties in `KAFKA_OPTS`: the default truststore and the
//! proxies.

/// The hosts that Java adds to a non-empty `http.nonProxyHosts`.
const LOOPBACK: &str = "localhost|127.*|[::1]";

/// The properties that [`settings`] reads. A truststore's type is detected from its content.
const READ: [&str; 8] = [
    "http.nonProxyHosts",
    "http.proxyHost",
    "http.proxyPort",
    "https.proxyHost",
    "https.proxyPort",
    "javax.net.ssl.trustStore",
    "javax.net.ssl.trustStorePassword",
    "javax.net.ssl.trustStoreType",
];

fn property(option: &str) -> Option<(&str, &str)> {
    option.strip_prefix("-D")?.split_once('=')
}

/// Whether [`settings`] reads this JVM option.
pub(super) fn is_read(option: &str) -> bool {
    property(option).is_some_and(|(name, _)| READ.contains(&name))
}

/// The settings for these JVM options. As in Java, the last value of a property applies.
pub(super) fn settings(options: &[&str]) -> Vec<(String, String)> {
    let given = |name: &str| Some(options.iter().filter_map(|it| property(it)).rfind(|it| it.0 == name)?.1);
    let value = |name: &str| given(name).filter(|value| !value.is_empty());
    let proxy = |scheme: &str, default_port| {
        let host = value(&format!("{scheme}.proxyHost"))?.trim_matches(['[', ']']);
        let port = value(&format!("{scheme}.proxyPort")).unwrap_or(default_port);
        Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
    };
    let excluded = |hosts: &str| if hosts.is_empty() { String::new() } else { format!("{hosts}|{LOOPBACK}") };
    let settings = [
        ("default.truststore.location", value("javax.net.ssl.trustStore").map(str::to_owned)),
        ("default.truststore.password", value("javax.net.ssl.trustStorePassword").map(str::to_owned)),
        ("proxy.excluded.hosts", given("http.nonProxyHosts").map(excluded)),
        ("proxy.http", proxy("http", "80")),
        ("proxy.https", proxy("https", "443")),
    ];
    settings.into_iter().filter_map(|(name, value)| Some((format!("tidemark.{name}"), value?))).collect()
}

#[cfg(test)]
#[path = "system_properties_test.rs"]
mod tests;
