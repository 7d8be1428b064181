//! Tests the mapping of Bitnami's variables.

use crate::settings::tests::{loaded, refusal};
use model::security::SaslMechanism;
use sasl::JaasConfig;

const SASL: [(&str, &str); 10] = [
    ("KAFKA_CFG_NODE_ID", "0"),
    ("KAFKA_CFG_LISTENERS", "CLIENT://:1,INTERNAL://:2,CONTROLLER://:3"),
    (
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP",
        "CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    ),
    ("KAFKA_CFG_INTER_BROKER_LISTENER_NAME", "INTERNAL"),
    ("KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL", "SCRAM-SHA-512"),
    ("KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL", "PLAIN"),
    ("KAFKA_CLIENT_USERS", "app@example.com;bob"),
    ("KAFKA_CLIENT_PASSWORDS", "a\"\\${x:y},b"),
    ("KAFKA_INTER_BROKER_PASSWORD", "i"),
    ("KAFKA_CONTROLLER_PASSWORD", "c"),
];

#[test]
fn users_become_jaas_entries_and_scram_credentials() {
    let loaded = loaded("", true, &SASL, &[]).unwrap();
    assert_eq!(loaded.warnings, [""; 0]);
    let security = loaded.settings.security();
    let passwords = |listener: &str| {
        let jaas = JaasConfig::parse(security.listener(listener).jaas_config(SaslMechanism::Plain).unwrap())
            .unwrap();
        let users = ["app@example.com", "bob", "user", "controller_user"];
        users.map(|user| jaas.plain_password(user).map_or("-", |password| password.expose())).join(" ")
    };
    assert_eq!(passwords("CLIENT"), "a\"\\${x:y} b - -");
    assert_eq!(passwords("INTERNAL"), "a\"\\${x:y} b i -");
    assert_eq!(passwords("CONTROLLER"), "- - - c");
    assert_eq!(security.listener("CONTROLLER").mechanisms(), [SaslMechanism::Plain]);
    let users: Vec<&str> = loaded.first_start.users.iter().map(|user| user.0.as_str()).collect();
    assert_eq!(users, ["user", "app@example.com", "app@example.com", "bob", "bob"]);
}

#[test]
fn secret_is_read_from_the_file_that_a_variable_names() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "first,second\n").unwrap();
    let with = |path| [&SASL[..], &[("KAFKA_CLIENT_PASSWORDS_FILE", path)]].concat();
    let users = loaded("", true, &with(file.path().to_str().unwrap()), &[]).unwrap().first_start.users;
    assert_eq!(users.last().unwrap().1.expose(), "second");
    let error = refusal("", &with("hunter2"));
    assert!(error.contains("KAFKA_CLIENT_PASSWORDS_FILE") && !error.contains("hunter2"), "{error}");
}

#[test]
fn tls_listener_gets_the_mounted_stores_and_requires_a_certificate() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("certs")).unwrap();
    for name in ["key", "pem"] {
        std::fs::write(dir.path().join(format!("certs/kafka.keystore.{name}")), name).unwrap();
    }
    let get = |more: &[(&str, &str)], config: &str| {
        let base =
            [("KAFKA_CFG_LISTENERS", "SSL://:1"), ("KAFKA_MOUNTED_CONF_DIR", dir.path().to_str().unwrap())];
        let settings = loaded("", true, &[&base, more].concat(), &[]).unwrap().settings;
        settings.security().listener("SSL").get(config).unwrap_or_default().to_owned()
    };
    assert_eq!(get(&[], "ssl.client.auth"), "required");
    let harmless =
        [("KAFKA_TLS_SERVICE_HOST", "10.0.0.1"), ("KAFKA_TLS_PORT", "1"), ("KAFKA_TLS_DEBUG", "false")];
    assert_eq!(get(&harmless, "ssl.client.auth"), "required");
    assert_eq!(get(&[("KAFKA_TLS_CLIENT_AUTH", "none")], "ssl.client.auth"), "none");
    assert_eq!(get(&[("KAFKA_TLS_SSL_CLIENT_AUTH", "requested")], "ssl.client.auth"), "requested");
    assert!(get(&[], "ssl.keystore.location").ends_with("certs/kafka.keystore.jks"));
    assert_eq!(get(&[("KAFKA_CERTIFICATE_PASSWORD", "p")], "ssl.truststore.password"), "p");
    let pem = [("KAFKA_TLS_TYPE", "PEM")];
    assert_eq!(get(&pem, "ssl.keystore.key"), "key");
    assert!(get(&pem, "ssl.truststore.location").ends_with("certs/kafka.truststore.pem"));
}

#[test]
fn variable_that_cannot_be_mapped_is_refused() {
    let tls = ("KAFKA_CFG_LISTENERS", "SSL://:1");
    let cases: [(&[(&str, &str)], &str); 9] = [
        (&[("KAFKA_CLIENT_USERS", "a"), ("KAFKA_CLIENT_PASSWORDS", "b")], "no listener uses SASL"),
        (&[("KAFKA_TLS_CLIENT_AUTH", "required")], "no listener uses TLS"),
        (&[tls, ("KAFKA_TLS_OTHER_CLIENT_AUTH", "required")], "KAFKA_TLS_OTHER_CLIENT_AUTH would be ignored"),
        (&[tls, ("KAFKA_TLS_CLIENT_AUTH", "required"), ("KAFKA_SSL_CLIENT_AUTH", "none")], "differ"),
        (&[tls, ("KAFKA_LISTENERS", "PLAINTEXT://:1")], "KAFKA_CFG_LISTENERS and KAFKA_LISTENERS differ"),
        (&SASL[..6], "default password"),
        (&SASL[..7], "one password for each user"),
        (&[("KAFKA_NODE_ID_COMMAND", "echo 2")], "runs no commands"),
        (&[("CLUSTER_ID", "a"), ("KAFKA_KRAFT_CLUSTER_ID", "b")], "another cluster id"),
    ];
    for (variables, part) in cases {
        let error = refusal("", variables);
        assert!(error.contains(part), "{variables:?}: {error}");
    }
    assert!(refusal("listeners=SSL://:2", &[tls]).contains("KAFKA_CFG_LISTENERS and the settings file"));
}

#[test]
fn cluster_id_and_initial_controllers_apply_to_a_new_directory() {
    let dir = tempfile::tempdir().unwrap();
    let read = |id: &str| {
        let variables = [
            ("KAFKA_CFG_LOG_DIRS", dir.path().to_str().unwrap()),
            ("KAFKA_CFG_NODE_ID", id),
            ("KAFKA_KRAFT_CLUSTER_ID", "abc"),
            ("KAFKA_INITIAL_CONTROLLERS", "1@a:1:MkU3OEVBNTcwNTJENDM2Qg"),
        ];
        let loaded = loaded("", true, &variables, &[]).unwrap();
        (loaded.settings.cluster_id.map(|id| id.to_string()), loaded.first_start.controllers.len())
    };
    assert_eq!([read("1"), read("2")], [(Some("abc".to_owned()), 1), (Some("abc".to_owned()), 0)]);
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    assert_eq!(read("1"), (None, 0));
}
