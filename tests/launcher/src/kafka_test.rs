//! Tests how the Kafka version is read from the names of the jars.

use super::*;

#[test]
fn only_the_broker_jar_gives_the_version() {
    assert_eq!(version_of("kafka_2.13-4.3.0.jar"), Some("4.3.0"));
    assert_eq!(version_of("kafka-clients-4.3.0.jar"), None);
    assert_eq!(version_of("kafka_2.13-4.3.0-test.jar"), None);
    assert_eq!(version_of("kafka_2.13-4.3.0.jar.asc"), None);
}
