//! Which stored configs the broker reports as ignored, and that it reports each value once.

use super::*;
use model::ClusterId;
use records::metadata::{ConfigRecord, MetadataRecord};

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
        (32, "readers", "consumer.session.timeout.ms", "50000"),
    ] {
        let record = ConfigRecord {
            resource_type,
            resource_name: resource_name.to_owned(),
            name: name.to_owned(),
            value: Some(value.to_owned()),
        };
        image.replay(image.end(), &MetadataRecord::Config(record)).unwrap();
    }
    let changed = image.changes_since(&empty).configs;
    let expected = [
        "num.io.threads (all brokers)",
        "log.roll.ms (this broker)",
        "max.connections above 10, its value at the start (this broker)",
        "plugin.password (this broker)",
        "consumer.session.timeout.ms (group readers)",
    ];
    assert_eq!(newly_ignored(&settings, &empty, &image, &changed), expected);
    assert_eq!(newly_ignored(&settings, &image, &image, &changed), [""; 0]);
}
