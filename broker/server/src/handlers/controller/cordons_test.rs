//! Tests which changes of `cordoned.log.dirs` a broker forwards, and which a controller listener accepts.

use super::*;
use controller::AlteredConfig;
use model::config::properties;
use model::{ClusterId, Offset};
use records::metadata::{ConfigRecord, MetadataRecord};

const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// An image in which broker `target` has `current` cordoned.
fn image_with(target: &str, current: &str) -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("tide".into()));
    let record = ConfigRecord {
        resource_type: ResourceKind::Broker.code(),
        resource_name: target.to_owned(),
        name: BrokerSettings::CORDONED_LOG_DIRS.to_owned(),
        value: Some(current.to_owned()),
    };
    image.replay(Offset::ZERO, &MetadataRecord::Config(record)).unwrap();
    image
}

fn change(target: &str, operation: i8, value: &str) -> AlteredResource {
    let name = BrokerSettings::CORDONED_LOG_DIRS.to_owned();
    let configs = vec![AlteredConfig { name, operation, value: Some(value.to_owned()) }];
    AlteredResource { kind: ResourceKind::Broker.code(), name: target.to_owned(), configs }
}

/// Checks a change on broker 1, which has `/a` and `/b`. The target has `current` cordoned.
fn checked(target: &str, current: &str, operation: i8, value: &str) -> Result<(), String> {
    let (settings, _) = BrokerSettings::from_pairs(properties::parse("log.dirs=/a,/b").unwrap()).unwrap();
    check(&settings, &image_with(target, current), &change(target, operation, value))
}

/// Whether a controller listener accepts a change for a broker that has `current` cordoned.
fn controller_accepts(current: &str, operation: i8, value: &str) -> bool {
    let resources = vec![change("1", operation, value)];
    let mut request = AlterConfigs { resources, replaces: false, validate_only: false };
    !reject_additions(&image_with("1", current), &mut request, &mut [Ok(())])
}

#[test]
fn own_cordons_must_be_log_directories() {
    assert_eq!(checked("1", "", AlteredConfig::SET, "/b, /a"), Ok(()));
    assert_eq!(checked("1", "/a", APPEND, "/b"), Ok(()));
    assert!(checked("1", "/a", APPEND, "/c").unwrap_err().contains("must also be in log.dirs"));
    assert!(checked("1", "*", APPEND, "/a").unwrap_err().contains("cannot be combined"));
}

#[test]
fn another_broker_cannot_get_new_paths() {
    assert_eq!(checked("2", "", AlteredConfig::SET, "*"), Ok(()));
    assert_eq!(checked("2", "/x,/y", SUBTRACT, "/x"), Ok(()));
    let expected = "Unexpected broker id, expected 1, but received 2";
    assert_eq!(checked("2", "/x", APPEND, "/a").unwrap_err(), expected);
}

#[test]
fn controller_accepts_kept_and_removed_entries() {
    assert!(controller_accepts("/a,/b", AlteredConfig::SET, "/b, /a"));
    assert!(controller_accepts("/a,/b", AlteredConfig::SET, "/b"));
    assert!(controller_accepts("/a,/b", SUBTRACT, "/a"));
    assert!(controller_accepts("/a", DELETE, ""));
    assert!(controller_accepts("*", AlteredConfig::SET, "*"));
    assert!(controller_accepts("*", AlteredConfig::SET, ""));
}

#[test]
fn controller_rejects_new_entries() {
    assert!(!controller_accepts("", AlteredConfig::SET, "/a"));
    assert!(!controller_accepts("/a", APPEND, "/b"));
    assert!(!controller_accepts("/a", AlteredConfig::SET, "*"));
    assert!(!controller_accepts("*", AlteredConfig::SET, "/a"));
}

#[test]
fn rejected_addition_leaves_the_other_resources_and_their_errors() {
    let others = vec![change("1", SUBTRACT, "/a"), change("3", APPEND, "/a")];
    let mut resources = others.clone();
    resources.insert(1, change("2", APPEND, "/a"));
    let mut request = AlterConfigs { resources, replaces: false, validate_only: false };
    let unregistered = ApiError { reason: Reason::BrokerIdNotRegistered, message: String::new() };
    let mut outcomes = [Ok(()), Ok(()), Err(unregistered.clone())];
    assert!(reject_additions(&image_with("1", "/a"), &mut request, &mut outcomes));
    assert_eq!(request.resources, others);
    let addition = ApiError { reason: Reason::InvalidConfig, message: ADDITION_ERROR.to_owned() };
    assert_eq!(outcomes, [Ok(()), Err(addition), Err(unregistered)]);
}
