//! Tests which JVM options stop a start.

use crate::settings::tests::{loaded, refusal};

const TLS: &str = "listeners=SSL://:1\n";

#[test]
fn restriction_of_tls_is_refused_only_on_a_node_with_tls() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "networkaddress.cache.ttl=5\nocsp.enable=true\n").unwrap();
    let in_file = format!("-Djava.security.properties=={}", file.path().display());
    for (variable, options, name) in [
        (
            "KAFKA_OPTS",
            "-Xmx1G -Dcom.sun.net.ssl.checkRevocation=TRUE -Da=b",
            "checkRevocation in KAFKA_OPTS",
        ),
        ("JAVA_TOOL_OPTIONS", "-Djdk.tls.disabledAlgorithms=\"SSLv3, TLSv1.2\"", "disabledAlgorithms"),
        ("EXTRA_ARGS", "'-Djdk.certpath.disabledAlgorithms=RSA keySize < 4096'", "disabledAlgorithms"),
        ("KAFKA_OPTS", "-Djdk.tls.server.protocols=TLSv1.3", "ssl.enabled.protocols"),
        ("KAFKA_OPTS", &in_file, "ocsp.enable in java.security.properties of KAFKA_OPTS"),
        ("KAFKA_OPTS", "-Djava.security.properties=missing", "cannot check"),
    ] {
        assert!(refusal(TLS, &[(variable, options)]).contains(name), "{options}");
        assert!(loaded("", false, &[(variable, options)], &[]).is_ok(), "{options}");
    }
}

#[test]
fn option_that_the_node_already_meets_is_accepted() {
    let text = format!("{TLS}ssl.enabled.protocols=TLSv1.3");
    for options in [
        "-Dcom.sun.net.ssl.checkRevocation=false -Dcom.redhat.fips=false -Djdk.tls.ephemeralDHKeySize=2048",
        "-Djdk.tls.disabledAlgorithms=SSLv3, TLSv1, TLSv1.2, RC4, DH keySize < 1024 -Xmx1G",
        "-Djdk.certpath.disabledAlgorithms=SHA1 usage SignedJAR & denyAfter 2019-01-01, DiffieHellman",
        "-Djdk.tls.server.protocols=TLSv1.3",
    ] {
        assert!(loaded(&text, false, &[("KAFKA_OPTS", options)], &[]).is_ok(), "{options}");
    }
}

#[test]
fn default_truststore_is_read_from_every_variable_of_the_jvm() {
    for variable in super::VARIABLES {
        let environment: super::Environment =
            [(variable, "-Djavax.net.ssl.trustStore=/ca.jks")].into_iter().collect();
        let location = ("tidemark.default.truststore.location".to_owned(), "/ca.jks".to_owned());
        assert_eq!(environment.system_settings(), [location], "{variable}");
    }
}
