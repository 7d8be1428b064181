//! Tests of loading the stores that keytool and openssl make.

use super::*;
use crate::fixtures::*;
use crate::{Acceptor, Authority};

const WITH_CHAIN: &str = "certificate.location=rsa.crt;key.password=key-secret";

#[test]
fn each_format_of_keystore_completes_a_handshake() {
    let client = connector("");
    let stores =
        ["keytool.p12", "openssl.p12", "openssl-legacy.p12", "bag-attributes.pem", "sec1.pem", "ed25519.pem"];
    let keys = ["pkcs1.key", "pkcs8.key", "pkcs8-aes.key", "pkcs8-des3.key", "pkcs8-pbes1.key"];
    let stores = stores.map(|store| format!("keystore.location={store}"));
    for pairs in stores.into_iter().chain(keys.map(|key| format!("key.location={key};{WITH_CHAIN}"))) {
        assert_eq!(connect(&acceptor(&pairs), &client, "127.0.0.1"), Ok(None), "{pairs}");
    }
}

#[test]
fn each_format_of_truststore_completes_a_handshake() {
    let server = acceptor("keystore.location=sec1.pem");
    for store in ["trust.jks", "trust.jks;truststore.password=", "trust.p12", "openssl-trust.p12", "v1.jks"] {
        let client = connector(&format!("truststore.location={store}"));
        assert_eq!(connect(&server, &client, "localhost"), Ok(None), "{store}");
    }
}

#[test]
fn a_pkcs12_store_gives_its_first_usable_key() {
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let stores = "keystore.location=several.p12;truststore.location=several.p12";
        let pairs = format!("{stores};client.auth=required;enabled.protocols={protocol}");
        assert_eq!(
            connect(&acceptor(&pairs), &connector(&pairs), "localhost"),
            Ok(Some("CN=localhost".to_owned()))
        );
    }
}

#[test]
fn a_pkcs12_store_with_a_key_trusts_only_the_cas_that_it_marks() {
    let server = acceptor("keystore.location=sec1.pem");
    for (store, is_trusted) in [("several.p12", true), ("keytool.p12", false), ("openssl.p12", false)] {
        let client = connector(&format!("truststore.location={store}"));
        assert_eq!(connect(&server, &client, "localhost").is_ok(), is_trusted, "{store}");
    }
}

#[test]
fn a_store_with_too_many_iterations_is_rejected_before_they_run() {
    use crate::der::{self, INTEGER, OCTET_STRING, SEQUENCE};
    let [version, safes, mac] = der::children(der::nth(file("openssl.p12"), 0).unwrap()).unwrap()[..] else {
        panic!()
    };
    let digest = der::elements(mac.contents).next().unwrap().encoded;
    let mac = der::encode(SEQUENCE, &[digest, &[OCTET_STRING, 1, 0], &[INTEGER, 4, 0x7f, 0, 0, 0]]);
    let store = der::encode(SEQUENCE, &[version.encoded, safes.encoded, &mac]);
    assert_contains(
        try_acceptor("keystore.location=other", &store).unwrap_err(),
        "more than 5000000 iterations",
    );
}

#[test]
fn pem_is_read_as_editors_and_properties_files_leave_it() {
    let pem = text("sec1.pem");
    let utf16: Vec<u8> = format!("\u{feff}{pem}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let texts = ["\r\n", "\r", " ", "", "\\n", " \\\n  "].map(|newline| pem.replace('\n', newline));
    let others = [format!("\u{feff}{pem}"), format!("0 Zürich\n{pem}"), format!("{}{pem}", text("ca.pem"))];
    for bytes in texts.into_iter().chain(others).map(String::into_bytes).chain([utf16]) {
        assert_eq!(try_acceptor("keystore.location=other", &bytes).unwrap().subject(), "CN=broker");
    }
    let (key, chain) = (text("pkcs8.key").replace('\n', " "), text("rsa.crt").replace('\n', " "));
    assert_eq!(
        acceptor(&format!("keystore.key={key};keystore.certificate.chain={chain}")).subject(),
        "CN=broker"
    );
}

#[test]
fn an_error_names_the_setting_the_file_and_the_cause_but_no_secret() {
    for (pairs, message) in [
        ("", "ssl.keystore.location: a TLS listener needs a keystore"),
        ("keystore.location=missing", "ssl.keystore.location (missing): cannot read the file"),
        ("keystore.location=other", "the file is empty"),
        ("keystore.key=a-secret", "ssl.keystore.key: not a PEM, PKCS12 or JKS store"),
        ("keystore.location=v1.jks;keystore.password=a-secret", "(v1.jks): ssl.keystore.password is wrong"),
        ("keystore.location=v1.jks;key.password=a-secret", "ssl.key.password is wrong"),
        ("keystore.location=v1.jks", "ssl.key.password is not set"),
        ("keystore.location=openssl.p12;keystore.password=a-secret", "ssl.keystore.password is wrong"),
        ("keystore.location=openssl.p12;keystore.password=", "ssl.keystore.password is not set"),
        ("key.location=pkcs8-aes.key;key.password=a-secret", "ssl.key.password is wrong"),
        ("key.location=pkcs8-pbes1.key;key.password=a-secret", "ssl.key.password is wrong"),
        ("key.location=pkcs8-aes.key;keystore.password=", "ssl.key.password is not set"),
        ("key.location=pkcs1-encrypted.key", "convert it with `openssl pkcs8"),
        ("keystore.location=trust.jks", "no private key"),
        ("keystore.location=pkcs8.key", "the private key has no certificate"),
        ("key.location=pkcs8.key;certificate.location=pkcs1.key", "(pkcs1.key): it contains no certificate"),
        ("key.location=pkcs8.key;certificate.location=ca.pem", "does not match the certificate"),
        ("key.location=sec1.pem;certificate.location=cn-only.pem", "does not match the certificate"),
        ("keystore.location=dsa.jks", "a DSA key is not supported; reissue"),
        ("keystore.location=rsa1024.pem", "an RSA key of 1024 bits is not supported; reissue"),
        (
            "keystore.location=sec1.pem;truststore.location=pkcs8.key",
            "ssl.truststore.location (pkcs8.key): it",
        ),
        ("keystore.location=sec1.pem;truststore.location=trust.jks;truststore.password=a-secret", "is wrong"),
        (
            "keystore.location=sec1.pem;truststore.location=;client.auth=required",
            "ssl.client.auth needs a truststore",
        ),
        ("keystore.location=sec1.pem;truststore.location=;client.auth=requested", "needs a truststore"),
    ] {
        let error = try_acceptor(pairs, &[]).unwrap_err();
        assert_contains(&error, message);
        assert!(!format!("{error} {error:?}").contains("-secret"));
    }
}

#[test]
fn a_truncated_store_is_reported_as_such() {
    for name in ["v1.jks", "openssl.p12", "sec1.pem"] {
        let error =
            try_acceptor("keystore.location=other", &file(name)[..file(name).len() - 40]).unwrap_err();
        assert_contains(error, "is truncated or corrupt");
    }
}

#[test]
fn an_expired_keystore_is_rejected_with_its_date() {
    let keystore =
        Authority::generate("ca", 0, 10).unwrap().issue("node", &["localhost"]).unwrap().keystore_pem();
    let load = |wall_ms| {
        let bytes = keystore.expose().as_bytes();
        run(Acceptor::load_from(&With(bytes), clock(wall_ms), &settings("keystore.location=other")))
    };
    assert_eq!(load(10 * DAY_MS).unwrap().expires_ms(), 10 * DAY_MS);
    assert_contains(load(11 * DAY_MS).unwrap_err(), "\"CN=node\" expired on Jan 11 00:00:00 1970");
}

#[test]
fn a_change_of_a_loaded_file_is_detected() {
    let (mut loaded, files) = (LoadedFiles::default(), With(file("ca.pem")));
    run(loaded.trust(&files, &settings("truststore.location=other"))).unwrap();
    assert!(!run(loaded.changed(&files)).unwrap());
    assert!(run(loaded.changed(&With(file("rsa.crt")))).unwrap());
}
