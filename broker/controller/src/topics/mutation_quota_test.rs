//! Tests that the mutation quota is applied topic by topic.

use super::*;
use crate::fixture::Fixture;
use crate::{CreatePartitions, CreateTopics, MorePartitions, TopicToDelete};
use model::TopicId;

/// Formats each topic's name, followed by its error reason if it was rejected.
fn summarize<T>(outcomes: Vec<(String, Result<T, ApiError>)>) -> Vec<String> {
    let text = |(name, outcome): (String, Result<T, ApiError>)| match outcome {
        Ok(_) => name,
        Err(rejection) => format!("{name} {:?}", rejection.reason),
    };
    outcomes.into_iter().map(text).collect()
}

/// Creates topics with thirty partitions each, using `permits`.
fn create(fixture: &mut Fixture, names: &[&str], permits: &mut Permits) -> Vec<String> {
    let mut topics: Vec<_> = names.iter().map(|name| fixture.topic(name)).collect();
    topics.iter_mut().for_each(|topic| topic.partitions = 30);
    let request = CreateTopics { topics, validate_only: false };
    let decision = fixture.controller.create_topics(&request, permits).unwrap();
    summarize(fixture.append(decision))
}

#[test]
fn topics_after_overdraft_are_throttled() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let mut permits = Permits::of(20.0);
    let outcomes = create(&mut fixture, &["a", "a/b", "b"], &mut permits);
    assert_eq!(outcomes, ["a", "a/b InvalidTopic", "b ThrottlingQuotaExceeded"]);
    assert_eq!((permits.taken(), permits.have_run_out()), (30, true));
    assert!(fixture.image().topic_named("b").is_none());
}

#[test]
fn throttled_topic_causes_no_name_collision() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let outcomes = create(&mut fixture, &["a.b", "a_b"], &mut Permits::of(-1.0));
    assert_eq!(outcomes, ["a.b ThrottlingQuotaExceeded", "a_b ThrottlingQuotaExceeded"]);
}

#[test]
fn zero_permits_allow_one_topic() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let mut permits = Permits::of(0.0);
    assert_eq!(create(&mut fixture, &["a"], &mut permits), ["a"]);
    assert_eq!((permits.taken(), permits.have_run_out()), (30, false));
}

#[test]
fn added_and_deleted_partitions_take_permits() {
    let mut fixture = Fixture::with_brokers(&[1]);
    assert_eq!(create(&mut fixture, &["a", "b"], &mut Permits::unlimited()), ["a", "b"]);

    let mut permits = Permits::of(9.0);
    let more = |name: &str| MorePartitions { name: name.to_owned(), count: 40, assignments: None, start: 0 };
    let request = CreatePartitions { topics: vec![more("a"), more("b")], validate_only: false };
    let decision = fixture.controller.create_partitions(&request, &mut permits).unwrap();
    assert_eq!(summarize(fixture.append(decision)), ["a", "b ThrottlingQuotaExceeded"]);
    assert_eq!(permits.taken(), 10);

    let mut permits = Permits::of(29.0);
    let named = |name: &str| TopicToDelete { name: Some(name.to_owned()), id: TopicId::default() };
    let decision = fixture.controller.delete_topics(&[named("a"), named("b")], &mut permits).unwrap();
    let rejected = fixture.append(decision).into_iter().filter(|topic| topic.outcome.is_err()).count();
    assert_eq!((rejected, fixture.image().topics().count()), (1, 1));
    assert!([30, 40].contains(&permits.taken()), "topics are deleted in ID order");
}
