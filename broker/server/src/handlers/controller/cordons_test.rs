//! Tests which changes of `cordoned.log.dirs` a broker forwards.

use super::*;
use controller::AlteredConfig;
use model::config::properties;
use model::{ClusterId, Offset};
use records::metadata::{ConfigRecord, MetadataRecord};

const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// Checks a change on broker 1, which has `/a` and `/b`. The target has `current` cordoned.
fn checked(target: &str, current: &str, operation: i8, value: &str) -> Result<(), String> {
    let (settings, _) = BrokerSettings::from_pairs(properties::parse("log.dirs=/a,/b").unwrap()).unwrap();
    let (kind, name) = (ResourceKind::Broker.code(), BrokerSettings::CORDONED_LOG_DIRS.to_owned());
    let mut image = ClusterImage::new(ClusterId("tide".into()));
    let record = ConfigRecord {
        resource_type: kind,
        resource_name: target.to_owned(),
        name: name.clone(),
        value: Some(current.to_owned()),
    };
    image.replay(Offset::ZERO, &MetadataRecord::Config(record)).unwrap();
    let configs = vec![AlteredConfig { name, operation, value: Some(value.to_owned()) }];
    check(&settings, &image, &AlteredResource { kind, name: target.to_owned(), configs })
}

#[test]
fn own_cordons_must_be_log_directories() {
    assert_eq!(checked("1", "", AlteredConfig::SET, "/b, /a"), Ok(()));
    assert_eq!(checked("1", "/a", APPEND, "/b"), Ok(()));
    assert!(checked("1", "/a", APPEND, "/c").unwrap_err().contains("/c is not an entry of log.dirs"));
    assert!(checked("1", "*", APPEND, "/a").unwrap_err().contains("cannot be combined"));
}

#[test]
fn another_broker_cannot_get_new_paths() {
    assert_eq!(checked("2", "", AlteredConfig::SET, "*"), Ok(()));
    assert_eq!(checked("2", "/x,/y", SUBTRACT, "/x"), Ok(()));
    let expected = "Unexpected broker id, expected 1, but received 2";
    assert_eq!(checked("2", "/x", APPEND, "/a").unwrap_err(), expected);
}
