//! Tests each state transition of a position, and the errors that stop a partition.

use super::*;
use bytes::Bytes;
use model::Uuid;
use model::time::Duration;

fn config(reset: Reset) -> ConsumerConfig {
    ConsumerConfig { reset, ..ConsumerConfig::default() }
}

fn leader(node: i32, epoch: i32) -> Leader {
    Leader { node: Some(node), epoch: LeaderEpoch(epoch) }
}

const NOW: Instant = Instant(1_000_000_000);

/// A position at offset 10 whose previous record has epoch 3. Broker 1 leads in epoch 3.
fn fetching() -> Position {
    let mut position = Position::new(Start::At(10));
    assert_eq!(position.task(leader(1, 3), NOW), Some(Task::Fetch(10)));
    position.advance(10, LeaderEpoch(3));
    position
}

/// A position that is validating with the leader of epoch 4.
fn validating() -> Position {
    let mut position = fetching();
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Validate(LeaderEpoch(3))));
    position.in_flight(1, 2);
    assert!(position.accept_response(1));
    position
}

#[test]
fn first_task_depends_on_start() {
    let task = |start| Position::new(start).task(leader(1, 0), NOW);
    assert_eq!(task(Start::Earliest), Some(Task::List(-2)));
    assert_eq!(task(Start::Latest), Some(Task::List(-1)));
    assert_eq!(task(Start::Time(7)), Some(Task::List(7)));
    assert_eq!(task(Start::At(7)), Some(Task::Fetch(7)));
    let read = |leader_epoch| Start::After(Progress { offset: 7, leader_epoch });
    assert_eq!(task(read(-1)), Some(Task::Fetch(7)));
    assert_eq!(task(read(0)), Some(Task::Validate(LeaderEpoch(0))), "the log may have been truncated");
}

#[test]
fn fetch_starts_at_listed_offset() {
    let mut position = Position::new(Start::Time(5));
    assert_eq!(position.offset(), None);
    position.on_offset_listed(None, LeaderEpoch::UNKNOWN);
    assert_eq!(
        position.task(leader(1, 0), NOW),
        Some(Task::List(-1)),
        "no record is that late, so the latest offset is listed"
    );
    position.on_offset_listed(Some(8), LeaderEpoch(0));
    assert_eq!((position.offset(), position.task(leader(1, 0), NOW)), (Some(8), Some(Task::Fetch(8))));
}

#[test]
fn resolved_start_is_kept_while_reading() {
    let mut position = Position::new(Start::Latest);
    assert_eq!(position.resolved_start(), None);
    position.on_offset_listed(Some(8), LeaderEpoch(2));
    position.advance(10, LeaderEpoch(3));
    assert_eq!(position.resolved_start(), Some(Progress { offset: 8, leader_epoch: 2 }));
    assert_eq!(fetching().resolved_start(), None, "an explicit offset needs no lookup");
}

#[test]
fn one_request_is_in_flight_unless_leader_changes() {
    let mut position = fetching();
    position.in_flight(7, 1);
    assert_eq!(position.task(leader(1, 3), NOW), None);
    // The same broker leads in a newer epoch, so its response is still expected.
    assert_eq!(position.task(leader(1, 4), NOW), None);
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Validate(LeaderEpoch(3))));
    assert!(!position.accept_response(7), "the old request was abandoned");
}

#[test]
fn new_leader_epoch_is_validated_before_fetching() {
    let mut position = validating();
    position.on_epoch_end(Some((LeaderEpoch(3), 10)), &config(Reset::Error)).unwrap();
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Fetch(10)));
    // A position that has read nothing needs no validation.
    let mut fresh = Position::new(Start::At(0));
    assert_eq!(fresh.task(leader(1, 0), NOW), Some(Task::Fetch(0)));
    assert_eq!(fresh.task(leader(2, 1), NOW), Some(Task::Fetch(0)));
}

/// Records fetched before a leader change are validated after they are returned, even if they were the first
/// ones read.
#[test]
fn buffered_records_from_old_leader_are_validated_after_draining() {
    let mut position = Position::new(Start::At(0));
    assert_eq!(position.task(leader(1, 3), NOW), Some(Task::Fetch(0)));
    position.on_fetched(FetchBuffer::new(Bytes::from_static(b"left")), 9, None);
    assert_eq!(position.task(leader(2, 4), NOW), None);
    *position.fetched() = FetchBuffer::default();
    position.advance(5, LeaderEpoch(3));
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Validate(LeaderEpoch(3))));
}

#[test]
fn truncation_rewinds_to_diverging_offset_or_stops() {
    let mut position = validating();
    position.on_epoch_end(Some((LeaderEpoch(2), 6)), &config(Reset::Latest)).unwrap();
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Fetch(6)));
    let mut unknown = validating();
    unknown.on_epoch_end(None, &config(Reset::Earliest)).unwrap();
    assert_eq!(unknown.task(leader(2, 4), NOW), Some(Task::List(-2)));
    for end in [Some((LeaderEpoch(2), 6)), None] {
        let mut stopped = validating();
        let diverges_at = end.map(|(_, at)| at);
        assert_eq!(
            stopped.on_epoch_end(end, &config(Reset::Error)),
            Err(ConsumeErrorKind::Truncated { diverges_at })
        );
        assert_eq!((stopped.task(leader(2, 5), NOW), stopped.wake()), (None, None));
    }
}

#[test]
fn out_of_range_offset_resets_or_stops() {
    for (reset, task) in [(Reset::Earliest, -2), (Reset::Latest, -1)] {
        let mut position = fetching();
        position.out_of_range(&config(reset)).unwrap();
        assert_eq!(position.task(leader(1, 3), NOW), Some(Task::List(task)));
    }
    let mut position = fetching();
    assert_eq!(position.out_of_range(&config(Reset::Error)), Err(ConsumeErrorKind::OutOfRange));
    assert_eq!(position.task(leader(1, 3), NOW), None);
}

/// Recreates the position's topic under the same name, and returns the result of the topic ID check.
fn replaced(mut position: Position, reset: Reset) -> (Position, Result<(), ConsumeErrorKind>) {
    let (old, new) = (TopicId(Uuid([1; 16])), TopicId(Uuid([2; 16])));
    assert_eq!(position.check_topic_id(old, &config(reset)), Ok(()));
    position.in_flight(7, 1);
    let checked = position.check_topic_id(new, &config(reset));
    assert_eq!(position.check_topic_id(new, &config(reset)), Ok(()), "the error is reported once");
    (position, checked)
}

#[test]
fn recreated_topic_resets_or_stops() {
    for (reset, name) in [(Reset::Earliest, -2), (Reset::Latest, -1)] {
        let (mut position, checked) = replaced(fetching(), reset);
        assert_eq!(
            (checked, position.accept_response(7)),
            (Ok(()), false),
            "the request for the old topic is abandoned"
        );
        assert_eq!(position.task(leader(2, 0), NOW), Some(Task::List(name)));
        assert_eq!(position.epoch(), LeaderEpoch(0), "epochs restart at 0");
    }
    let (mut stopped, checked) = replaced(fetching(), Reset::Error);
    assert_eq!((checked, stopped.task(leader(2, 0), NOW)), (Err(ConsumeErrorKind::Recreated), None));
    // A position that has read nothing keeps its original start.
    let (mut fresh, checked) = replaced(Position::new(Start::Time(5)), Reset::Error);
    assert_eq!((checked, fresh.task(leader(2, 0), NOW)), (Ok(()), Some(Task::List(5))));
}

/// Buffered records of the old topic are returned first. An unknown topic ID is ignored.
#[test]
fn recreated_topic_is_handled_after_buffer_is_drained() {
    let mut position = fetching();
    position.on_fetched(FetchBuffer::new(Bytes::from_static(b"left")), 12, None);
    let (mut position, checked) = replaced(position, Reset::Error);
    assert_eq!((checked, position.has_fetched()), (Ok(()), true));
    *position.fetched() = FetchBuffer::default();
    assert_eq!(position.check_topic_id(TopicId::default(), &config(Reset::Error)), Ok(()));
    assert_eq!(
        position.check_topic_id(TopicId(Uuid([2; 16])), &config(Reset::Error)),
        Err(ConsumeErrorKind::Recreated)
    );
}

#[test]
fn no_request_is_sent_while_buffered_or_backing_off() {
    let mut position = fetching();
    position.on_fetched(FetchBuffer::new(Bytes::from_static(b"left")), 12, None);
    assert_eq!((position.task(leader(1, 3), NOW), position.is_at_end()), (None, false));
    // The backoff applies unless the leader changes.
    let mut failed = fetching();
    failed.failed(NOW, &config(Reset::Error), 200);
    assert_eq!(failed.task(leader(1, 3), NOW), None);
    assert_eq!(failed.wake(), Some(NOW + Duration::from_millis(50)));
    assert_eq!(failed.task(leader(1, 3), NOW + Duration::from_millis(50)), Some(Task::Fetch(10)));
    failed.failed(NOW, &config(Reset::Error), 200);
    assert_eq!(failed.task(leader(2, 4), NOW), Some(Task::Validate(LeaderEpoch(3))));
}

#[test]
fn position_is_at_end_when_it_reaches_high_watermark() {
    let mut position = fetching();
    assert!(!position.is_at_end());
    position.on_fetched(FetchBuffer::new(Bytes::new()), 10, None);
    assert!(position.is_at_end());
    position.on_fetched(FetchBuffer::new(Bytes::new()), 11, None);
    assert!(!position.is_at_end());
}

#[test]
fn validation_is_skipped_if_broker_does_not_support_it() {
    let mut position = validating();
    assert!(position.skip_validation());
    assert_eq!(position.task(leader(2, 4), NOW), Some(Task::Fetch(10)));
    assert!(!Position::new(Start::Latest).skip_validation());
}

/// After an election only ListOffsets is reliable, because the high watermark in a Fetch response may be
/// stale.
#[test]
fn locate_only_position_never_fetches() {
    let mut position = Position::locating(Start::Latest);
    assert_eq!(position.task(leader(1, 0), NOW), Some(Task::List(-1)));
    position.failed(NOW, &config(Reset::Error), 200);
    let later = NOW + Duration::from_millis(50);
    assert_eq!(position.task(leader(1, 0), later), Some(Task::List(-1)), "OFFSET_NOT_AVAILABLE: again");
    position.on_offset_listed(Some(8), LeaderEpoch(0));
    assert_eq!((position.offset(), position.task(leader(1, 0), later)), (Some(8), None));
    assert_eq!((position.task(leader(2, 1), later), position.wake()), (None, None));
}

#[test]
fn read_committed_position_is_at_end_at_last_stable_offset() {
    let mut position = fetching();
    position.on_fetched(FetchBuffer::default(), 20, Some(10));
    assert!(position.is_at_end());
    assert_eq!((position.high_watermark(), position.last_stable_offset()), (Some(20), Some(10)));
    position.on_fetched(FetchBuffer::default(), 20, Some(11));
    assert!(!position.is_at_end());
}
