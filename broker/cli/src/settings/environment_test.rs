//! The mapping from variables to settings, with the rules of Kafka's container images.

use super::*;

fn mapped(variables: &[(&str, &str)]) -> (Vec<String>, Vec<String>) {
    let mut problems = Problems::default();
    let properties = variables.iter().copied().collect::<Environment>().settings(&[], &mut problems);
    let pairs = properties.iter().map(|it| format!("{}={}", it.name, it.value));
    (pairs.collect(), [problems.warnings, problems.errors].concat())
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
    assert_eq!(pairs, ["node.id=7", "tidemark.cluster.id=abc"]);
    assert_eq!(warnings, ["variables for the JVM, which are ignored: KAFKA_HEAP_OPTS"]);
    assert_eq!(mapped(&[("CLUSTER_ID", "")]).0, [""; 0]);
}

#[test]
fn empty_variable_for_listeners_or_directories_is_unset() {
    assert_eq!(mapped(&[("KAFKA_ADVERTISED_LISTENERS", ""), ("KAFKA_LOG_DIRS", "")]).0, [""; 0]);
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
    assert!(mapped(&[("KAFKA_X", "a\nssl.client.auth=required")]).1[0].contains("another setting"));
}

#[test]
fn listener_variables_become_known_settings() {
    for (variable, setting) in [
        ("KAFKA_LISTENER_NAME_INTERNAL_SSL_CLIENT_AUTH", "listener.name.internal.ssl.client.auth"),
        ("KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH", "listener.name.sasl_ssl.ssl.client.auth"),
        ("KAFKA_CFG_LISTENER_NAME_SASL_SSL_CLIENT_AUTH", "listener.name.sasl.ssl.client.auth"),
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
        let (environment, mut problems) = (Environment::from_iter(variables), Problems::default());
        let properties = environment.settings_with_secrets_in(dir.path(), &[], &mut problems);
        (properties.into_iter().map(|it| (it.name, it.value)).collect::<Vec<_>>(), problems.errors)
    };
    let location = dir.path().join("node.jks").display().to_string();
    let expected =
        [("ssl.key.password".into(), "hunter2".into()), ("ssl.keystore.location".into(), location)];
    assert_eq!(map("credentials").0, expected);
    assert!(!map("hunter2").1[0].contains("hunter2"));
}
