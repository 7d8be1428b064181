//! Tests CreatePartitions requests, their responses and their records.

use super::*;
use crate::fixture::Fixture;
use model::PartitionIndex;

fn more(count: i32, assignments: Option<&[&[i32]]>) -> MorePartitions {
    let assignments = assignments.map(|partitions| partitions.iter().map(|ids| ids.to_vec()).collect());
    MorePartitions { name: "orders".to_owned(), count, assignments, start: 0 }
}

/// Brokers 1 to 3, with broker 3 fenced, and a topic with two partitions and replication factor 2.
fn fixture_with_topic() -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    fixture.fence(3);
    let mut topic = fixture.topic("orders");
    topic.replication_factor = 2;
    fixture.create(vec![topic]).unwrap();
    fixture
}

fn send(fixture: &mut Fixture, topics: Vec<MorePartitions>, validate_only: bool) -> Vec<String> {
    let request = CreatePartitions { topics, validate_only };
    let decision = fixture.controller.create_partitions(&request, &mut Permits::unlimited()).unwrap();
    let text = |(name, outcome): PartitionsOutcome| match outcome {
        Ok(()) => format!("{name} ok"),
        Err(rejection) => format!("{name} {rejection}"),
    };
    fixture.append(decision).into_iter().map(text).collect()
}

fn replicas(fixture: &Fixture, index: i32) -> Vec<i32> {
    let topic = fixture.image().topic_named("orders").unwrap();
    topic.partition(PartitionIndex(index)).unwrap().replicas.iter().map(|id| id.0).collect()
}

fn count(fixture: &Fixture) -> usize {
    fixture.image().topic_named("orders").unwrap().partitions.len()
}

#[test]
fn partitions_are_added_with_automatic_or_manual_placement() {
    let mut fixture = fixture_with_topic();
    assert_eq!(send(&mut fixture, vec![more(4, None)], true), ["orders ok"]);
    assert_eq!(count(&fixture), 2, "validate_only adds no partitions");
    assert_eq!(send(&mut fixture, vec![more(4, None)], false), ["orders ok"]);
    assert_eq!(count(&fixture), 4);
    assert_ne!(replicas(&fixture, 2)[0], replicas(&fixture, 3)[0], "leaders are spread");
    assert_eq!(send(&mut fixture, vec![more(6, Some(&[&[3, 1], &[2, 3]]))], false), ["orders ok"]);
    assert_eq!((replicas(&fixture, 4), replicas(&fixture, 5)), (vec![3, 1], vec![2, 3]));
    let topic = fixture.image().topic_named("orders").unwrap();
    let led_by_1 = topic.partition(PartitionIndex(4)).unwrap();
    assert_eq!((led_by_1.leader, led_by_1.isr.as_slice()), (Some(BrokerId(1)), &[BrokerId(1)][..]));
}

#[test]
fn invalid_requests_are_rejected() {
    let rejected = |request: MorePartitions| {
        let mut fixture = fixture_with_topic();
        let result = send(&mut fixture, vec![request], false).remove(0);
        assert_eq!(count(&fixture), 2);
        result
    };
    assert_eq!(rejected(more(2, None)), "orders InvalidPartitions: Topic already has 2 partition(s).");
    assert_eq!(
        rejected(more(-1, None)),
        "orders InvalidPartitions: The topic orders currently has 2 partition(s); -1 would not be an increase."
    );
    let unknown = MorePartitions { name: "none".to_owned(), ..more(i32::MAX, None) };
    assert_eq!(
        rejected(unknown),
        "none UnknownTopicOrPartition: This server does not host this topic-partition."
    );
    assert_eq!(
        rejected(more(4, Some(&[&[1, 2]]))),
        "orders InvalidReplicaAssignment: Attempted to add 2 additional partition(s), but only 1 assignment(s) were \
         specified."
    );
    assert_eq!(
        rejected(more(3, Some(&[&[1]]))),
        "orders InvalidReplicaAssignment: The manual partition assignment includes a partition with 1 replica(s), \
         but this is not consistent with previous partitions, which have 2 replica(s)."
    );
    let mut fixture = fixture_with_topic();
    fixture.fence(2);
    assert_eq!(
        send(&mut fixture, vec![more(3, Some(&[&[2, 3]]))], false),
        [
            "orders InvalidReplicaAssignment: All brokers specified in the manual partition assignment for partition 2 \
          are fenced or in controlled shutdown."
        ]
    );
    let twice = vec![more(3, None), more(4, None)];
    assert_eq!(send(&mut fixture, twice, false), ["orders InvalidRequest: Duplicate topic name."]);
    fixture.shut_down(1);
    assert_eq!(
        send(&mut fixture, vec![more(3, None)], false),
        [
            "orders InvalidReplicationFactor: All brokers are currently fenced, or have all their log directories cordoned."
        ]
    );
    let request = CreatePartitions { topics: vec![more(i32::MAX, None)], validate_only: true };
    let rejection = fixture.controller.create_partitions(&request, &mut Permits::unlimited()).unwrap_err();
    assert_eq!(rejection.reason, Reason::PolicyViolation);
}

#[test]
fn directory_names_must_fit_file_name_limit() {
    let longest = "t".repeat(249);
    assert!(directory_names_fit(&longest, 100_000));
    assert!(!directory_names_fit(&longest, 100_001));
    assert!(directory_names_fit("t", i32::MAX));
}

#[test]
fn internal_topics_cannot_grow() {
    let mut fixture = fixture_with_topic();
    let offsets = fixture.topic("__consumer_offsets");
    fixture.create(vec![offsets]).unwrap();
    let request = MorePartitions { name: "__consumer_offsets".to_owned(), ..more(60, None) };
    let told = send(&mut fixture, vec![request], false).remove(0);
    assert!(told.starts_with("__consumer_offsets InvalidPartitions: Cannot add partitions to"), "{told}");
}
