//! Tests of the registration of brokers and controllers.

use super::*;
use crate::{BrokerRegistration, ControllerRegistration};

#[test]
fn invalid_registrations_are_rejected() {
    let fixture = Fixture::with_brokers(&[1, 2]);
    let rejected = |change: &dyn Fn(&mut BrokerRegistration), in_session| {
        let mut request = registration(1, Uuid::from_random_bits(1, 1));
        change(&mut request);
        fixture.controller.register_broker(&request, fixture.end, in_session).unwrap_err().to_string()
    };
    let other = ClusterId("ebb".into());
    assert_eq!(
        rejected(&|request| request.cluster_id = other.clone(), false),
        "InconsistentClusterId: Expected cluster ID tide, but got cluster ID ebb"
    );
    assert!(rejected(&|_| {}, true).starts_with("DuplicateBrokerRegistration: Another broker is registered"));
    let over_limit =
        "InvalidRegistration: The node ID is negative, or there are too many endpoints or features.";
    assert_eq!(rejected(&|request| request.id = BrokerId(-1), false), over_limit);
    assert_eq!(
        rejected(&|request| request.endpoints = vec![request.endpoints[0].clone(); 33], false),
        over_limit
    );
    assert_eq!(
        rejected(&|request| request.directories.clear(), false),
        "InvalidRegistration: No directories specified in request"
    );
    assert_eq!(
        rejected(&|request| request.directories = vec![crate::fixture::directory(2)], false),
        format!(
            "InvalidRegistration: Broker 2 is already registered with directory {}",
            crate::fixture::directory(2)
        )
    );
    assert_eq!(
        rejected(&|request| request.directories.push(request.directories[0]), false),
        "InvalidRegistration: Duplicate directory ID in request"
    );
    assert_eq!(
        rejected(&|request| request.directories = vec![model::DirectoryId::LOST], false),
        "InvalidRegistration: Reserved directory ID in request"
    );
    assert_eq!(
        rejected(&|request| request.features.clear(), false),
        "InvalidRegistration: Request features do not contain 'metadata.version'"
    );
    let old = crate::FeatureRange { min: 7, max: 29 };
    assert_eq!(
        rejected(&|request| _ = request.features.insert("metadata.version".to_owned(), old), false),
        "UnsupportedVersion: Unable to register because the broker does not support finalized version 30 of \
         metadata.version. The broker wants a version between 7 and 29, inclusive."
    );
}

#[test]
fn same_incarnation_updates_its_registration() {
    let mut fixture = Fixture::with_brokers(&[1]);
    replicated(&mut fixture, "orders", 1);
    let known = fixture.image().broker(BrokerId(1)).unwrap().clone();
    let mut request = registration(1, known.incarnation);
    request.rack = Some("r1".to_owned());
    let decision = fixture.controller.register_broker(&request, fixture.end, true).unwrap();
    assert_eq!((decision.records.len(), decision.reply), (1, known.epoch));
    fixture.append(decision);
    let amended = fixture.image().broker(BrokerId(1)).unwrap();
    assert_eq!((amended.rack.as_deref(), amended.fenced), (Some("r1"), false));
    assert_eq!(state(&fixture, "orders"), (Some(1), 0, 0, vec![1]));
}

#[test]
fn registration_without_endpoints_only_returns_epoch() {
    let fixture = Fixture::with_brokers(&[1]);
    let known = fixture.image().broker(BrokerId(1)).unwrap().clone();
    let look_up = |incarnation| {
        let mut request = registration(1, incarnation);
        request.endpoints.clear();
        fixture.controller.register_broker(&request, fixture.end, true)
    };
    let decision = look_up(known.incarnation).unwrap();
    assert_eq!((decision.records.len(), decision.reply), (0, known.epoch));
    let rejected = look_up(Uuid::from_random_bits(1, 1)).unwrap_err();
    assert_eq!(rejected.reason, Reason::StaleBrokerEpoch);
}

#[test]
fn delayed_registration_does_not_replace_newer_incarnation() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let mut late = fixture.registration(1);
    late.previous_epoch = Some(fixture.epoch_of(1));
    fixture.restart(1);
    let rejected = fixture.controller.register_broker(&late, fixture.end, false).unwrap_err();
    assert_eq!(rejected.reason, Reason::StaleBrokerEpoch);
    late.directories = vec![crate::fixture::directory(7)];
    assert!(
        fixture.controller.register_broker(&late, fixture.end, false).is_ok(),
        "with other directories it is not a delayed request"
    );
}

#[test]
fn identical_controller_registration_writes_nothing() {
    let mut fixture = Fixture::new();
    let endpoint = NodeEndpoint {
        name: "CONTROLLER".to_owned(),
        host: "b1".to_owned(),
        port: 9093,
        security_protocol: 0,
    };
    let request = ControllerRegistration {
        id: BrokerId(1),
        incarnation: Uuid::from_random_bits(1, 2),
        endpoints: vec![endpoint],
        features: features::supported(),
    };
    let decision = fixture.controller.register_controller(&request).unwrap();
    let [MetadataRecord::RegisterController(RegisterControllerRecord { controller_id: 1, .. })] =
        &decision.records[..]
    else {
        panic!("{decision:?}");
    };
    fixture.append(decision);
    assert_eq!(fixture.controller.register_controller(&request).unwrap(), Decision::nothing(()));
}

#[test]
fn unregistered_broker_loses_leadership_and_gets_new_epoch() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    replicated(&mut fixture, "orders", 2);
    let old_epoch = fixture.epoch_of(1);
    let decision = fixture.controller.unregister_broker(BrokerId(1)).unwrap();
    fixture.append(decision);
    assert_eq!(state(&fixture, "orders"), (Some(2), 1, 1, vec![2]));
    let partition = fixture.image().topic_named("orders").unwrap().partition(PartitionIndex(0)).unwrap();
    assert!(partition.is_replica(BrokerId(1)));
    let rejection = fixture.controller.unregister_broker(BrokerId(1)).unwrap_err();
    assert_eq!(rejection.to_string(), "BrokerIdNotRegistered: Broker ID 1 is not currently registered");
    let rejection = fixture.controller.fence_dead_broker(BrokerId(1), old_epoch).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
    assert!(fixture.register(1) > old_epoch);
}

#[test]
fn unregistered_controller_no_longer_limits_features() {
    let (mut fixture, id) = (Fixture::new(), BrokerId(77));
    let upgrade = |fixture: &Fixture, name: &str, level| {
        let update =
            crate::FeatureUpdate { name: name.to_owned(), level, direction: Some(crate::Direction::Up) };
        fixture.controller.update_features(&UpdateFeatures { updates: vec![update], validate_only: false })
    };
    let mut supported = features::supported();
    supported.remove(features::SHARE_VERSION);
    let incarnation = Uuid::from_random_bits(1, 2);
    let request = ControllerRegistration { id, incarnation, endpoints: Vec::new(), features: supported };
    fixture.append(fixture.controller.register_controller(&request).unwrap());

    let rejection = |fixture: &Fixture, id| fixture.controller.unregister_controller(id).unwrap_err().reason;
    fixture.append(upgrade(&fixture, features::METADATA_VERSION, 32).unwrap());
    assert_eq!(rejection(&fixture, id), Reason::UnsupportedVersion);
    fixture.append(upgrade(&fixture, features::METADATA_VERSION, 33).unwrap());
    assert_eq!(rejection(&fixture, Fixture::settings().node), Reason::InvalidRequest);
    assert_eq!(rejection(&Fixture::standby(), id), Reason::NotController);

    assert!(upgrade(&fixture, features::SHARE_VERSION, 2).is_err());
    assert!(fixture.append(fixture.controller.unregister_controller(id).unwrap()));
    assert!(upgrade(&fixture, features::SHARE_VERSION, 2).is_ok());
    assert_eq!(fixture.controller.unregister_controller(id).unwrap(), Decision::nothing(false));
}
