//! Tests the default of `min.insync.replicas` against its rule, over any sequence of changes.

use super::*;
use crate::fixture::Fixture;
use crate::{ReassignPartitions, ReassignedPartition};
use model::BrokerId;
use proptest::prelude::*;
use std::collections::BTreeMap;

/// The value that a leader applies, from the metadata alone.
fn effective(fixture: &Fixture, name: &str) -> usize {
    let image = fixture.image();
    let configured = image.topic_config(name, BrokerId(1), &Default::default()).min_insync_replicas as usize;
    configured.min(image.topic_named(name).unwrap().partitions.values().next().unwrap().replication_factor())
}

fn settle(fixture: &mut Fixture) {
    let decision = fixture.controller.update_default_min_isr().unwrap();
    fixture.append(decision);
}

/// Reassigns the topic to the first `factor` brokers, and lets them catch up.
fn resize(fixture: &mut Fixture, name: &str, factor: i32) {
    let partition = ReassignedPartition { index: 0, replicas: Some((1..=factor).collect()) };
    let request =
        ReassignPartitions { topics: vec![(name.to_owned(), vec![partition])], allow_factor_change: true };
    let decision = fixture.controller.reassign_partitions(&request).unwrap();
    fixture.append(decision);
    let key = fixture.image().topic_named(name).unwrap().key(model::PartitionIndex(0));
    for id in fixture.image().partition(key).unwrap().adding.clone() {
        fixture.expand_isr(key, id.0).unwrap();
    }
}

#[derive(Clone, Debug)]
enum Step {
    Join,
    /// Creates the topic if it does not exist.
    Resize(&'static str, i32),
    SetTopic(&'static str, Option<usize>),
    SetCluster(usize),
}

fn steps() -> impl Strategy<Value = Step> {
    let name = || prop::sample::select(&["a", "b"][..]);
    prop_oneof![
        4 => Just(Step::Join),
        8 => (name(), 1..5).prop_map(|(name, factor)| Step::Resize(name, factor)),
        3 => (name(), prop::option::of(1..4_usize)).prop_map(|(name, value)| Step::SetTopic(name, value)),
        1 => (1..4_usize).prop_map(Step::SetCluster),
    ]
}

proptest! {
    #[test]
    fn unset_value_follows_the_factor_and_a_set_one_stays(steps in prop::collection::vec(steps(), 1..25)) {
        let (mut fixture, settings) = (Fixture::without_defaults(&[1]), Fixture::settings_without_defaults());
        let (mut brokers, mut cluster, mut topics) = (1, None, BTreeMap::<&str, (i32, Option<usize>)>::new());
        for step in steps {
            let earlier = fixture.image().clone();
            match step {
                Step::Join => {
                    brokers += 1;
                    fixture.join(brokers);
                }
                Step::Resize(name, factor) => {
                    let factor = factor.min(brokers);
                    match topics.contains_key(name) {
                        true => resize(&mut fixture, name, factor),
                        false => _ = fixture.create_on(name, &Vec::from_iter(1..=factor), &[]),
                    }
                    topics.entry(name).or_default().0 = factor;
                }
                Step::SetTopic(name, value) => {
                    let Some(topic) = topics.get_mut(name) else { continue };
                    topic.1 = value;
                    fixture.set_config(Some(name), MIN_INSYNC_REPLICAS, value.map(|it| it.to_string()).as_deref());
                }
                Step::SetCluster(value) => {
                    cluster = Some(value);
                    fixture.set_config(None, MIN_INSYNC_REPLICAS, Some(&value.to_string()));
                }
            }
            let has_work = !update(fixture.image(), &settings).records.is_empty();
            prop_assert_eq!(min_isr_is_outdated(fixture.image(), Some(&earlier), &settings), has_work);
            settle(&mut fixture);
            prop_assert!(!min_isr_is_outdated(fixture.image(), None, &settings));
            for (name, (factor, own)) in &topics {
                let expected = own.or(cluster).unwrap_or(if *factor >= 3 { 2 } else { 1 });
                prop_assert_eq!(effective(&fixture, name), expected.min(*factor as usize), "{}", name);
            }
        }
    }
}

#[test]
fn new_topic_has_its_default_from_its_first_record() {
    let mut fixture = Fixture::without_defaults(&[1, 2, 3]);
    fixture.create_on("three", &[1, 2, 3], &[]);
    assert_eq!(effective(&fixture, "three"), 2);
    settle(&mut fixture);
    assert!(fixture.image().overrides(&ConfigResource::topic("three")).is_empty());
    fixture.create_on("two", &[1, 2], &[]);
    assert_eq!([effective(&fixture, "two"), effective(&fixture, "three")], [1, 2]);
}

#[test]
fn transaction_topic_follows_its_factor_whatever_the_cluster_has() {
    let (mut fixture, name) = (Fixture::with_brokers(&[1, 2, 3]), "__transaction_state");
    fixture.create_on(name, &[1], &[(MIN_INSYNC_REPLICAS, default_min_isr(1))]);
    resize(&mut fixture, name, 3);
    settle(&mut fixture);
    assert_eq!(effective(&fixture, name), 2);
}

#[test]
fn static_setting_replaces_a_default_and_never_a_stored_value() {
    let mut settings = Fixture::settings_without_defaults();
    let stored_one = Fixture::with_brokers(&[1, 2, 3]);
    assert!(!min_isr_is_outdated(stored_one.image(), None, &settings));
    settings.fixed.insert(MIN_INSYNC_REPLICAS.into(), "3".into());
    assert!(!min_isr_is_outdated(stored_one.image(), None, &settings));
    let records = update(Fixture::without_defaults(&[1]).image(), &settings).records;
    assert_eq!(records, [MetadataRecord::Config(record(&ConfigResource::cluster(), Some("3")))]);
}
