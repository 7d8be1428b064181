//! The mapping from variables to settings, with the rules of Kafka's container images.

use super::*;

fn mapped(variables: &[(&str, &str)]) -> (Vec<String>, Vec<String>) {
    let Mapped { pairs, warnings } = variables.iter().copied().collect::<Environment>().settings().unwrap();
    (pairs.iter().map(|(name, value)| format!("{name}={value}")).collect(), warnings)
}

#[test]
fn underscores_become_dots_underscores_and_dashes() {
    assert_eq!(setting_name("KAFKA_NUM_PARTITIONS"), "num.partitions");
    assert_eq!(setting_name("KAFKA_A_B__C___D"), "a.b_c-d");
    assert_eq!(setting_name("KAFKA_KAFKA_METRICS_REPORTERS"), "kafka.metrics.reporters");
}

#[test]
fn only_kafka_variables_and_the_cluster_id_become_settings() {
    let (pairs, warnings) = mapped(&[
        ("CLUSTER_ID", "abc"),
        ("KAFKA_NODE_ID", "7"),
        ("KAFKA_HEAP_OPTS", "-Xmx1G"),
        ("KAFKA_VERSION", "4.3.0"),
        ("PATH", "/bin"),
    ]);
    assert_eq!(pairs, ["tidemark.cluster.id=abc", "node.id=7"]);
    assert_eq!(warnings, ["variables for the JVM, which are ignored: KAFKA_HEAP_OPTS"]);
    assert_eq!(mapped(&[("CLUSTER_ID", "")]).0, [""; 0]);
}

#[test]
fn listeners_default_to_the_advertised_ports_on_all_interfaces() {
    let advertised = (ADVERTISED_LISTENERS, "A://kafka:29092,B://[::1]:9092");
    let (pairs, warnings) = mapped(&[advertised]);
    assert_eq!(pairs[1], "listeners=A://0.0.0.0:29092,B://0.0.0.0:9092");
    assert!(warnings[0].contains("all interfaces"), "{warnings:?}");
    assert_eq!(mapped(&[advertised, (LISTENERS, "")]).0, pairs);
    assert_eq!(mapped(&[advertised, (LISTENERS, "A://:1")]).0[1], "listeners=A://:1");
}

#[test]
fn a_controller_derives_no_listeners_and_drops_empty_advertised_listeners() {
    let controller = ("KAFKA_PROCESS_ROLES", "controller");
    assert_eq!(mapped(&[controller, (ADVERTISED_LISTENERS, "")]).0, ["process.roles=controller"]);
    assert_eq!(mapped(&[controller, (ADVERTISED_LISTENERS, "C://c:1")]).0.len(), 2);
}

#[test]
fn a_value_is_read_as_a_line_of_a_properties_file() {
    assert_eq!(
        mapped(&[("KAFKA_BROKER_RACK", " r\\u00e4ck\n")]),
        (vec!["broker.rack=räck".to_owned()], vec![])
    );
    let (pairs, warnings) = mapped(&[("KAFKA_X", "first\nsecond")]);
    assert_eq!(pairs, ["x=first"]);
    assert_eq!(warnings, ["KAFKA_X has several lines: all but the first are ignored"]);
}

#[test]
fn listener_variables_become_known_settings() {
    for (variable, setting) in [
        ("KAFKA_LISTENER_NAME_INTERNAL_SSL_CLIENT_AUTH", "listener.name.internal.ssl.client.auth"),
        (
            "KAFKA_LISTENER_NAME_SASL__SSL_SCRAM___SHA___256_SASL_JAAS_CONFIG",
            "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config",
        ),
    ] {
        assert_eq!(setting_name(variable), setting);
        assert!(broker_entry(setting).is_some(), "{setting}");
    }
}

#[test]
fn kafka_opts_names_the_jaas_file() {
    let jaas_file = |options: &str| [(KAFKA_OPTS, options)].into_iter().collect::<Environment>().jaas_file();
    for value in ["/a/jaas.conf", "=/a/jaas.conf", "file:/a/jaas.conf", "file:///a/jaas.conf"] {
        let options = format!("-Xmx1G {JAAS_OPTION}/old {JAAS_OPTION}{value}\n-Dx=y");
        assert_eq!(jaas_file(&options).as_deref(), Some("/a/jaas.conf"), "{value}");
    }
    assert_eq!(jaas_file("-Xmx1G"), None);
    assert_eq!(mapped(&[(KAFKA_OPTS, &format!("{JAAS_OPTION}/a"))]), (vec![], vec![]));
}

#[test]
fn store_variables_name_files_in_the_secrets_directory() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("credentials"), "hunter2\n").unwrap();
    let map = |credentials: &str| {
        let variables =
            [("KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"), ("KAFKA_SSL_KEY_CREDENTIALS", credentials)];
        variables.into_iter().collect::<Environment>().settings_with_secrets_in(dir.path())
    };
    let location = dir.path().join("node.jks").display().to_string();
    let expected =
        [("ssl.keystore.location".into(), location), ("ssl.key.password".into(), "hunter2".into())];
    assert_eq!(map("credentials").unwrap().pairs, expected);
    assert!(!map("hunter2").unwrap_err().contains("hunter2"));
}
