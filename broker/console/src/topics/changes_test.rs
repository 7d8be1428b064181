//! Tests of the forms that change a topic.

use super::*;

#[test]
fn empty_fields_leave_the_defaults_to_the_cluster() {
    let form = Create { name: " orders ".into(), ..Create::default() };
    assert_eq!(form.topic(), Ok(NewTopic { name: "orders".into(), ..NewTopic::default() }));
}

#[test]
fn configs_come_from_the_selects_and_the_lines() {
    let form =
        |configs: &str| Create { retention_ms: "-1".into(), configs: configs.into(), ..Create::default() };
    let configs = form("\r\nsegment.ms = 5\r\n").topic().unwrap().configs;
    assert_eq!(configs, [("retention.ms".into(), "-1".into()), ("segment.ms".into(), "5".into())]);
    assert_eq!(form("retention.ms=5").topic(), Err("The config retention.ms is set twice.".into()));
    assert_eq!(form("a=1\nb").topic(), Err("Line 2 of the configs is not name=value.".into()));
}

#[test]
fn counts_must_be_positive_and_in_range() {
    for text in ["0", "-1", "40000", "three"] {
        assert!(Create { replication_factor: text.into(), ..Create::default() }.topic().is_err(), "{text}");
    }
}

#[test]
fn local_retention_needs_tiered_storage() {
    let form =
        |tiered: &str| Create { tiered: tiered.into(), local_retention_ms: "5".into(), ..Create::default() };
    let expected = [(TIERED_CONFIG.into(), "true".into()), ("local.retention.ms".into(), "5".into())];
    assert_eq!(form("true").topic().unwrap().configs, expected);
    assert_eq!(form("").topic(), Err("A local retention needs tiered storage.".into()));
}
