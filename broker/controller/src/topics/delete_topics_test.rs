//! Tests DeleteTopics requests, their responses and their records.

use super::*;
use crate::ConfigResource;
use crate::fixture::Fixture;
use model::Uuid;

fn by_name(name: &str) -> TopicToDelete {
    TopicToDelete { name: Some(name.to_owned()), id: ZERO }
}

fn by_id(id: TopicId) -> TopicToDelete {
    TopicToDelete { name: None, id }
}

fn create(fixture: &mut Fixture, name: &str) -> TopicId {
    let mut topic = fixture.topic(name);
    topic.configs = vec![("segment.ms".to_owned(), Some("5".to_owned()))];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap().id
}

/// Deletes topics and returns each name, ID and result as text.
fn delete(fixture: &mut Fixture, topics: &[TopicToDelete]) -> Vec<String> {
    let decision = fixture.controller.delete_topics(topics, &mut Permits::unlimited()).unwrap();
    let outcomes = fixture.append(decision);
    let text = |deleted: DeletedTopic| {
        let outcome = deleted.outcome.map_or_else(|rejection| rejection.to_string(), |()| "gone".to_owned());
        let id = if deleted.id == ZERO { "-".to_owned() } else { "id".to_owned() };
        format!("{} {id} {outcome}", deleted.name.as_deref().unwrap_or("-"))
    };
    outcomes.into_iter().map(text).collect()
}

#[test]
fn topics_are_deleted_by_name_or_id_and_can_be_recreated() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let (a, b) = (create(&mut fixture, "a"), create(&mut fixture, "b.c"));
    assert_eq!(delete(&mut fixture, &[by_name("a"), by_id(b)]).len(), 2);
    assert_eq!(fixture.image().topics().count(), 0);
    assert!(fixture.image().overrides(&ConfigResource::topic("a")).is_empty());
    assert_eq!(fixture.image().partitions_in_sync_on(model::BrokerId(1)).count(), 0);
    let recreated = create(&mut fixture, "a");
    assert_ne!(a, recreated, "the recreated topic has a new ID");
    create(&mut fixture, "b_c");
    assert_eq!(
        delete(&mut fixture, &[by_id(a)]),
        ["- id UnknownTopicId: This server does not host this topic ID."]
    );
    assert_eq!(fixture.image().topic_named("a").unwrap().id, recreated);
}

#[test]
fn errors_identify_topic_by_name_or_id() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let ids = ["a", "b", "c"].map(|name| create(&mut fixture, name));
    let unknown = TopicId(Uuid::from_random_bits(9, 9));
    let request = [
        by_name("a"),
        by_name("a"),
        by_id(ids[1]),
        by_name("b"),
        TopicToDelete { name: Some("c".to_owned()), id: ids[2] },
        by_id(ZERO),
        by_id(unknown),
        by_name("d"),
    ];
    let records = fixture.log.len();
    assert_eq!(
        delete(&mut fixture, &request),
        [
            "c id InvalidRequest: You may not specify both topic name and topic id.",
            "- - InvalidRequest: Neither topic name nor id were specified.",
            "a - InvalidRequest: Duplicate topic name.",
            "- id UnknownTopicId: This server does not host this topic ID.",
            "b id InvalidRequest: The provided topic name maps to an ID that was already supplied.",
            "d - UnknownTopicOrPartition: This server does not host this topic-partition.",
        ]
    );
    assert_eq!(delete(&mut fixture, &[by_id(ids[1]), by_id(ids[1]), by_name("b")]).len(), 2);
    assert_eq!((fixture.image().topics().count(), fixture.log.len()), (3, records), "nothing is written");
    assert_eq!(delete(&mut fixture, &[by_name("c"), by_name("d")])[1], "c id gone");
}

#[test]
fn deletion_is_rejected_when_disabled() {
    let mut settings = Fixture::settings();
    settings.delete_topics = false;
    let fixture = Fixture::with_brokers(&[1]);
    let topics = [by_name("a")];
    let rejection =
        delete_topics(fixture.image(), &topics, &settings, &mut Permits::unlimited()).unwrap_err();
    assert_eq!(rejection.to_string(), "TopicDeletionDisabled: Topic deletion is disabled.");
}
