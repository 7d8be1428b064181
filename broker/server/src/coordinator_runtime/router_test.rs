//! Tests for closing a router.

use super::*;
use model::{TopicId, Uuid};
use std::pin::pin;
use std::task::{Context, Poll, Waker};

#[test]
fn closed_router_closes_the_inboxes_and_responds_with_not_coordinator() {
    let router = Router::<(), ()>::new("t");
    let (sender, inbox) = mpsc::channel(1);
    let key = PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(0) };
    let route = Route { leadership: (key, LeaderEpoch(3)), sender };
    router.routes.publish(Routes { partitions: 1, led: [(key.index, route)].into() });
    assert!(!inbox.is_closed());

    router.close();
    assert!(inbox.is_closed());
    let response = pin!(async { router.send(|_| 0, ()).await.response().await });
    let response = response.poll(&mut Context::from_waker(Waker::noop()));
    assert_eq!(response, Poll::Ready(Err(ErrorCode::NotCoordinator)));
}
