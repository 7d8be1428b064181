//! Tests for fetch sessions.

use super::*;
use bytes::Bytes;
use protocol::messages::fetch::{EpochEndOffset, FetchTopic, ForgottenTopic};
use records::RecordBytes;

const VERSION: i16 = 12;

fn topic(name: &str) -> TopicName {
    TopicName { name: name.into(), id: Uuid::ZERO }
}

fn request(session_id: i32, session_epoch: i32, named: &[(&str, i32, i64)]) -> FetchRequest {
    let one = |(name, partition, fetch_offset): &(&str, i32, i64)| FetchTopic {
        topic: (*name).to_owned(),
        partitions: vec![FetchPartition {
            partition: *partition,
            fetch_offset: *fetch_offset,
            ..FetchPartition::default()
        }],
        ..FetchTopic::default()
    };
    FetchRequest {
        session_id,
        session_epoch,
        topics: named.iter().map(one).collect(),
        ..FetchRequest::default()
    }
}

fn forgetting(mut request: FetchRequest, name: &str, partition: i32) -> FetchRequest {
    let forgotten =
        ForgottenTopic { topic: name.to_owned(), partitions: vec![partition], ..ForgottenTopic::default() };
    request.forgotten_topics_data.push(forgotten);
    request
}

fn fetch_offsets(resolved: &ResolvedFetch) -> Vec<(&str, i32, i64)> {
    resolved.partitions.iter().map(|(topic, at)| (&*topic.name, at.partition, at.fetch_offset)).collect()
}

fn new_session() -> FetchSession {
    let resolved = resolve(None, &mut request(0, 0, &[("a", 0, 5), ("b", 1, 7)]), VERSION, 9).unwrap();
    assert_eq!(fetch_offsets(&resolved), [("a", 0, 5), ("b", 1, 7)]);
    match resolved.session_action {
        SessionAction::Create(session) => session,
        other => panic!("{other:?}"),
    }
}

fn continued(resolved: ResolvedFetch) -> FetchSession {
    match resolved.session_action {
        SessionAction::Continue(session) => session,
        other => panic!("{other:?}"),
    }
}

fn data(partition_index: i32, high_watermark: i64, records: &'static [u8]) -> PartitionData {
    PartitionData {
        partition_index,
        high_watermark,
        log_start_offset: 0,
        records: RecordBytes::from(Bytes::from_static(records)),
        ..PartitionData::default()
    }
}

#[test]
fn incremental_request_updates_adds_and_removes_partitions() {
    let session = new_session();
    assert_eq!((session.id(), session.len()), (9, 2));
    let next = resolve(Some(session), &mut request(9, 1, &[("a", 0, 6)]), VERSION, 0).unwrap();
    assert_eq!(fetch_offsets(&next), [("a", 0, 6), ("b", 1, 7)]);
    let next = forgetting(request(9, 2, &[("c", 0, 0)]), "a", 0);
    let next = resolve(
        Some(continued(resolve_with(next, session_at_epoch(2)))),
        &mut request(9, 3, &[]),
        VERSION,
        0,
    )
    .unwrap();
    assert_eq!(fetch_offsets(&next), [("b", 1, 7), ("c", 0, 0)]);
}

#[test]
fn session_keeps_leader_epochs_of_unlisted_partitions() {
    let epochs = |resolved: &ResolvedFetch| {
        let epochs =
            resolved.partitions.iter().map(|(_, at)| (at.current_leader_epoch, at.last_fetched_epoch));
        epochs.collect::<Vec<_>>()
    };
    let request_with_epochs = |session_epoch, known: i32| {
        let mut request = request(9, session_epoch, &[("a", 0, 5)]);
        let partition = &mut request.topics[0].partitions[0];
        (partition.current_leader_epoch, partition.last_fetched_epoch) = (known, known - 1);
        request
    };
    let named = resolve_with(request_with_epochs(1, 4), new_session());
    assert_eq!(epochs(&named), [(4, 3), (-1, -1)]);
    let unnamed = resolve_with(request(9, 2, &[]), continued(named));
    assert_eq!(epochs(&unnamed), [(4, 3), (-1, -1)], "KAFKA-9338");
    assert_eq!(epochs(&resolve_with(request_with_epochs(3, 6), continued(unnamed))), [(6, 5), (-1, -1)]);
}

#[test]
fn followers_request_skips_a_partition_whose_records_it_has_not_received() {
    let served = |replica_id| {
        let full = FetchRequest { replica_id, ..request(0, 0, &[("a", 0, 5), ("b", 1, 7)]) };
        let created = resolve(None, &mut { full }, VERSION, 9).unwrap();
        let mut session = created.session_action.into_session().unwrap();
        let watchers = session.take_watchers(|_| true);
        session.record_response(&topic("b"), &data(1, 7, b""), false);
        session.record_response(&topic("a"), &data(0, 5, b"records"), false);
        (session, watchers)
    };
    let both = [("b", 1, 7), ("a", 0, 5)];
    assert_eq!(fetch_offsets(&resolve_with(request(9, 1, &[]), served(-1).0)), both, "a consumer");
    assert_eq!(fetch_offsets(&resolve_with(request(9, 1, &[("a", 0, 5)]), served(2).0)), both);

    let (session, watchers) = served(2);
    let overlapping = resolve_with(request(9, 1, &[]), session);
    assert_eq!(fetch_offsets(&overlapping), [("b", 1, 7)]);
    let mut session = continued(overlapping);
    drop(watchers);
    assert!(session.further_partitions(1, Instant::default(), Duration::from_secs(1)).is_empty());
    assert_eq!(session.take_watchers(|_| true).len(), 1, "the skipped partition has no slot");
    let next = resolve_with(request(9, 2, &[]), session);
    assert_eq!(fetch_offsets(&next), both, "it is skipped only once");
    assert_eq!(continued(next).take_watchers(|_| true).len(), 2);
}

/// A session whose next request has this epoch.
fn session_at_epoch(epoch: i32) -> FetchSession {
    FetchSession { epoch, ..new_session() }
}

fn resolve_with(mut request: FetchRequest, session: FetchSession) -> ResolvedFetch {
    resolve(Some(session), &mut request, VERSION, 0).unwrap()
}

#[test]
fn only_changed_partitions_are_sent_and_served_ones_move_to_the_end() {
    let mut session = new_session();
    assert!(session.record_response(&topic("a"), &data(0, 5, b""), false), "nothing was sent before");
    assert!(!session.record_response(&topic("a"), &data(0, 5, b""), false));
    assert!(session.record_response(&topic("a"), &data(0, 6, b""), false), "the watermark has moved");
    let moved = PartitionData { log_start_offset: 3, ..data(0, 6, b"") };
    assert!(session.record_response(&topic("a"), &moved, false), "the log's start has moved");
    assert!(session.record_response(
        &topic("a"),
        &PartitionData { error_code: 6, ..data(0, -1, b"") },
        false
    ));
    assert!(session.record_response(
        &topic("a"),
        &PartitionData { error_code: 6, ..data(0, -1, b"") },
        false
    ));
    assert!(session.record_response(&topic("a"), &moved, false), "the error has cleared");
    let diverging_epoch = EpochEndOffset { epoch: 1, end_offset: 2 };
    assert!(session.record_response(&topic("a"), &PartitionData { diverging_epoch, ..moved.clone() }, false));
    assert!(!session.record_response(&topic("a"), &moved, false));
    assert!(session.record_response(
        &topic("a"),
        &PartitionData { log_start_offset: 3, ..data(0, 6, b"x") },
        false
    ));
    let next = resolve_with(request(9, 1, &[]), session);
    assert_eq!(fetch_offsets(&next), [("b", 1, 7), ("a", 0, 5)]);
}

/// A follower ignores the log start offset in a response with a diverging epoch. It fetches from another
/// offset, and must receive the log start offset again.
#[test]
fn offsets_are_sent_again_after_client_updates_partition() {
    let mut session = new_session();
    let deleted = PartitionData { log_start_offset: 3, ..data(0, 5, b"") };
    let diverging_epoch = EpochEndOffset { epoch: 1, end_offset: 4 };
    assert!(session.record_response(
        &topic("a"),
        &PartitionData { diverging_epoch, ..deleted.clone() },
        false
    ));
    let mut session = continued(resolve_with(request(9, 1, &[("a", 0, 4)]), session));
    assert!(session.record_response(&topic("a"), &deleted, false));
    assert!(!session.record_response(&topic("a"), &deleted, false));
}

#[test]
fn wrong_session_id_epoch_or_topic_format_is_rejected() {
    let rejected = |session, id, epoch| {
        let (code, kept) = resolve(session, &mut request(id, epoch, &[]), VERSION, 0).unwrap_err();
        (code, kept.is_some())
    };
    assert_eq!(rejected(None, 9, 1), (ErrorCode::FetchSessionIdNotFound, false));
    assert_eq!(rejected(Some(new_session()), 8, 1), (ErrorCode::FetchSessionIdNotFound, true));
    assert_eq!(rejected(Some(new_session()), 9, 2), (ErrorCode::InvalidFetchSessionEpoch, true));
    let (code, _) = resolve(Some(new_session()), &mut request(9, 1, &[]), 13, 0).unwrap_err();
    assert_eq!(code, ErrorCode::FetchSessionTopicIdError);
    let last = resolve_with(request(9, i32::MAX, &[]), session_at_epoch(i32::MAX));
    assert_eq!(
        fetch_offsets(&resolve_with(request(9, 1, &[]), continued(last))).len(),
        2,
        "the epoch wraps around"
    );
}

#[test]
fn session_ends_when_closed_replaced_or_empty() {
    let closed = resolve_with(request(9, -1, &[("a", 0, 5)]), new_session());
    assert!(matches!(closed.session_action, SessionAction::Sessionless));
    assert_eq!(fetch_offsets(&closed), [("a", 0, 5)]);
    let empty = forgetting(forgetting(request(9, 1, &[]), "a", 0), "b", 1);
    assert!(matches!(resolve_with(empty, new_session()).session_action, SessionAction::Sessionless));
    let another = resolve_with(request(9, 0, &[("c", 0, 0)]), new_session());
    assert!(matches!(another.session_action, SessionAction::Create(session) if session.len() == 1));
    assert!(matches!(
        resolve(None, &mut request(0, 0, &[]), VERSION, 9).unwrap().session_action,
        SessionAction::Sessionless
    ));
}

#[test]
fn partitions_share_one_copy_of_topic_name() {
    let mut request = request(0, 0, &[("a", 0, 5)]);
    let one = request.topics[0].partitions[0].clone();
    request.topics[0].partitions = vec![one; 100];
    let named = named(&mut request);
    assert!(named.iter().all(|(topic, _)| Arc::ptr_eq(&topic.name, &named[0].0.name)));
}

#[test]
fn the_last_entry_of_a_repeated_partition_takes_the_place_of_the_first() {
    let named = named(&mut request(0, -1, &[("a", 0, 5), ("b", 0, 6), ("a", 0, 7)]));
    let offsets: Vec<_> =
        named.iter().map(|(topic, requested)| (&*topic.name, requested.fetch_offset)).collect();
    assert_eq!(offsets, [("a", 7), ("b", 6)]);
}

const PERIOD: Duration = Duration::from_secs(1);

/// A session whose two partitions are idle, and their watchers.
fn idle_session() -> (FetchSession, Vec<(usize, Watcher)>) {
    let mut session = new_session();
    assert!(session.further_partitions(2, Instant(0), PERIOD).is_empty());
    let watchers = session.take_watchers(|_| true);
    session.record_response(&topic("a"), &data(0, 5, b""), true);
    session.record_response(&topic("b"), &data(1, 7, b""), true);
    (session, watchers)
}

#[test]
fn idle_partition_is_read_only_after_it_changes_or_is_listed() {
    let (session, mut watchers) = idle_session();
    let next = resolve_with(request(9, 1, &[]), session);
    assert_eq!(fetch_offsets(&next), []);
    watchers.pop();
    let next = resolve_with(request(9, 2, &[]), continued(next));
    assert_eq!(fetch_offsets(&next), [("b", 1, 7)]);
    let next = resolve_with(request(9, 3, &[("a", 0, 2)]), continued(next));
    assert_eq!(fetch_offsets(&next), [("a", 0, 2), ("b", 1, 7)]);
    let slots: Vec<usize> = continued(next).take_watchers(|_| true).iter().map(|(slot, _)| *slot).collect();
    assert_eq!(slots, [1], "the other partition still has its watcher");
}

#[test]
fn change_during_a_fetch_adds_the_partition_with_one_new_watcher() {
    let (session, mut watchers) = idle_session();
    let mut session = continued(resolve_with(request(9, 1, &[("a", 0, 5)]), session));
    watchers.clear();
    let further = session.further_partitions(1, Instant(0), PERIOD);
    assert_eq!(further.iter().map(|(topic, _)| &*topic.name).collect::<Vec<_>>(), ["b"]);
    let slots: Vec<usize> = session.take_watchers(|_| true).iter().map(|(slot, _)| *slot).collect();
    assert_eq!(slots, [0, 1]);
}

#[test]
fn idle_partitions_are_refreshed_in_turn() {
    let (mut session, _watchers) = idle_session();
    let mut refreshed = Vec::new();
    for ms in (100..=2000).step_by(100) {
        for (topic, at) in session.further_partitions(0, Instant(ms * 1_000_000), PERIOD) {
            session.record_response(&topic, &data(at.partition, at.fetch_offset, b""), true);
            refreshed.push((ms, at.partition));
        }
    }
    assert_eq!(refreshed, [(500, 1), (1000, 0), (1500, 1), (2000, 0)]);
}

#[test]
fn idle_partition_is_refreshed_while_another_is_removed_and_added_again() {
    let (mut session, _watchers) = idle_session();
    let mut refreshed = Vec::new();
    for ms in (500..=3000).step_by(500) {
        session.remove(&topic("b"), 1);
        session.upsert(topic("b"), FetchPartition { partition: 1, ..FetchPartition::default() });
        for (topic, at) in session.further_partitions(0, Instant(ms * 1_000_000), PERIOD) {
            session.record_response(&topic, &data(at.partition, at.fetch_offset, b""), true);
            refreshed.push((ms, at.partition));
        }
    }
    assert_eq!(refreshed, [(1000, 0), (2000, 0), (3000, 0)]);
}

#[test]
fn few_fetches_of_a_large_session_refresh_idle_partitions() {
    let listed: Vec<_> = (0..1000).map(|index| ("a", index, 0)).collect();
    let partitions = named(&mut request(0, 0, &listed));
    let mut session = FetchSession::begin(9, false, partitions);
    session.begin_fetch();
    let _watchers = session.take_watchers(|_| true);
    for index in 0..1000 {
        session.record_response(&topic("a"), &data(index, 0, b""), true);
    }
    let refreshed = (0..=1000).map(|ms| session.further_partitions(0, Instant(ms * 1_000_000), PERIOD).len());
    assert_eq!(refreshed.filter(|count| *count > 0).collect::<Vec<_>>(), [50; 20]);
}

#[test]
fn partition_without_a_watcher_or_with_an_error_stays_active() {
    let mut session = new_session();
    let _watchers = session.take_watchers(|slot| slot == 1);
    session.record_response(&topic("a"), &data(0, 5, b""), true);
    session.record_response(&topic("b"), &PartitionData { error_code: 6, ..data(1, -1, b"") }, true);
    assert_eq!(fetch_offsets(&resolve_with(request(9, 1, &[]), session)).len(), 2);
}

#[test]
fn ended_session_returns_its_idle_partitions_too() {
    let (session, _watchers) = idle_session();
    let ended = resolve_with(request(9, 1, &[]), session).without_session();
    assert_eq!(fetch_offsets(&ended), [("a", 0, 5), ("b", 1, 7)]);
}

#[test]
fn report_of_an_fsync_that_crosses_a_response_gets_its_records_no_second_time() {
    let listing = |epoch, fetch_offset, durable_offset| {
        let mut request = FetchRequest { replica_id: 2, ..request(9, epoch, &[("a", 0, fetch_offset)]) };
        request.topics[0].partitions[0].durable_offset = durable_offset;
        request
    };
    // The fetch offset and the durable offset of the second request, and whether it is only a report.
    for (from, durable, is_report) in [(5, 4, true), (5, -1, true), (5, 3, false), (6, 4, false)] {
        let created = resolve(None, &mut listing(0, 5, 3), VERSION, 9).unwrap();
        let mut session = created.session_action.into_session().unwrap();
        assert!(session.record_response(&topic("a"), &data(0, 3, b"x"), false));
        let second = resolve_with(listing(1, from, durable), session);
        let [(_, partition)] = &second.partitions[..] else { panic!("{second:?}") };
        assert_eq!(
            (partition.durable_offset, partition.partition_max_bytes == REPORT_ONLY),
            (durable, is_report)
        );
        let third = resolve_with(request(9, 2, &[]), continued(second));
        assert_ne!(third.partitions[0].1.partition_max_bytes, REPORT_ONLY);
    }
}
