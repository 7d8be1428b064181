//! Tests the hand-over of responses to shards that reply late.

use super::*;
use bytes::Bytes;
use model::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

fn at(from: i64) -> FetchPosition {
    FetchPosition {
        epoch: LeaderEpoch(1),
        from: Offset(from),
        durable: Offset(from),
        last: LeaderEpoch(1),
        start: Offset(0),
    }
}

fn poll<T>(future: impl Future<Output = T>) -> Poll<T> {
    pin!(future).poll(&mut Context::from_waker(Waker::noop()))
}

/// A fetcher with partitions 0 and 1 at offset 5, each in the shard of that number.
struct Fixture {
    hand_over: HandOver,
    session: FollowerSession,
    inboxes: Vec<mpsc::Receiver<Message>>,
}

impl Fixture {
    fn new() -> Fixture {
        let (senders, inboxes) = (0..2).map(|_| mpsc::channel(8)).unzip();
        let mut session = FollowerSession::default();
        (0..2).for_each(|index| session.assign(key(index), at(5)));
        Fixture { hand_over: HandOver::new(Shards::new(senders)), session, inboxes }
    }

    /// Hands over `bytes` for one partition. Returns whether that needed no wait.
    fn send(&mut self, number: u64, index: i32, bytes: usize) -> bool {
        let part = ReplicatedPart {
            partition: key(index),
            leader: BrokerId(1),
            epoch: LeaderEpoch(1),
            from: Offset(5),
            high_watermark: Offset(5),
            log_start: Offset(0),
            found: ReplicatedPayload::Records(Bytes::from(vec![0; bytes])),
        };
        poll(self.hand_over.send(&mut self.session, number, vec![(part, at(5))])).is_ready()
    }

    /// Lets a shard reply, and applies that. Returns whether it woke the fetcher.
    fn reply(&mut self, index: i32, next: FetchContinuation) -> bool {
        let Ok(Message::ReplicatedData(data)) = self.inboxes[index as usize].try_recv() else {
            panic!("the shard has no data")
        };
        data.reply.send(vec![(0, next)]);
        let Poll::Ready(reply) = poll(self.hand_over.next_reply()) else { return false };
        reply.into_iter().for_each(|(part, next)| _ = part.resume(&mut self.session, next));
        true
    }
}

#[test]
fn usual_steps_do_not_wake_the_fetcher() {
    let mut fixture = Fixture::new();
    assert!(fixture.send(1, 0, 0) && fixture.send(1, 1, 100));
    assert!(!fixture.reply(0, FetchContinuation::Same) && !fixture.reply(1, FetchContinuation::Later));
    assert_eq!([0, 1].map(|index| fixture.session.position(key(index))), [Some(at(5)), None]);
    assert!(fixture.session.is_awaiting());
}

#[test]
fn next_fetch_waits_for_a_large_append_but_not_for_its_fsync() {
    let mut fixture = Fixture::new();
    assert!(fixture.send(1, 0, limits().ticket_bytes + 1) && fixture.session.is_awaiting());
    assert!(fixture.reply(0, FetchContinuation::Later));
    assert!(!fixture.session.is_awaiting() && fixture.session.is_processing());
}

#[test]
fn slow_shard_delays_the_other_only_at_the_memory_limit() {
    let mut fixture = Fixture::new();
    assert!(fixture.send(1, 0, 5 << 20) && fixture.send(2, 1, 1 << 20));
    assert!(fixture.reply(1, FetchContinuation::From(at(9))));
    assert_eq!(fixture.session.position(key(1)), Some(at(9)));
    assert!(!fixture.send(3, 1, 20 << 20));
    fixture.reply(0, FetchContinuation::Later);
    assert!(fixture.send(3, 1, 20 << 20));
}

#[test]
fn late_reply_does_not_replace_an_assignment() {
    for bytes in [0, 100] {
        for next in [FetchContinuation::Stop, FetchContinuation::From(at(6))] {
            let mut fixture = Fixture::new();
            assert!(fixture.send(1, 0, bytes));
            let new_epoch = FetchPosition { epoch: LeaderEpoch(2), ..at(5) };
            fixture.session.assign(key(0), new_epoch);
            fixture.reply(0, next);
            assert_eq!(fixture.session.position(key(0)), Some(new_epoch));
        }
    }
}

#[test]
fn late_reply_does_not_end_the_processing_of_a_later_response() {
    let mut fixture = Fixture::new();
    assert!(fixture.send(1, 0, 100));
    fixture.session.assign(key(0), at(5));
    assert!(fixture.send(2, 0, 100));
    fixture.reply(0, FetchContinuation::Stop);
    fixture.reply(0, FetchContinuation::From(at(6)));
    assert_eq!(fixture.session.position(key(0)), Some(at(6)));
}
