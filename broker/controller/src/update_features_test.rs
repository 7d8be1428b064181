//! Tests the validation of feature updates, and elections after the ELR feature is enabled or disabled.

use super::*;
use crate::LeaderRecovery;
use crate::image::topic::Partition;
use crate::scene::Scene;
use model::PartitionIndex;
use std::collections::BTreeSet;

const ELR: &str = features::ELIGIBLE_LEADER_REPLICAS;

fn update(name: &str, level: i16, direction: Direction) -> FeatureUpdate {
    FeatureUpdate { name: name.to_owned(), level, direction: Some(direction) }
}

/// Sends a request. Returns an empty string on success, or the error's reason and message.
fn ask(scene: &mut Scene, updates: &[FeatureUpdate]) -> String {
    let request = UpdateFeatures { updates: updates.to_vec(), validate_only: false };
    match scene.controller.update_features(&request) {
        Ok(decision) => {
            scene.append(decision);
            String::new()
        }
        Err(refusal) => refusal.to_string(),
    }
}

fn known(scene: &mut Scene) {
    assert_eq!(ask(scene, &[update(ELR, 1, Direction::Up)]), "");
}

fn unknown(scene: &mut Scene) {
    assert_eq!(ask(scene, &[update(ELR, 0, Direction::Down)]), "");
}

/// Brokers 1 and 2, and one partition on both with `min.insync.replicas` 2.
fn scene() -> Scene {
    let mut scene = Scene::with_brokers(&[1, 2]);
    let mut topic = scene.topic("t");
    (topic.partitions, topic.replication_factor) = (1, 2);
    topic.configs = vec![(MIN_INSYNC_REPLICAS.to_owned(), Some("2".to_owned()))];
    scene.create(vec![topic]).unwrap().remove(0).1.unwrap();
    scene
}

fn partition(scene: &Scene) -> &Partition {
    scene.image().topic_named("t").unwrap().partition(PartitionIndex(0)).unwrap()
}

/// The partition's leader, sorted ISR and sorted ELR.
fn state(scene: &Scene) -> (Option<i32>, Vec<i32>, Vec<i32>) {
    let partition = partition(scene);
    let sorted = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect::<BTreeSet<_>>().into_iter().collect();
    (partition.leader.map(|id| id.0), sorted(&partition.isr), sorted(&partition.elr))
}

fn config(resource: &str, value: Option<&str>) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: ResourceKind::Broker.code(),
        resource_name: resource.to_owned(),
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value: value.map(str::to_owned),
    })
}

/// The messages are those of Kafka 4.3.
#[test]
fn a_level_that_cannot_be_is_refused_and_the_others_with_it() {
    let mut scene = scene();
    let (up, down) = (Direction::Up, Direction::Down);
    let somewhere = FeatureUpdate { name: ELR.to_owned(), level: 1, direction: None };
    let cases = [
        (somewhere, "The controller does not support the given upgrade type."),
        (update(ELR, -1, down), "A feature version cannot be less than 0."),
        (update(ELR, 2, up), "Local controller 1 only supports versions 0-1"),
        (update("metadata.version", 29, down), "Local controller 1 only supports versions 30"),
        (update("no.such.feature", 0, down), "Feature no.such.feature not found."),
        (update("transaction.version", 2, up), "Local controller 1 does not support this feature."),
        (
            update(ELR, 0, up),
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or \
             unsafe downgrade.",
        ),
    ];
    let before = scene.image().clone();
    for (refused, why) in cases {
        let what = format!("Invalid update version {} for feature {}.", refused.level, refused.name);
        let other = update("kraft.version", 0, up);
        assert_eq!(ask(&mut scene, &[other, refused]), format!("InvalidUpdateVersion: {what} {why}"));
    }
    let twice = [update(ELR, 0, down), update(ELR, 1, up)];
    assert_eq!(ask(&mut scene, &twice), ask(&mut scene, &twice[1..]), "the last update counts");
    let many = vec![update(ELR, 0, down); UPDATES_MAX + 1];
    assert_eq!(ask(&mut scene, &many), "PolicyViolation: Too many features in one request");
    assert_eq!(scene.image(), &before);
}

#[test]
fn a_level_is_finalized_that_every_node_supports() {
    let mut scene = scene();
    unknown(&mut scene);
    let mut request = scene.registration(3);
    request.features.remove(ELR);
    let decision = scene.controller.register_broker(&request, scene.end, false).unwrap();
    scene.append(decision);
    let message = ask(&mut scene, &[update(ELR, 1, Direction::Up)]);
    assert!(message.ends_with("Broker 3 does not support this feature."), "{message}");
    scene.register(3);
    let message = ask(&mut scene, &[update(ELR, 1, Direction::Down)]);
    assert!(message.ends_with("Can't downgrade to a newer version."), "{message}");
    known(&mut scene);
}

#[test]
fn nothing_is_written_for_what_is_so_already_or_only_asked_for() {
    let scene = scene();
    let mut request = UpdateFeatures {
        updates: vec![update(ELR, 1, Direction::Up), update("metadata.version", 30, Direction::Down)],
        validate_only: false,
    };
    assert_eq!(scene.controller.update_features(&request).unwrap().records, []);
    request.updates[0] = update(ELR, 0, Direction::Down);
    assert_eq!(scene.controller.update_features(&request).unwrap().records.len(), 1);
    request.validate_only = true;
    assert_eq!(scene.controller.update_features(&request).unwrap().records, []);
}

#[test]
fn whoever_was_eligible_may_lead_when_that_is_known_no_more() {
    let mut scene = scene();
    [1, 2].into_iter().for_each(|id| scene.fence(id));
    assert_eq!(state(&scene), (None, vec![], vec![1, 2]));
    unknown(&mut scene);
    assert_eq!(state(&scene), (None, vec![1, 2], vec![]));
    scene.unfence(2);
    assert_eq!(state(&scene), (Some(2), vec![1, 2], vec![]), "2 finds out itself that 1 does not follow");
    known(&mut scene);
    assert_eq!(state(&scene), (Some(2), vec![2], vec![]), "nobody who is away is in sync");
}

#[test]
fn whoever_was_in_sync_last_is_eligible_when_that_becomes_known() {
    let mut scene = scene();
    unknown(&mut scene);
    [1, 2].into_iter().for_each(|id| scene.fence(id));
    assert_eq!(state(&scene), (None, vec![2], vec![]));
    known(&mut scene);
    assert_eq!(state(&scene), (None, vec![], vec![2]));
    scene.unfence(1);
    assert_eq!(state(&scene).0, None);
    scene.unfence(2);
    assert_eq!(state(&scene), (Some(2), vec![2], vec![]));
}

/// The last leader may have lost records, but no other replica is eligible.
#[test]
fn whoever_led_last_leads_again_though_he_comes_back_without_a_word() {
    for known_from_the_start in [false, true] {
        let mut scene = scene();
        unknown(&mut scene);
        if known_from_the_start {
            known(&mut scene);
        }
        [1, 2].into_iter().for_each(|id| scene.fence(id));
        if !known_from_the_start {
            known(&mut scene);
        }
        [1, 2].into_iter().for_each(|id| _ = scene.register(id));
        assert_eq!(state(&scene), (None, vec![], vec![]));
        if known_from_the_start {
            unknown(&mut scene);
            assert_eq!(state(&scene), (None, vec![2], vec![]));
        }
        scene.unfence(2);
        scene.recover();
        assert_eq!(state(&scene), (Some(2), vec![2], vec![]));
        assert_eq!(partition(&scene).recovery, LeaderRecovery::Recovering);
    }
}

#[test]
fn brokers_do_not_differ_in_what_eligibility_depends_on() {
    let mut scene = scene();
    unknown(&mut scene);
    let configs = vec![config("", None), config("1", Some("3")), config("2", Some("2"))];
    scene.append(Decision::whole(configs, ()));
    known(&mut scene);
    let of = |resource: &ConfigResource| scene.image().overrides(resource).get(MIN_INSYNC_REPLICAS).cloned();
    assert_eq!(of(&ConfigResource::cluster()).as_deref(), Some("1"));
    assert_eq!([1, 2].map(|id| of(&ConfigResource::broker(BrokerId(id)))), [None, None]);
}
