//! Tests requested and periodic leader elections.

use super::*;
use crate::fixture::Fixture;
use crate::topics::create_topics::ReplicaAssignment;
use model::BrokerId;

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// A topic whose partitions have these replicas.
fn assign(fixture: &mut Fixture, name: &str, partitions: &[&[i32]]) {
    let mut topic = fixture.topic(name);
    let assignment =
        |(partition, ids): (i32, &&[i32])| ReplicaAssignment { partition, brokers: ids.to_vec() };
    topic.assignments = (0..).zip(partitions).map(assignment).collect();
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
}

fn leaders(fixture: &Fixture, name: &str) -> Vec<Option<i32>> {
    let topic = fixture.image().topic_named(name).unwrap();
    topic.partitions.values().map(|partition| partition.leader.map(|id| id.0)).collect()
}

fn elect(fixture: &mut Fixture, kind: ElectionKind, partitions: Option<&[(&str, &[i32])]>) -> Vec<String> {
    let named = |(name, indexes): &(&str, &[i32])| ((*name).to_owned(), indexes.to_vec());
    let partitions = partitions.map(|topics| topics.iter().map(named).collect());
    let mut lines = Vec::new();
    for (name, outcomes) in fixture.elect(&ElectLeaders { kind, partitions }) {
        for (index, outcome) in outcomes {
            let outcome = outcome.map_or_else(|rejection| rejection.to_string(), |()| "elected".to_owned());
            lines.push(format!("{name}-{index} {outcome}"));
        }
    }
    lines
}

/// Puts all replicas back into the ISR, as AlterPartition would.
fn all_in_sync(fixture: &mut Fixture, name: &str) {
    let topic = fixture.image().topic_named(name).unwrap().clone();
    let record = |(index, partition): (&PartitionIndex, &std::sync::Arc<Partition>)| {
        MetadataRecord::from(PartitionChangeRecord {
            topic_id: topic.id.0,
            partition_id: index.0,
            isr: Some(partition.replicas.iter().map(|id| id.0).collect()),
            eligible_leader_replicas: Some(Vec::new()),
            ..Default::default()
        })
    };
    let records = topic.partitions.iter().map(record).collect();
    fixture.append(Decision::atomic(records, ()));
}

/// Brokers 1 and 2, and three partitions led by broker 2. Broker 1 is the preferred leader of the first two.
fn imbalanced() -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    assign(&mut fixture, "a", &[&[1, 2], &[1, 2], &[2, 1]]);
    fixture.fence(1);
    fixture.unfence(1);
    assert_eq!(leaders(&fixture, "a"), [Some(2); 3]);
    fixture
}

#[test]
fn preferred_leader_is_elected_once_in_isr() {
    let mut fixture = imbalanced();
    let preferred = ElectionKind::Preferred;
    assert_eq!(
        elect(&mut fixture, preferred, Some(&[("a", &[0, 2, 3]), ("b", &[0])])),
        [
            "a-0 PreferredLeaderNotAvailable: The preferred leader was not available.",
            "a-2 ElectionNotNeeded: Leader election not needed for topic partition.",
            "a-3 UnknownTopicOrPartition: No such partition as a-3",
            "b-0 UnknownTopicOrPartition: No such topic as b",
        ]
    );
    all_in_sync(&mut fixture, "a");
    assert_eq!(elect(&mut fixture, preferred, Some(&[("a", &[0])])), ["a-0 elected"]);
    assert_eq!(leaders(&fixture, "a"), [Some(1), Some(2), Some(2)]);
    assert_eq!(
        elect(&mut fixture, preferred, None),
        ["a-1 elected"],
        "partitions that need no election are omitted"
    );
    assert_eq!(leaders(&fixture, "a"), [Some(1), Some(1), Some(2)]);
}

#[test]
fn duplicate_partition_gets_one_election_and_repeated_result() {
    let mut fixture = imbalanced();
    all_in_sync(&mut fixture, "a");
    let before = fixture.end;
    let outcomes = elect(&mut fixture, ElectionKind::Preferred, Some(&[("a", &[0, 0]), ("a", &[0])]));
    assert_eq!(outcomes, ["a-0 elected"; 3]);
    assert_eq!(fixture.end.0 - before.0, 1, "one record");
}

#[test]
fn requested_unclean_election_needs_no_topic_config() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    assign(&mut fixture, "a", &[&[1, 2], &[2, 1]]);
    fixture.fence(2);
    fixture.fence(1);
    let unclean = ElectionKind::Unclean;
    assert_eq!(
        elect(&mut fixture, unclean, Some(&[("a", &[0])])),
        ["a-0 EligibleLeadersNotAvailable: Eligible topic partition leaders are not available."]
    );
    fixture.unfence(2);
    assert_eq!(leaders(&fixture, "a"), [None, None]);
    assert_eq!(elect(&mut fixture, unclean, None), ["a-0 elected", "a-1 elected"]);
    assert_eq!(leaders(&fixture, "a"), [Some(2), Some(2)]);
    let topic = fixture.image().topic_named("a").unwrap();
    assert!(topic.partitions.values().all(|partition| {
        partition.isr == [BrokerId(2)]
            && partition.elr.is_empty()
            && partition.recovery == crate::LeaderRecovery::Recovering
    }));
    assert_eq!(
        elect(&mut fixture, unclean, Some(&[("a", &[0])])),
        ["a-0 ElectionNotNeeded: Leader election not needed for topic partition."]
    );
}

/// All brokers lose power and one does not return, so the contents of its log are unknown.
#[test]
fn missing_replica_blocks_election_until_unclean_is_requested() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    assign(&mut fixture, "a", &[&[1, 2, 3]]);
    fixture.register(1);
    fixture.register(2);
    fixture.fence(3);
    fixture.unfence(1);
    fixture.unfence(2);
    assert_eq!(leaders(&fixture, "a"), [None]);
    assert_eq!(elect(&mut fixture, ElectionKind::Unclean, None), ["a-0 elected"]);
    fixture.register(3);
    fixture.unfence(3);
    let partition = fixture.image().topic_named("a").unwrap().partition(PartitionIndex(0)).unwrap();
    assert_eq!((partition.leader, &*partition.isr), (Some(BrokerId(1)), &[BrokerId(1)][..]));
}

/// The only replica's disk was replaced. An operator who accepts the data loss can elect the empty replica.
#[test]
fn unclean_election_accepts_replica_with_replaced_disk() {
    let mut fixture = Fixture::with_brokers(&[1]);
    assign(&mut fixture, "a", &[&[1]]);
    fixture.fence(1);
    fixture.replace_disk(1);
    let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
    fixture.elect(&request);
    assert_eq!(leaders(&fixture, "a"), [None], "a replica that does not respond may have no open log");
    let mut recoveries = fixture.controller.recoveries_for(&request);
    let (epoch, empty) = (
        recoveries[0].epoch,
        model::EpochEnd { epoch: model::LeaderEpoch::UNKNOWN, end: model::Offset::ZERO },
    );
    recoveries[0].record_epoch_end(BrokerId(1), epoch, empty);
    fixture.append(fixture.controller.elect_leaders(&request, &recoveries).unwrap());
    assert_eq!(leaders(&fixture, "a"), [Some(1)]);
    fixture.fence(1);
    fixture.unfence(1);
    assert_eq!(leaders(&fixture, "a"), [Some(1)], "the partition record has the new directory");
}

#[test]
fn unclean_election_prefers_lagging_replica_to_empty_disk() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    assign(&mut fixture, "a", &[&[1, 2]]);
    // Broker 2 falls behind, and then the leader's disk is replaced.
    fixture.fence(2);
    fixture.unfence(2);
    fixture.fence(1);
    fixture.replace_disk(1);
    assert_eq!(leaders(&fixture, "a"), [None]);
    assert_eq!(elect(&mut fixture, ElectionKind::Unclean, None), ["a-0 elected"]);
    assert_eq!(leaders(&fixture, "a"), [Some(2)]);
}

#[test]
fn failed_election_keeps_current_leader() {
    let mut fixture = imbalanced();
    fixture.commit();
    // Broker 2 starts a controlled shutdown, and the batch that moves its leaderships is lost.
    fixture.batch_max = 1;
    let before = fixture.end;
    fixture.shut_down(2);
    fixture.controller.committed_to(before.plus(1));
    fixture.resign();
    fixture.lead();
    assert!(fixture.image().leads_any(BrokerId(2)));
    let outcomes = elect(&mut fixture, ElectionKind::Preferred, None);
    assert_eq!(outcomes.len(), 2);
    assert!(outcomes.iter().all(|outcome| outcome.contains("PreferredLeaderNotAvailable")), "{outcomes:?}");
    assert_eq!(leaders(&fixture, "a"), [Some(2); 3]);
}

#[test]
fn controller_elects_preferred_leaders_periodically() {
    let mut fixture = imbalanced();
    all_in_sync(&mut fixture, "a");
    fixture.heartbeat(1);
    fixture.heartbeat(2);
    let mut waits = 0;
    while leaders(&fixture, "a")[0] == Some(2) {
        fixture.heartbeat(1);
        fixture.heartbeat(2);
        assert_eq!(fixture.advance(seconds(5)), []);
        waits += 5;
    }
    assert_eq!((waits, leaders(&fixture, "a")), (300, vec![Some(1), Some(1), Some(2)]));
    fixture.resign();
    assert_eq!(fixture.controller.next_deadline(), None);
}

#[test]
fn balancing_round_is_bounded_and_followed_by_another() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    assign(&mut fixture, "a", &vec![&[1, 2][..]; limits().preferred_elections + 1]);
    fixture.batch_max = usize::MAX;
    fixture.fence(1);
    fixture.unfence(1);
    all_in_sync(&mut fixture, "a");
    let mut settings = Fixture::settings();
    settings.leader_balance = None;
    let mut never = LeaderBalancer::new(None);
    never.begin(fixture.now);
    assert_eq!((never.due(), never.round(Instant(u64::MAX), fixture.image(), &settings)), (None, None));
    let mut balance = LeaderBalancer::new(Some(seconds(300)));
    balance.begin(fixture.now);
    fixture.now = fixture.now + seconds(300);
    let mut round = |fixture: &mut Fixture| {
        let records = balance.round(fixture.now, fixture.image(), &settings)?;
        let count = records.len();
        fixture.append(Decision::prefixes(records, ()));
        Some(count)
    };
    assert_eq!([round(&mut fixture), round(&mut fixture)], [Some(limits().preferred_elections), None]);
    fixture.now = fixture.now + BALANCE_RETRY_DELAY;
    assert_eq!([round(&mut fixture), round(&mut fixture)], [Some(1), None]);
    assert_eq!(balance.due(), Some(fixture.now + seconds(300)));
}
