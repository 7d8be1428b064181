//! Tests of parsing the TLS settings.

use super::*;
use crate::fixtures::*;

#[test]
fn host_verification_is_off_only_if_the_setting_says_so() {
    assert!(TlsSettings::default().verify_host);
    for (value, verify) in [("HTTPS", true), ("", false), (" ", false), ("none", false)] {
        assert_eq!(settings(&format!("endpoint.identification.algorithm={value}")).verify_host, verify);
    }
}

#[test]
fn unsupported_protocols_and_suites_are_ignored_with_a_warning() {
    let suites = "TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
    let parsed = settings(&format!("enabled.protocols=TLSv1.3,TLSv1.2,TLSv1.1;cipher.suites={suites}"));
    assert_eq!(parsed.versions(), [&TLS12]);
    assert_contains(&parsed.warnings()[0], r#"["TLSv1.1", "TLS_RSA_WITH_AES_128_CBC_SHA"]"#);
    assert_eq!(settings("cipher.suites=TLS_AES_256_GCM_SHA384").versions(), [&TLS13]);
}

#[test]
fn an_invalid_setting_is_named() {
    for (pairs, setting) in [
        ("client.auth=true", "ssl.client.auth"),
        ("enabled.protocols=TLSv1.1", "ssl.enabled.protocols"),
        ("enabled.protocols=TLSv1.2;cipher.suites=TLS_AES_128_GCM_SHA256", "ssl.cipher.suites"),
        ("endpoint.identification.algorithm=ldaps", "ssl.endpoint.identification.algorithm"),
        ("keystore.location=a;keystore.key=b", "ssl.keystore.location"),
        ("certificate.location=a", "ssl.certificate.location"),
    ] {
        assert_eq!(TlsSettings::parse(lookup(pairs)).unwrap_err().setting, setting);
    }
}

#[test]
fn secrets_are_not_printed() {
    let parsed = settings("keystore.key=a-secret;key.password=a-secret");
    let error = TlsSettings::parse(lookup("keystore.location=-----BEGIN a-secret")).unwrap_err();
    assert!(!format!("{parsed:?} {error:?}").contains("-secret"));
}

#[test]
fn a_key_in_the_wrong_setting_is_not_printed() {
    let lines: Vec<_> = text("pkcs8.key").lines().collect();
    let (pem, digits) = (lines.join(" "), lines[1..lines.len() - 1].concat());
    for pairs in [
        format!("client.auth=requiredssl.keystore.key={pem}"),
        format!("enabled.protocols=TLSv1.3,TLSv1.2ssl.keystore.key={pem}"),
        format!("keystore.location={digits}"),
        format!("keystore.location={}", &pem["-----BEGIN".len()..]),
        format!("keystore.key={digits}"),
        format!("keystore.key={}", pem.replace("PRIVATE KEY", "CERTIFICATE")),
        format!("keystore.key={}", pem.replace("-----END", "")),
    ] {
        let message = match TlsSettings::parse(lookup(&pairs)) {
            Ok(parsed) => format!("{:?} {}", parsed.warnings(), try_acceptor(&pairs, &[]).unwrap_err()),
            Err(error) => error.to_string(),
        };
        assert!(!message.contains(&lines[2][..16]), "{message}");
    }
}
