//! Tests the validation of group configs against the messages of Apache Kafka 4.4.0.

use super::*;
use std::sync::Arc;

fn check(name: &str, text: &str, broker: &[(&str, &str)]) -> Result<(), String> {
    let overrides = |pairs: &[(&str, &str)]| -> Overrides {
        pairs.iter().map(|(name, text)| (Arc::<str>::from(*name), Arc::<str>::from(*text))).collect()
    };
    let (own, fixed, none) = (overrides(&[(name, text)]), overrides(broker), Overrides::new());
    Layers { own: &own, ..Layers::fixed(&fixed, &none) }.check_group().map_err(|error| error.to_string())
}

#[test]
fn invalid_value_gets_the_message_of_kafka() {
    for (name, valid, invalid, rule) in [
        ("streams.session.timeout.ms", "45000", "1", " must be in the range 45000 to 60000 inclusive."),
        ("share.assignment.interval.ms", "15000", "15001", " must be in the range 0 to 15000 inclusive."),
        ("streams.num.standby.replicas", "2", "3", " must be less than or equal to 2"),
        ("streams.num.warmup.replicas", "20", "21", " must be less than or equal to 20"),
        ("streams.num.warmup.replicas", "0", "-1", ": Value must be at least 0"),
        ("streams.task.offset.interval.ms", "15000", "1", " must be greater than or equal to 15000"),
        (ASSIGNOR, "sticky", "range", " 'range' is not a registered task assignor."),
        (RACK_TAGS, "zone, rack", "zone, zone", " must not contain duplicate tag keys."),
        (DEAD_LETTER_TOPIC, "dlq.jobs", "__jobs", ": DLQ topic name must not start with '__'"),
    ] {
        assert_eq!(check(name, valid, &[]), Ok(()));
        let error = check(name, invalid, &[]).unwrap_err();
        assert!(error.contains(&format!("{name}{rule}")), "{error}");
    }
}

#[test]
fn broker_configs_replace_the_bounds() {
    let broker =
        [("group.streams.max.warmup.replicas", "1"), ("group.streams.min.task.offset.interval.ms", "10")];
    assert_eq!(check("streams.task.offset.interval.ms", "10", &broker), Ok(()));
    assert!(check("streams.num.warmup.replicas", "2", &broker).unwrap_err().ends_with("equal to 1"));
}
