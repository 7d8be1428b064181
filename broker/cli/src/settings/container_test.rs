//! Tests the defaults of a node in a container.

use super::DATA_VARIABLE;
use crate::settings::tests::{loaded, refusal};

const IMAGE: (&str, &str) = (DATA_VARIABLE, "/image/data");

fn listeners(text: &str, variables: &[(&str, &str)], set: &[(&str, &str)]) -> String {
    loaded(text, true, variables, set).unwrap().settings.given["listeners"].to_string()
}

#[test]
fn listeners_default_to_the_advertised_ports_on_all_interfaces() {
    let advertised = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092,SSL://[::1]:9092");
    let derived = "PLAINTEXT://0.0.0.0:29092,SSL://0.0.0.0:9092";
    assert_eq!(listeners("", &[advertised], &[]), derived);
    assert_eq!(listeners("listeners=PLAINTEXT://:1", &[advertised, ("KAFKA_LISTENERS", "")], &[]), derived);
    assert!(loaded("", true, &[advertised], &[]).unwrap().warnings[0].contains("all interfaces"));
    assert_eq!(listeners("", &[advertised, ("KAFKA_CFG_LISTENERS", "SSL://:1")], &[]), "SSL://:1");
    let controller = loaded("", true, &[advertised, ("KAFKA_PROCESS_ROLES", "controller")], &[]).unwrap();
    assert!(!controller.settings.given.contains_key("listeners"));
}

#[test]
fn default_never_replaces_a_secured_listener() {
    assert_eq!(listeners("", &[IMAGE], &[]), "PLAINTEXT://0.0.0.0:9092");
    for text in ["listeners SSL://:1", "\u{feff}listeners=SSL://:1", "node.id=1\rlisteners\\\n=SSL://:1"] {
        assert_eq!(listeners(text, &[IMAGE], &[]), "SSL://:1");
        assert_eq!(
            listeners(text, &[IMAGE, ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://a:1")], &[]),
            "SSL://:1"
        );
    }
    assert_eq!(listeners("", &[IMAGE], &[("listeners", "SSL://:1")]), "SSL://:1");
}

#[test]
fn open_default_listener_is_refused_beside_settings_for_a_secured_one() {
    for variable in [
        ("KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"),
        ("KAFKA_CFG_SASL_ENABLED_MECHANISMS", "PLAIN"),
        ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:PLAINTEXT,CLIENT:SASL_SSL"),
    ] {
        assert!(refusal("", &[IMAGE, variable]).contains("set KAFKA_LISTENERS"), "{variable:?}");
    }
    let defaults = "ssl.client.auth=none\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL";
    assert_eq!(listeners(defaults, &[IMAGE], &[]), "PLAINTEXT://0.0.0.0:9092");
}

#[test]
fn data_in_the_default_directory_is_not_left_behind() {
    let dir = tempfile::tempdir().unwrap();
    let image = (DATA_VARIABLE, dir.path().to_str().unwrap());
    assert_eq!(loaded("", true, &[image], &[]).unwrap().settings.log_dirs, [dir.path()]);
    let variables = [image, ("KAFKA_CFG_LOG_DIRS", "new")];
    assert!(loaded("", true, &variables, &[]).is_ok());
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    assert!(refusal("", &variables).contains("move the data"));
}
