//! Tests the limit on a shard's delayed requests.

use super::*;
use model::{Offset, PartitionIndex, PartitionKey, TopicId};

fn delay_fetches(delayed: &mut DelayedRequests, count: usize) -> mpsc::Receiver<Wake> {
    let partition = PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) };
    let wait = Wait { partition, watched: WatchedOffset::Committed, threshold: Offset(1) };
    let (wake, woken) = mpsc::channel(1);
    (0..count).for_each(|_| delayed.delay(DelayedRequest::Fetch(wake.clone()), vec![wait], Instant(1)));
    woken
}

#[test]
fn full_purgatory_responds_at_once_until_its_fetches_are_abandoned() {
    let mut delayed = DelayedRequests::new();
    let mut waiting = delay_fetches(&mut delayed, DELAYED_MAX);
    assert!(waiting.try_recv().is_err());
    assert!(matches!(delay_fetches(&mut delayed, 1).try_recv(), Ok(Wake::Respond)));

    drop(waiting);
    assert!(delay_fetches(&mut delayed, 1).try_recv().is_err());
    assert_eq!(delayed.expire(Instant(1)).len(), 1);
}
