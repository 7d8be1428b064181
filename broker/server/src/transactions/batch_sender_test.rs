//! Tests for forming the requests to one broker.

use super::*;
use protocol::messages::write_txn_markers::{WritableTxnMarker, WritableTxnMarkerTopic};

type Reply = oneshot::Receiver<<WritableTxnMarker as BatchEntry>::Result>;

fn push(queue: &mut Queue<WritableTxnMarker>, producer_id: i64, partitions: usize) -> Reply {
    let topics =
        vec![WritableTxnMarkerTopic { name: "t".to_owned(), partition_indexes: vec![0; partitions] }];
    let (reply, result) = oneshot::channel();
    queue.push((WritableTxnMarker { producer_id, topics, ..WritableTxnMarker::default() }, reply));
    result
}

fn next(queue: &mut Queue<WritableTxnMarker>, now: Instant) -> Vec<i64> {
    queue.next_request(now).unwrap_or_default().into_keys().collect()
}

#[test]
fn entries_accumulate_until_request_finishes_or_is_slow() {
    let (mut queue, now) = (Queue::new(), Instant(0));
    for id in 0..IN_FLIGHT_MAX as i64 {
        let _reply = push(&mut queue, id, 1);
        assert_eq!(next(&mut queue, now), [id]);
    }
    let _replies = [10, 11].map(|id| push(&mut queue, id, 1));
    assert_eq!(next(&mut queue, now), [0; 0]);
    queue.finished(now);
    assert_eq!(next(&mut queue, now), [10, 11]);
    let _reply = push(&mut queue, 12, 1);
    assert_eq!(queue.ready_at(), Some(now + SLOW_AFTER));
    assert_eq!(next(&mut queue, now + SLOW_AFTER), [12]);
}

#[test]
fn request_has_each_key_once_and_limited_size_and_no_withdrawn_entry() {
    let mut queue = Queue::new();
    let entries = [(1, 1), (1, 1), (2, limits().request_partitions + 1), (3, 1)];
    let _replies = entries.map(|(id, partitions)| push(&mut queue, id, partitions));
    drop(push(&mut queue, 4, 1));
    assert_eq!([(); 4].map(|()| next(&mut queue, Instant(0))), [vec![1, 3], vec![1], vec![2], vec![]]);
}

#[test]
fn connections_and_waiting_entries_are_limited() {
    let (mut queue, mut now) = (Queue::new(), Instant(0));
    for _ in 0..CONNECTIONS_MAX {
        let _reply = push(&mut queue, 1, 1);
        now = now + SLOW_AFTER;
        assert_eq!(next(&mut queue, now), [1]);
    }
    let _replies: Vec<Reply> = (0..QUEUE_MAX).map(|_| push(&mut queue, 1, 1)).collect();
    assert_eq!(queue.ready_at(), None);
    assert_eq!(push(&mut queue, 1, 1).try_recv(), Err(oneshot::error::TryRecvError::Closed));
}
