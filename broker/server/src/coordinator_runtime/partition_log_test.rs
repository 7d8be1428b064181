//! Tests for the coordinator's leadership check, and for a shard that stops during an append.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};
use protocol::ErrorCode;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// The result of the leadership check when the shard responds with `result`.
fn leads(result: Result<Listing, ErrorCode>) -> Poll<bool> {
    let (sender, mut inbox) = mpsc::channel(1);
    let key = PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(0) };
    let log = CoordinatorLog::new(Shards::new(vec![sender]), key, LeaderEpoch(3), Compression::None);
    let mut leads = pin!(log.leads());
    let mut context = Context::from_waker(Waker::noop());
    assert!(leads.as_mut().poll(&mut context).is_pending());
    let Ok(Message::ListOffsets(ListOffsets { parts, reply })) = inbox.try_recv() else {
        panic!("the shard received no request");
    };
    assert_eq!((parts[0].partition, parts[0].epoch), (key, LeaderEpoch(3)));
    assert!(reply.send(vec![Listed { slot: 0, result }]).is_ok());
    leads.poll(&mut context)
}

#[test]
fn replaced_leader_learns_of_it_from_the_shard() {
    assert_eq!(leads(Ok(Listing::Known(None))), Poll::Ready(true));
    assert_eq!(leads(Err(ErrorCode::FencedLeaderEpoch)), Poll::Ready(false));
    assert_eq!(leads(Err(ErrorCode::NotLeaderOrFollower)), Poll::Ready(false));
}

#[test]
fn transactional_batch_that_a_stopped_shard_dropped_has_no_result() {
    let (applied, result) = (oneshot::channel().1, oneshot::channel().1);
    let sent = SentBatch { batch: Bytes::new(), records: 1, applied, result };
    let mut context = Context::from_waker(Waker::noop());
    let Poll::Ready(Ok((_, append))) = pin!(sent.appended()).poll(&mut context) else {
        panic!("a stopped shard rejects no producer");
    };
    let CommitSource::Shard(result) = append.source else { panic!("the shard reports the commit") };
    // `committed` polls this receiver, and turns its error into a reload.
    assert!(matches!(pin!(result).poll(&mut context), Poll::Ready(Err(_))));
}
