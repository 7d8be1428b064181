//! Lets a connection read what it has written with acks=0.
//!
//! In Kafka the leader's part of a write is complete before the connection's next request starts. Here the
//! high watermark of a durable topic also waits for the leader's fsync. A request that depends on the high
//! watermark therefore waits for the fsync of the connection's earlier acks=0 writes. It does not wait for
//! followers.

use crate::context::Context;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use shard::messages::Message;
use shard::messages::fetch::DelayFetch;
use shard::messages::fetch::WatchedOffset;
use std::collections::BTreeMap;
use tokio::sync::mpsc;

/// How long after the last write a request waits at most. By then the disk is stalled, or the leader has
/// changed.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// The recent acks=0 writes of one connection.
#[derive(Default)]
pub struct OwnWrites {
    /// The end offset of the last write to each partition.
    ends: BTreeMap<PartitionKey, Offset>,
    deadline: Instant,
}

impl OwnWrites {
    pub(super) fn add(&mut self, ends: impl Iterator<Item = (PartitionKey, Offset)>, now: Instant) {
        if now >= self.deadline {
            self.ends.clear();
        }
        self.ends.extend(ends);
        self.deadline = now + WAIT_MAX;
    }

    /// Waits until the leader has completed its part of each write.
    pub async fn wait(&mut self, context: &Context) {
        while let Some((partition, end)) = self.ends.pop_first() {
            if context.now() >= self.deadline {
                return self.ends.clear();
            }
            let (wake, mut woken) = mpsc::channel(1);
            let beyond = vec![(partition, end.plus(-1))];
            let delayed = DelayFetch { watched: WatchedOffset::Local, beyond, deadline: self.deadline, wake };
            context.shards.send(context.shards.shard_of(partition), Message::DelayFetch(delayed)).await;
            woken.recv().await;
        }
    }
}
