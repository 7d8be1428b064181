//! Tests of the previous broker epoch at registration, and of registration errors.

use super::*;
use model::ClusterId;
use protocol::ErrorCode;
use records::metadata::{MetadataRecord, RegisterBrokerRecord};

fn image_of(brokers: &[(i32, i64)]) -> ClusterImage {
    let mut image = ClusterImage::new(ClusterId("c2ltdWxhdGVkY2x1c3RlcQ".into()));
    for (at, (id, epoch)) in brokers.iter().enumerate() {
        let record =
            RegisterBrokerRecord { broker_id: *id, broker_epoch: *epoch, ..RegisterBrokerRecord::default() };
        image.replay(Offset(at as i64), &MetadataRecord::RegisterBroker(record)).expect("a registration");
    }
    image
}

#[test]
fn sole_broker_reuses_its_registered_epoch() {
    assert_eq!(sole_broker_epoch(&image_of(&[(1, 5)]), BrokerId(1)), Some(BrokerEpoch(5)));
    assert_eq!(sole_broker_epoch(&image_of(&[]), BrokerId(1)), None);
}

#[test]
fn rejected_registration_reports_reason_and_remedy() {
    let why = |code: ErrorCode| check(code as i16).unwrap_err().why();
    assert!(why(ErrorCode::UnsupportedVersion).contains("kafka-features downgrade"));
    let refused = "The controller rejected the broker's registration. (InvalidRegistration)";
    assert_eq!(why(ErrorCode::InvalidRegistration), refused);
}

#[test]
fn epoch_is_not_reused_while_other_brokers_are_registered() {
    assert_eq!(sole_broker_epoch(&image_of(&[(1, 5), (2, 7)]), BrokerId(1)), None);
    assert_eq!(sole_broker_epoch(&image_of(&[(2, 7)]), BrokerId(1)), None);
}
