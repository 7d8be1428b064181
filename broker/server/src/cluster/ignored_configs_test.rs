//! Which stored configs the broker reports as ignored, and that it reports each value once.

use super::*;
use model::ClusterId;
use records::metadata::{ConfigRecord, MetadataRecord};

fn set(image: &mut ClusterImage, resource_type: i8, resource_name: &str, name: &str, value: &str) {
    let (resource_name, name, value) = (resource_name.to_owned(), name.to_owned(), Some(value.to_owned()));
    let record = ConfigRecord { resource_type, resource_name, name, value };
    image.replay(image.end(), &MetadataRecord::Config(record)).unwrap();
}

#[test]
fn configs_without_effect_unknown_names_and_invalid_values_are_reported_once() {
    let (settings, _) = BrokerSettings::from_pairs([("max.connections", "10")]).unwrap();
    let empty = ClusterImage::new(ClusterId("cluster".into()));
    let mut image = empty.clone();
    for (resource_type, resource_name, name, value) in [
        (4, "", "num.io.threads", "4"),
        (4, "", "log.retention.ms", "1000"),
        (4, "1", "log.roll.ms", "soon"),
        (4, "1", "max.connections", "11"),
        (4, "1", "plugin.password", "secret"),
        (4, "2", "num.io.threads", "4"),
        (32, "readers", "share.assignment.interval.ms", "5000"),
        // Below the default bounds. The broker's own bounds allow it, or else their minimum applies.
        (32, "readers", "share.record.lock.duration.ms", "3000"),
        (32, "readers", "share.session.timeout.ms", "soon"),
    ] {
        set(&mut image, resource_type, resource_name, name, value);
    }
    let changed = image.changes_since(&empty).configs;
    let expected = [
        "num.io.threads (all brokers)",
        "log.roll.ms (this broker)",
        "max.connections above 10, its value at the start (this broker)",
        "plugin.password (this broker)",
        "share.assignment.interval.ms (group readers)",
        "share.session.timeout.ms (group readers)",
    ];
    assert_eq!(newly_ignored(&settings, &empty, &image, &changed), expected);
    assert_eq!(newly_ignored(&settings, &image, &image, &changed), [""; 0]);
}

#[test]
fn a_static_setting_is_overridden_only_by_a_different_value() {
    let pairs = [("min.insync.replicas", "2"), ("log.retention.ms", "5"), ("num.partitions", "3")];
    let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
    let mut image = ClusterImage::new(ClusterId("cluster".into()));
    set(&mut image, 4, "", "min.insync.replicas", "1");
    set(&mut image, 4, "1", "log.retention.ms", "05");
    assert_eq!(overridden(&settings, &image), ["min.insync.replicas"]);
}
