//! Refuses the JVM options with which Kafka would reject TLS clients that Tidemark accepts.

use super::environment::Environment;
use super::file;
use super::listeners::{Given, declared, value};
use std::path::Path;

/// The variables whose options reach Kafka's JVM. A later one overrides an earlier one.
pub(super) const VARIABLES: [&str; 8] = [
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_OPTS",
    "EXTRA_ARGS",
    "_JAVA_OPTIONS",
];

/// Names a file that overrides Java's security properties.
const SECURITY_FILE: &str = "java.security.properties";

const NO_REVOCATION: &str = "Tidemark does not check revocation, so deny such principals with ACLs";
const NO_FIPS: &str = "Tidemark has no FIPS mode";
const USE_SETTINGS: &str = "restrict TLS with ssl.enabled.protocols and ssl.cipher.suites";

/// Entries of Java's lists of disabled algorithms that Tidemark never accepts, in lower case and without
/// spaces.
const NEVER_ACCEPTED: &str = "3des_ede_cbc anon des desede dh dhkeysize<1024 dhkeysize<2048 diffiehellman dsa \
    dsakeysize<1024 dsakeysize<2048 dtlsv1.0 ecdh eckeysize<224 eckeysize<256 md2 md5 md5withrsa null rc4 rsakeysize<1024 \
    rsakeysize<2048 sslv2hello sslv3 tls_rsa_* tlsv1 tlsv1.1";

/// An error for each such option, if the node uses TLS.
pub fn errors(given: &Given, environment: &Environment) -> Vec<String> {
    let mut errors = Vec::new();
    if !declared(given).iter().any(|listener| listener.protocol.uses_tls()) {
        return errors;
    }
    for variable in VARIABLES {
        for (name, text) in properties(&environment.lossy(variable)) {
            let (properties, place) = match name == SECURITY_FILE && !text.is_empty() {
                true => (file::pairs(Path::new(file::without_scheme(&text))), format!("{SECURITY_FILE} of ")),
                false => (Ok(vec![(name, text)]), String::new()),
            };
            let properties = properties.unwrap_or_else(|why| {
                errors.push(format!(
                    "cannot check the file in {place}{variable} for restrictions of TLS: {why}"
                ));
                Vec::new()
            });
            errors.extend(properties.iter().filter_map(|(name, text)| {
                let remedy = remedy(given, name, text.trim())?;
                Some(format!(
                    "{name} in {place}{variable} would be ignored: {remedy}, and remove the property"
                ))
            }));
        }
    }
    errors
}

/// The `-Dname=value` options. A value may contain spaces, so it ends where the next option starts.
fn properties(options: &str) -> Vec<(String, String)> {
    let unquoted = options.replace(['"', '\''], "");
    let spaced: String = unquoted.split_whitespace().flat_map(|word| [" ", word]).collect();
    let properties = spaced.split(" -").filter_map(|option| option.strip_prefix('D')?.split_once('='));
    properties.map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
}

/// What to do instead of a property that restricts TLS. `None` if Tidemark is as strict.
fn remedy(given: &Given, name: &str, text: &str) -> Option<&'static str> {
    let is_true = text.eq_ignore_ascii_case("true");
    let lower = text.to_ascii_lowercase().replace(' ', "");
    let entries: Vec<&str> = lower.split(',').filter(|entry| !entry.is_empty()).collect();
    let enabled = value(given, "ssl.enabled.protocols").unwrap_or("TLSv1.2,TLSv1.3").to_ascii_lowercase();
    let mut protocols = ["tlsv1.2", "tlsv1.3"].into_iter().filter(|protocol| enabled.contains(protocol));
    let (restricts, remedy) = match name {
        _ if entries.is_empty() => return None,
        "com.sun.net.ssl.checkRevocation" | "com.sun.security.enableCRLDP" | "ocsp.enable" => {
            (is_true, NO_REVOCATION)
        }
        "com.redhat.fips" | "org.bouncycastle.fips.approved_only" => (is_true, NO_FIPS),
        "jdk.certpath.disabledAlgorithms" | "jdk.tls.disabledAlgorithms" => {
            let is_off = |entry: &&str| {
                NEVER_ACCEPTED.split(' ').any(|it| it == *entry)
                    || entry.starts_with("sha1")
                    || entry.starts_with("tlsv1.") && !enabled.contains(entry)
            };
            (!entries.iter().all(is_off), USE_SETTINGS)
        }
        "jdk.tls.server.protocols" => (protocols.any(|it| !entries.contains(&it)), USE_SETTINGS),
        "jdk.tls.server.cipherSuites" => (value(given, "ssl.cipher.suites").is_none(), USE_SETTINGS),
        "jdk.tls.namedGroups" | "jdk.tls.server.SignatureSchemes" => (true, USE_SETTINGS),
        _ => return None,
    };
    restricts.then_some(remedy)
}

#[cfg(test)]
#[path = "java_security_test.rs"]
mod tests;
