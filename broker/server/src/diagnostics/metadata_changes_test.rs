//! Tests of the causes that two images show.

use super::*;
use crate::support::test_cluster::*;
use model::DirectoryId;
use records::metadata::{MetadataRecord, PartitionChangeRecord};

fn changes_of(before: &ClusterImage, records: impl IntoIterator<Item = MetadataRecord>) -> Vec<Change> {
    changes(before, &after(before, records)).into_iter().map(|(change, _)| change).collect()
}

fn leader(from: Option<i32>, to: Option<i32>, cause: PartitionCause) -> Change {
    Change::LeaderChanged { from, to, cause, is_unclean: false }
}

#[test]
fn partitions_of_a_fenced_broker_share_their_events() {
    let image = healthy();
    let fenced = after(&image, without_broker_1().chain([change_broker(1, 1, 0)]));
    let named =
        |names: &[(&str, i32)]| names.iter().map(|(topic, index)| ((*topic).into(), *index)).collect();
    let expected: Vec<(Change, Partitions)> = vec![
        (Change::BrokerFenced(1, FenceCause::Unknown), Vec::new()),
        (Change::IsrShrank(1, PartitionCause::Fenced), named(&[("a", 0), ("a", 1), ("b", 0), ("b", 1)])),
        (leader(Some(1), Some(2), PartitionCause::Fenced), named(&[("a", 0), ("b", 0)])),
    ];
    assert_eq!(changes(&image, &fenced), expected);
    assert_eq!(changes_of(&fenced, [change_broker(1, -1, 0)]), [Change::BrokerUnfenced(1)]);
}

#[test]
fn shutdown_and_restart_are_distinct_causes() {
    for (record, of_broker, cause) in [
        (change_broker(1, 0, 1), Change::BrokerShuttingDown(1), PartitionCause::ShutDown),
        (register(1, 9, true), Change::BrokerRegistered(1), PartitionCause::Restarted),
    ] {
        let expected = [of_broker, Change::IsrShrank(1, cause), leader(Some(1), Some(2), cause)];
        assert_eq!(changes_of(&healthy(), without_broker_1().chain([record])), expected);
    }
    let leaving = after(&healthy(), without_broker_1().chain([change_broker(1, 0, 1)]));
    assert_eq!(
        changes_of(&leaving, [change_broker(1, 1, 0)]),
        [Change::BrokerFenced(1, FenceCause::ShutDown)]
    );
}

#[test]
fn follower_is_not_called_lagging_before_its_fencing_record_arrives() {
    let cause = PartitionCause::Unknown;
    assert_eq!(
        changes_of(&healthy(), without_broker_1()),
        [Change::IsrShrank(1, cause), leader(Some(1), Some(2), cause)]
    );
}

#[test]
fn active_broker_leaves_an_isr_by_lag_corruption_or_reassignment() {
    let shrink = || change_partition("a", 0, None, &[1, 2]);
    let directories =
        |last: &[DirectoryId]| Some([DirectoryId::UNASSIGNED; 2].iter().chain(last).map(|it| it.0).collect());
    for (record, cause) in [
        (shrink(), PartitionCause::Lagging),
        (
            PartitionChangeRecord { directories: directories(&[DirectoryId::LOST]), ..shrink() },
            PartitionCause::ReplicaLost,
        ),
        (
            PartitionChangeRecord { replicas: Some(vec![1, 2]), directories: directories(&[]), ..shrink() },
            PartitionCause::Reassigned,
        ),
    ] {
        assert_eq!(changes_of(&healthy(), [record.into()]), [Change::IsrShrank(3, cause)]);
    }
}

#[test]
fn returning_replica_joins_the_isr_and_is_elected_as_the_preferred_leader() {
    let (image, rejoin) = (after(&healthy(), without_broker_1()), change_partition("a", 0, None, &[2, 3, 1]));
    assert_eq!(changes_of(&image, [rejoin.clone().into()]), [Change::IsrExpanded(1)]);
    let elect = change_partition("a", 0, Some(1), &[2, 3, 1]);
    let expected = leader(Some(2), Some(1), PartitionCause::Preferred);
    assert_eq!(changes_of(&after(&image, [rejoin.into()]), [elect.into()]), [expected]);
}

#[test]
fn unclean_election_is_marked() {
    let leaderless = after(&healthy(), [change_partition("a", 0, Some(-1), &[1]).into()]);
    let elect = PartitionChangeRecord { leader_recovery_state: 1, ..change_partition("a", 0, Some(3), &[3]) };
    let cause = PartitionCause::ReplicaAvailable;
    let expected = Change::LeaderChanged { from: None, to: Some(3), cause, is_unclean: true };
    assert_eq!(changes_of(&leaderless, [elect.into()]).last(), Some(&expected));
}
