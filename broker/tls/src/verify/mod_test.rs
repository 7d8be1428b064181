//! Tests of which certificates a peer accepts.

use super::*;
use crate::fixtures::*;
use crate::settings::ring_provider;
use crate::store::LoadedFiles;
use openssl::ec::{Asn1Flag, EcGroup, EcKey};
use openssl::nid::Nid;
use rustls::pki_types::pem::PemObject;
use std::sync::Arc;

const V1: &str = "keystore.location=v1.jks;key.password=key-sécret";

/// The error of a client that connects to a server with this keystore.
fn rejection(keystore: &str, client: &str, host: &str) -> String {
    let [_, client] =
        connect(&acceptor(&format!("keystore.location={keystore}")), &connector(client), host).unwrap_err();
    client
}

fn chain(keystore: &str) -> Vec<CertificateDer<'static>> {
    let identity = run(LoadedFiles::default().identity(&With(&[]), &settings(keystore), clock(NOW_MS).now()));
    identity.unwrap().unwrap().chain().to_vec()
}

fn trust(truststore: &str) -> Trust {
    run(LoadedFiles::default().trust(&With(&[]), &settings(&format!("truststore.location={truststore}"))))
        .unwrap()
}

#[test]
fn v1_certificates_with_only_a_common_name_work_on_both_sides() {
    let stores = [
        (V1, "CN=localhost,OU=Test,O=Example,C=US"),
        ("keystore.location=v1-intermediate.pem", "CN=localhost"),
        ("keystore.location=v1-email-only.pem", "CN=localhost"),
    ];
    for (keystore, subject) in stores {
        for protocol in ["TLSv1.2", "TLSv1.3"] {
            let pairs = format!("{keystore};client.auth=required;enabled.protocols={protocol}");
            assert_eq!(
                connect(&acceptor(&pairs), &connector(&pairs), "LocalHost"),
                Ok(Some(subject.to_owned()))
            );
        }
    }
}

#[test]
fn an_invalid_chain_is_rejected_on_both_sides() {
    let server = acceptor("keystore.location=sec1.pem;client.auth=requested");
    for (keystore, cause) in [
        ("v1-not-ca.pem", r#""CN=not-ca-ca" in its chain is not a CA"#),
        ("v1-v1.pem", "is X.509 v1, so it is not a CA"),
        ("v1-no-cert-sign.pem", "lacks keyCertSign"),
        ("v1-constrained.pem", "name constraints"),
        ("cn-constrained.pem", "name constraints"),
        ("v1-critical.pem", "unknown critical extension"),
        ("v1-expired.pem", "expired on"),
        ("v1-too-deep.pem", "path length"),
        ("v1-forged.pem", "unknown CA with the name"),
        ("sha1.pem", "is signed with sha1WithRSA"),
        ("below-not-ca.pem", "is not a CA"),
        ("self-signed.pem", "unknown CA"),
    ] {
        assert_contains(rejection(keystore, "", "localhost"), cause);
        let [error, _] =
            connect(&server, &connector(&format!("keystore.location={keystore}")), "localhost").unwrap_err();
        assert_contains(error, cause);
    }
    assert_contains(rejection("client-only.pem", "", "localhost"), "is not for a TLS server");
}

#[test]
fn a_certificate_with_a_repeated_extension_does_not_affect_the_rest_of_its_truststore() {
    let (sound, mut odd) = (issuer::ca("CN=sound"), issuer::ca("CN=odd"));
    odd.extensions.push(odd.extensions[0].clone());
    let store = || [&odd, &sound].map(|ca| CertificateDer::from(ca.signed_by(ca))).to_vec();
    assert_eq!(Trust::new(store()).unwrap().certificates.len(), 1);
    assert!(Trust::new([store(), vec![vec![0x30, 0].into()]].concat()).is_err());
}

#[test]
fn a_key_with_the_parameters_of_its_curve_is_not_supported() {
    crate::libcrypto::init();
    let mut group = EcGroup::from_curve_name(Nid::X9_62_PRIME256V1).unwrap();
    group.set_asn1_flag(Asn1Flag::EXPLICIT_CURVE);
    let key = EcKey::generate(&group).unwrap();
    let private = PKey::private_key_from_der(&key.private_key_to_der().unwrap()).unwrap();
    let public = PKey::public_key_from_der(&key.public_key_to_der().unwrap()).unwrap();
    for key_type in [KeyType::of(&private), KeyType::of(&public)] {
        assert_eq!(key_type.unwrap_err(), "an EC key for an unnamed curve");
    }
}

#[test]
fn an_address_in_the_common_name_is_not_offered_as_a_name() {
    let case = issuer::Case::new(&[issuer::ca("CN=root"), issuer::leaf("CN=10.0.0.1")]).server("10.0.0.1");
    assert_contains(case.verify().unwrap_err(), "not valid for the host 10.0.0.1, only for []");
}

#[test]
fn a_ca_certificate_may_be_a_peers_own() {
    let pairs = "keystore.location=ca-as-leaf.pem;client.auth=required";
    assert_eq!(
        connect(&acceptor(pairs), &connector(pairs), "localhost"),
        Ok(Some("CN=localhost".to_owned()))
    );
}

#[test]
fn each_algorithm_of_openssl_is_verified_or_named() {
    let pem = CertificateDer::pem_slice_iter(file("algorithms.pem"));
    let certificates: Vec<_> = pem.map(Result::unwrap).collect();
    let expected = [
        ("p256-sha512", None),
        ("p384-sha512", None),
        ("p521-sha256", None),
        ("p521-sha512", None),
        ("pss-digest-salt", None),
        ("pss-longest-salt", None),
        ("pss-default-salt", None),
        ("pss-other-mask", None),
        ("pss-key", Some("has a key for RSASSA-PSS")),
        ("md5", Some("is signed with md5")),
        ("sha224", None),
        ("rsa1024", Some(r#""CN=rsa1024" in its chain has an RSA key of 1024 bits"#)),
        ("secp256k1", Some("has an EC key for secp256k1")),
        ("ed448", Some("has a key for ED448")),
    ];
    assert_eq!(certificates.len(), 2 * expected.len());
    for (pair, (name, cause)) in certificates.chunks(2).zip(expected) {
        assert_contains(Certificate::parse(&pair[1]).unwrap().subject, name);
        let trust = Trust::new(vec![pair[1].clone()]).unwrap();
        let verify = |leaf: &[u8]| trust.verify(Role::Client, leaf, &[], None, clock(NOW_MS).now());
        if let Some(cause) = cause {
            assert_contains(verify(&pair[0]).unwrap_err(), cause);
            continue;
        }
        verify(&pair[0]).unwrap();
        let mut forged = pair[0].to_vec();
        *forged.last_mut().unwrap() ^= 1;
        assert_contains(verify(&forged).unwrap_err(), "invalid signature");
    }
}

#[test]
fn a_rejected_peer_learns_the_kind_of_cause() {
    let server = acceptor("keystore.location=sec1.pem;client.auth=required");
    for (keystore, logged, received) in [
        ("self-signed.pem", r#"client's certificate "CN=localhost" is from an unknown CA"#, "UnknownCA"),
        ("v1-expired.pem", r#""CN=expired-ca" in its chain expired on"#, "CertificateExpired"),
    ] {
        let client = connector(&format!("keystore.location={keystore}"));
        let [server, client] = connect(&server, &client, "localhost").unwrap_err();
        assert_contains(server, logged);
        assert_contains(client, received);
    }
}

#[test]
fn a_client_verifies_a_host_whose_last_label_is_a_number() {
    let authority = crate::Authority::generate("ca", NOW_MS, 1).unwrap();
    let keystore = authority.issue("node", &["kafka.0"]).unwrap().keystore_pem();
    let server = try_acceptor("keystore.location=other", keystore.expose().as_bytes()).unwrap();
    let client =
        connector(&format!("truststore.location=;truststore.certificates={}", authority.certificate_pem()));
    assert_eq!(connect(&server, &client, "kafka.0"), Ok(None));
    assert_contains(&connect(&server, &client, "kafka.1").unwrap_err()[1], "not valid for the host kafka.1");
}

#[test]
fn a_root_in_the_peers_chain_is_not_trusted() {
    assert_contains(
        rejection("v1.jks;key.password=key-sécret", "truststore.location=self-signed.pem", "localhost"),
        "unknown CA",
    );
}

#[test]
fn any_changed_byte_invalidates_a_v1_certificate() {
    let (trust, chain, now) = (trust("ca.pem"), chain(V1), clock(NOW_MS).now());
    trust.verify(Role::Client, &chain[0], &[], None, now).unwrap();
    let signed = crate::der::elements(crate::der::nth(&chain[0], 0).unwrap()).next().unwrap().encoded.len();
    for at in (4..4 + signed).chain(chain[0].len() - 256..chain[0].len()) {
        let mut changed = chain[0].to_vec();
        changed[at] ^= 1;
        assert!(trust.verify(Role::Client, &changed, &[], None, now).is_err(), "byte {at}");
    }
}

#[test]
fn v1_and_directly_trusted_certificates_are_valid_only_in_their_period() {
    for (keystore, truststore) in [(V1, "ca.pem"), ("keystore.location=self-signed.pem", "self-signed.pem")] {
        let verify = |wall_ms| {
            trust(truststore).verify(Role::Server, &chain(keystore)[0], &[], None, clock(wall_ms).now())
        };
        verify(NOW_MS).unwrap();
        assert_contains(verify(0).unwrap_err(), "not valid before");
        assert_contains(verify(NOW_MS * 2).unwrap_err(), "expired");
    }
}

#[test]
fn a_self_signed_certificate_in_the_truststore_works_on_both_sides() {
    for store in ["self-signed.p12", "self-signed.pem"] {
        let pairs = format!("keystore.location={store};truststore.location={store};client.auth=required");
        assert_eq!(
            connect(&acceptor(&pairs), &connector(&pairs), "localhost"),
            Ok(Some("CN=localhost".to_owned()))
        );
        assert_contains(rejection(store, &pairs, "example.com"), "not valid for the host");
    }
}

#[test]
fn a_trusted_certificate_issues_others_only_if_it_is_a_ca() {
    for (keystore, valid) in [
        ("v1-intermediate.pem", true),
        ("below-not-ca.pem", false),
        ("v1-not-ca.pem", false),
        ("v1-v1.pem", false),
        ("v1-constrained.pem", false),
    ] {
        let chain = chain(&format!("keystore.location={keystore}"));
        let verified = Trust::new(vec![chain[1].clone()]).unwrap().verify(
            Role::Client,
            &chain[0],
            &[],
            None,
            clock(NOW_MS).now(),
        );
        assert_eq!(verified.is_ok(), valid, "{keystore}");
    }
}

#[test]
fn the_common_name_counts_only_without_dns_names() {
    let wildcard = acceptor("keystore.location=cn-only.pem");
    for (host, valid) in
        [("a.example.com", true), ("a.b.example.com", false), ("example.com", false), ("::1", false)]
    {
        assert_eq!(connect(&wildcard, &connector(""), host).is_ok(), valid, "{host}");
    }
    assert_contains(
        rejection("other-name.pem", "", "localhost"),
        r#"host localhost, only for ["DNS:other.example.com"]"#,
    );
}

#[test]
fn without_host_verification_the_chain_is_still_verified() {
    let pairs = "endpoint.identification.algorithm=";
    assert_eq!(
        connect(&acceptor("keystore.location=other-name.pem"), &connector(pairs), "not a host"),
        Ok(None)
    );
    assert_contains(rejection("self-signed.pem", pairs, "localhost"), "unknown CA");
}

#[test]
fn a_client_with_a_v1_certificate_but_another_key_is_rejected() {
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    let key = Arc::new(crate::signature::OwnKey(
        issuer::Key::P256(1).private(),
        KeyType::Ec(Nid::X9_62_PRIME256V1),
    ));
    let stolen = Arc::new(SingleCertAndKey::from(CertifiedKey::new(
        chain("keystore.location=v1-intermediate.pem"),
        key,
    )));
    let server = acceptor("keystore.location=sec1.pem;client.auth=required");
    for version in rustls::ALL_VERSIONS {
        let config =
            rustls::ClientConfig::builder_with_details(Arc::new(ring_provider()), Arc::new(clock(NOW_MS)))
                .with_protocol_versions(&[version])
                .unwrap()
                .dangerous()
                .with_custom_certificate_verifier(PeerVerifier::of_server(&Arc::new(trust("ca.pem")), None))
                .with_client_cert_resolver(stolen.clone());
        let (client, (near, far)) = (tokio_rustls::TlsConnector::from(Arc::new(config)), pipe(1 << 16));
        let client = async { drop(client.connect("localhost".try_into().unwrap(), near).await) };
        let (accepted, ()) = run(async { tokio::join!(server.accept_stream(far, async {}), client) });
        assert_contains(accepted.err().unwrap(), "invalid signature");
    }
}
