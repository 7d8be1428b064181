//! Errors with and without a cause.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, fetch, high_watermark, recovered};
use crate::checkers::tiers::Observed;
use crate::history::Step;

/// Broker 1 has led `t-0` and coordinated all groups for a minute.
fn stable() -> HistoryBuilder {
    HistoryBuilder::topic(true).elected("t", 1, 0).elected(OFFSETS_TOPIC, 1, 0).later(60)
}

#[track_caller]
fn check(history: HistoryBuilder, broker: i32, code: ErrorCode, has_cause: bool) {
    let api = if code == ErrorCode::NotCoordinator { ApiKey::OffsetCommit } else { ApiKey::Fetch };
    let request = RequestFields { groups: vec!["g".into()], ..RequestFields::of(api) };
    let partition = Some((Topic::Name("t".into()), 0));
    let error = ErrorResponse { broker: BrokerId(broker), request, code, partition };
    history
        .audited(1, Observation::Error(error))
        .audited(2_000, Observation::WorkDone)
        .assert_violations(if has_cause { &[] } else { &["error_causes"] });
}

#[test]
fn no_fault_explains_an_unknown_server_error() {
    check(stable().fault(FaultKind::DiskError), 1, ErrorCode::UnknownServerError, false);
}

#[test]
fn storage_error_needs_a_fault() {
    check(stable().fault(FaultKind::DiskError), 1, ErrorCode::KafkaStorageError, true);
    check(stable(), 1, ErrorCode::KafkaStorageError, false);
}

#[test]
fn end_of_tiering_explains_missing_replicas_for_a_while_and_no_corrupt_fetch() {
    let disabled = || stable().audited(0, Observation::Tiers(Observed::Disabling("t".into())));
    check(disabled(), 1, ErrorCode::NotEnoughReplicas, true);
    check(disabled().later(20), 1, ErrorCode::NotEnoughReplicas, false);
    check(disabled(), 1, ErrorCode::CorruptMessage, false);
}

#[test]
fn stable_leader_or_coordinator_serves_its_clients() {
    for (topic, code) in [("t", ErrorCode::NotLeaderOrFollower), (OFFSETS_TOPIC, ErrorCode::NotCoordinator)] {
        check(stable(), 1, code, false);
        check(stable(), 2, code, true);
        check(stable().elected(topic, 1, 1), 1, code, true);
        check(stable().elected(topic, 1, 1).later(4), 1, code, false);
        check(stable().elected("other", 1, 1), 1, code, false);
    }
}

#[test]
fn controller_election_explains_only_a_missing_producer_id() {
    for (api, seconds, expected) in [
        (ApiKey::InitProducerId, 0, &[][..]),
        (ApiKey::InitProducerId, 4, &["error_causes"]),
        (ApiKey::OffsetCommit, 0, &["error_causes"]),
    ] {
        let (request, code) = (RequestFields::of(api), ErrorCode::CoordinatorLoadInProgress);
        stable()
            .elected(METADATA_TOPIC, 1, 1)
            .later(seconds)
            .audited(1, Observation::Error(ErrorResponse { broker: B1, request, code, partition: None }))
            .audited(2_000, Observation::WorkDone)
            .assert_violations(expected);
    }
}

#[test]
fn new_group_coordinator_delays_only_a_deletion_of_share_state() {
    for (api, seconds, expected) in [
        (ApiKey::DeleteShareGroupOffsets, 10, &[][..]),
        (ApiKey::DeleteShareGroupOffsets, 14, &["error_causes"]),
        (ApiKey::DescribeShareGroupOffsets, 10, &["error_causes"]),
    ] {
        let (request, code) = (RequestFields::of(api), ErrorCode::CoordinatorLoadInProgress);
        let history = stable().elected(SHARE_STATE_TOPIC, 1, 0).elected(OFFSETS_TOPIC, 1, 1).later(seconds);
        history
            .audited(1, Observation::Error(ErrorResponse { broker: B1, request, code, partition: None }))
            .audited(2_000, Observation::WorkDone)
            .assert_violations(expected);
    }
}

#[test]
fn timeout_or_short_isr_needs_a_fault() {
    for code in [ErrorCode::RequestTimedOut, ErrorCode::NotEnoughReplicas] {
        check(stable(), 1, code, false);
        check(stable().fault(FaultKind::Delay), 1, code, true);
    }
    for (mut history, expected) in
        [(stable(), &["error_causes"][..]), (stable().fault(FaultKind::Delay), &[])]
    {
        let op = history.begin("c1", fetch(0));
        history
            .later(4)
            .finish("c1", op, Step::Info { error: NO_RESPONSE.into() })
            .assert_violations(expected);
    }
}

#[test]
fn voter_change_may_be_rejected_at_once_but_not_time_out() {
    for (took_ms, expected) in [(1, &[][..]), (5_000, &["error_causes"])] {
        let request = RequestFields::of(ApiKey::AddRaftVoter);
        let error = ErrorResponse { broker: B1, request, code: ErrorCode::RequestTimedOut, partition: None };
        stable()
            .audited(took_ms, Observation::Error(error))
            .audited(2_000, Observation::WorkDone)
            .assert_violations(expected);
    }
}

#[test]
fn share_partition_without_a_delivery_may_lack_state() {
    let partition = Some((Topic::Name("t".into()), 0));
    let request = RequestFields::of(ApiKey::ShareFetch);
    let error = ErrorResponse { broker: B1, request, code: ErrorCode::UnknownServerError, partition };
    for (delivered_from, expected) in [(1, &[][..]), (0, &["error_causes"])] {
        let delivered = BTreeMap::from([(("t".to_owned(), delivered_from), START)]);
        HistoryBuilder::with(Checkers::only(ErrorCauses { delivered, ..ErrorCauses::default() }))
            .audited(1, Observation::Error(error.clone()))
            .audited(2_000, Observation::WorkDone)
            .assert_violations(expected);
    }
}

#[test]
fn replaced_share_coordinator_may_lack_state_until_it_stops_acting() {
    let history = || {
        let delivered = BTreeMap::from([(("t".to_owned(), 0), START)]);
        HistoryBuilder::with(Checkers::only(ErrorCauses { delivered, ..ErrorCauses::default() }))
            .elected(SHARE_STATE_TOPIC, 1, 0)
            .elected(OFFSETS_TOPIC, 1, 0)
    };
    let replaced = || history().elected(SHARE_STATE_TOPIC, 2, 1).later(60);
    for (history, api, has_cause) in [
        (replaced(), ApiKey::ShareFetch, true),
        (replaced().power_lost(), ApiKey::ShareFetch, true),
        (replaced().power_lost().later(4), ApiKey::ShareFetch, false),
        (replaced(), ApiKey::Fetch, false),
        (history().elected(SHARE_STATE_TOPIC, 1, 1).later(1), ApiKey::ShareFetch, false),
        (history().elected(OFFSETS_TOPIC, 2, 1).later(1), ApiKey::ShareFetch, false),
    ] {
        let (request, partition) = (RequestFields::of(api), Some((Topic::Name("t".into()), 0)));
        let error = ErrorResponse { broker: B1, request, code: ErrorCode::UnknownServerError, partition };
        history
            .audited(1, Observation::Error(error))
            .audited(2_000, Observation::WorkDone)
            .assert_violations(if has_cause { &[] } else { &["error_causes"] });
    }
}

#[test]
fn offsets_are_unavailable_until_the_leader_has_committed_the_earlier_epochs() {
    for (committed, has_cause) in [(4, true), (5, false)] {
        let history = HistoryBuilder::with(Checkers::only(ErrorCauses::default())).created(true, 3);
        let elected = history.event(recovered(0, 5)).elected("t", 1, 1).event(high_watermark(committed));
        check(elected.later(60), 1, ErrorCode::OffsetNotAvailable, has_cause);
    }
}
