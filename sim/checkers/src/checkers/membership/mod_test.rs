//! Tests of the checkers of consumer and streams groups.

use super::CommitResult::{Acknowledged, Rejected, Unknown};
use super::*;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::support::leaders::OFFSETS_TOPIC;

type Steps = Vec<(&'static str, Observed)>;

const TWO_OWNERS: [&str; 1] = ["one_owner"];

fn partitions(indexes: &[i32]) -> Partitions {
    indexes.iter().map(|index| ("t".to_owned(), *index)).collect()
}

fn heartbeat(member: &'static str, owned: &[i32], epoch: i32, assigned: &[i32]) -> Steps {
    let accepted = Observed::Accepted {
        instance: None,
        epoch,
        epochs_restart: false,
        assigned: Some(partitions(assigned)),
    };
    vec![(member, Observed::Sending { owned: partitions(owned) }), (member, accepted)]
}

/// Member `a` commits for partition 0.
fn commit(epoch: i32, offset: i64, result: CommitResult) -> Steps {
    vec![("a", Observed::Commit { epoch, partition: ("t".into(), 0), offset, result })]
}

/// An administrator deletes the offset of a partition, or the group.
fn delete(index: Option<i32>, result: CommitResult) -> Steps {
    let deletion = Deletion { topic_prefix: "t".into(), partition: index.map(|index| ("t".into(), index)) };
    vec![("admin", Observed::Deleting(deletion.clone())), ("admin", Observed::Deleted(deletion, result))]
}

/// Checks steps that follow the assignment of the partitions 0 and 1 to member `a` in epoch 1.
#[track_caller]
fn check(steps: &[Steps], violations: &[&str]) {
    check_after(HistoryBuilder::topic(true), steps, violations);
}

#[track_caller]
fn check_after(history: HistoryBuilder, steps: &[Steps], violations: &[&str]) {
    let add = |history: HistoryBuilder, (member, observed): (&str, Observed)| {
        history.later(1).audited(1, Observation::Membership(member.into(), observed))
    };
    let steps = heartbeat("a", &[], 1, &[0, 1]).into_iter().chain(steps.concat());
    steps.fold(history, add).assert_violations(violations);
}

#[test]
fn partition_has_one_owner_in_an_epoch() {
    check(&[heartbeat("b", &[], 1, &[2])], &[]);
    check(&[heartbeat("b", &[], 1, &[1])], &TWO_OWNERS);
}

#[test]
fn partition_moves_only_after_its_owner_has_released_it_or_was_removed() {
    let moved = || heartbeat("b", &[], 2, &[1]);
    check(&[heartbeat("a", &[0], 2, &[0]), moved(), commit(2, 7, Acknowledged)], &[]);
    check(&[moved(), commit(1, 7, Rejected)], &[]);
    check(&[moved(), commit(1, 7, Acknowledged)], &TWO_OWNERS);
}

#[test]
fn lost_heartbeat_excuses_only_the_partitions_that_it_may_have_released() {
    for (owned, violations) in [(&[0][..], &[][..]), (&[0, 1], &TWO_OWNERS)] {
        let lost = vec![("a", Observed::Sending { owned: partitions(owned) }), ("a", Observed::Lost)];
        check(&[lost, heartbeat("b", &[], 2, &[1]), commit(1, 7, Acknowledged)], violations);
    }
}

#[test]
fn stale_member_cannot_commit() {
    check(&[heartbeat("a", &[0, 1], 2, &[0, 1]), commit(1, 7, Acknowledged)], &[]);
    check(&[heartbeat("a", &[1], 2, &[1]), commit(1, 7, Acknowledged)], &TWO_OWNERS);
    check(&[heartbeat("a", &[], -1, &[]), commit(1, 7, Acknowledged)], &TWO_OWNERS);
}

#[test]
fn commit_from_before_a_partition_has_returned_is_stale() {
    let returned = || [heartbeat("a", &[1], 2, &[1]), heartbeat("a", &[1], 3, &[0, 1])].concat();
    check(&[returned(), commit(3, 7, Acknowledged)], &[]);
    check(&[returned(), commit(1, 7, Acknowledged)], &TWO_OWNERS);
}

#[test]
fn partition_has_one_owner_when_epochs_restart() {
    let accepted = Observed::Accepted {
        instance: None,
        epoch: 1,
        epochs_restart: true,
        assigned: Some(partitions(&[1])),
    };
    check(&[vec![("b", accepted.clone())], commit(1, 7, Rejected)], &[]);
    check(&[vec![("b", accepted)], commit(1, 7, Acknowledged)], &TWO_OWNERS);
}

#[test]
fn healthy_member_stays_and_its_epoch_grows() {
    check(&[vec![("a", Observed::Fenced)]], &TWO_OWNERS);
    check(&[heartbeat("a", &[0], 3, &[0]), heartbeat("a", &[0], 2, &[0])], &TWO_OWNERS);
}

#[test]
fn group_has_its_latest_acknowledged_commit_or_an_unknown_one() {
    let commits = [
        commit(1, 1, Acknowledged),
        commit(1, 2, Unknown),
        commit(1, 3, Acknowledged),
        commit(1, 4, Rejected),
    ];
    for (offset, is_valid) in [(-1, false), (1, false), (2, true), (3, true), (4, false)] {
        let fetched = vec![("b", Observed::Fetched { partition: ("t".into(), 0), offset })];
        check(&[commits.concat(), fetched], if is_valid { &[] } else { &["member_commits"] });
    }
}

#[test]
fn epochs_restart_only_in_a_group_without_offsets() {
    let expiring = || {
        HistoryBuilder::topic(true)
            .under(|run| _ = run.configs.insert("offsets.retention.check.interval.ms".into(), "50".into()))
    };
    let repeated = || [heartbeat("a", &[0, 1], 2, &[0, 1]), heartbeat("b", &[], 2, &[1])].concat();
    check_after(expiring(), &[repeated()], &[]);
    let deleted = |result| [commit(1, 7, Acknowledged), delete(Some(0), result)].concat();
    check_after(expiring(), &[deleted(Acknowledged), repeated()], &[]);
    check_after(expiring(), &[deleted(Rejected), repeated()], &TWO_OWNERS);
    check_after(expiring(), &[deleted(Acknowledged), commit(1, 8, Acknowledged), repeated()], &TWO_OWNERS);
    check_after(expiring(), &[commit(1, 7, Acknowledged), repeated()], &TWO_OWNERS);
    check_after(expiring(), &[repeated(), commit(2, 7, Acknowledged)], &TWO_OWNERS);
}

#[test]
fn during_faults_only_a_replaced_coordinator_may_fence_a_healthy_member() {
    let faulty = || HistoryBuilder::topic(true).fault(FaultKind::Network).elected(OFFSETS_TOPIC, 1, 1);
    let fenced = [vec![("a", Observed::Fenced)]];
    check_after(faulty(), &fenced, &TWO_OWNERS);
    check_after(faulty().power_lost().elected(OFFSETS_TOPIC, 2, 2), &fenced, &TWO_OWNERS);
    check_after(faulty().elected(OFFSETS_TOPIC, 2, 2), &fenced, &[]);
}

#[test]
fn epochs_restart_once_after_the_deletion_of_the_group() {
    let joins = |member| heartbeat(member, &[], 1, &[1]);
    check(&[delete(None, Acknowledged), joins("b")], &[]);
    check(&[delete(None, Acknowledged), joins("b"), joins("c")], &TWO_OWNERS);
    check(&[delete(None, Rejected), joins("b")], &TWO_OWNERS);
    check(&[delete(Some(0), Acknowledged), joins("b")], &TWO_OWNERS);
}

#[test]
fn deleted_offset_does_not_return() {
    for (index, is_deleted) in [(None, true), (Some(0), true), (Some(1), false)] {
        let fetched = vec![("b", Observed::Fetched { partition: ("t".into(), 0), offset: 7 })];
        let steps = [commit(1, 7, Acknowledged), delete(index, Acknowledged), fetched];
        check(&steps, if is_deleted { &["member_commits"] } else { &[] });
    }
}
