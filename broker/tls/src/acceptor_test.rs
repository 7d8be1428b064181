//! Tests of client authentication and of the checks before a rotation.

use super::*;
use crate::Authority;
use crate::fixtures::*;

#[test]
fn the_subject_is_what_java_prints() {
    let server = acceptor("keystore.location=sec1.pem;client.auth=requested");
    let subject =
        connect(&server, &connector("keystore.location=subject.pem"), "localhost").unwrap().unwrap();
    assert_eq!(subject, include_str!("../fixtures/subject.txt").trim_end());
}

#[test]
fn a_client_certificate_is_requested_and_required_as_configured() {
    let server = |auth: &str| acceptor(&format!("keystore.location=sec1.pem;client.auth={auth}"));
    assert_eq!(connect(&server("none"), &connector("keystore.location=sec1.pem"), "localhost"), Ok(None));
    assert_eq!(connect(&server("requested"), &connector(""), "localhost"), Ok(None));
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let client = connector(&format!("enabled.protocols={protocol}"));
        let [server, client] = connect(&server("required"), &client, "localhost").unwrap_err();
        assert_contains(server, "the client sent no certificate");
        assert_contains(client, "the server requires a client certificate");
    }
}

#[test]
fn a_rotation_keeps_the_subject_and_the_names_unless_changes_are_allowed() {
    let authority = Authority::generate("ca", NOW_MS, 1).unwrap();
    let issue = |name: &str, hosts: &[&str], pairs: &str| {
        let keystore = authority.issue(name, hosts).unwrap().keystore_pem();
        try_acceptor(&format!("keystore.location=other;{pairs}"), keystore.expose().as_bytes()).unwrap()
    };
    let current = issue("node", &["a", "::1"], "");
    assert_eq!(current.check_rotation(&issue("node", &["::1", "b", "a"], "")), Ok(()));
    assert_eq!(current.check_rotation(&issue("node", &["a"], "allow.san.changes=true")), Ok(()));
    assert_eq!(current.check_rotation(&issue("other", &["a", "::1"], "allow.dn.changes=true")), Ok(()));
    let fewer = current.check_rotation(&issue("node", &["a"], "allow.dn.changes=true"));
    assert_eq!(fewer, Err(RotationError::AlternativeNames(vec!["IP:::1".to_owned()])));
    let renamed = current.check_rotation(&issue("other", &["a", "::1"], "allow.san.changes=true"));
    assert_contains(renamed.unwrap_err(), "ssl.allow.dn.changes");

    let trusting =
        connector(&format!("truststore.location=;truststore.certificates={}", authority.certificate_pem()));
    assert_eq!(connect(&current, &trusting, "[::1]"), Ok(None));
    current.check_trusted_by(&trusting, NOW_MS).unwrap();
    assert_contains(current.check_trusted_by(&connector(""), NOW_MS).unwrap_err(), "unknown CA");
}

#[test]
fn a_client_is_no_longer_trusted_once_its_ca_has_left_the_truststore() {
    let server = |ca: &str| {
        acceptor(&format!("keystore.location=sec1.pem;client.auth=required;truststore.location={ca}"))
    };
    let (before, client, (near, far)) =
        (server("ca.pem"), connector("keystore.location=sec1.pem"), pipe(1 << 16));
    let (_, accepted) = run(async {
        tokio::join!(
            client.connect("localhost", near, std::future::pending()),
            before.accept_stream(far, std::future::pending())
        )
    });
    let certificate = accepted.unwrap().1.unwrap();
    assert!(server("ca.pem").trusts(&certificate, NOW_MS));
    assert!(certificate.expired_ms > NOW_MS && !before.trusts(&certificate, certificate.expired_ms));
    assert!(!server("self-signed.pem").trusts(&certificate, NOW_MS));
}
