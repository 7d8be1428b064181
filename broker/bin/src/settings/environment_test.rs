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
