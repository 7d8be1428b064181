//! The handle through which other tasks send messages to the shards.

use crate::shard::messages::Measured;
use crate::shard::messages::Message;
use model::PartitionKey;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::sync::oneshot;

/// The senders of all shards.
#[derive(Clone)]
pub struct Shards {
    inboxes: Arc<[mpsc::Sender<Message>]>,
}

impl Shards {
    /// One sender for each shard; at least one.
    pub fn new(inboxes: Vec<mpsc::Sender<Message>>) -> Shards {
        assert!(!inboxes.is_empty(), "a broker without shards");
        Shards { inboxes: inboxes.into() }
    }

    /// How many there are.
    pub fn count(&self) -> usize {
        self.inboxes.len()
    }

    /// Which one owns `partition`: a topic's partitions follow each other round the shards.
    pub fn of(&self, partition: PartitionKey) -> usize {
        let topic = u128::from_be_bytes(partition.topic.0.0) as u64;
        (topic.wrapping_add(partition.index.0 as u64) % self.inboxes.len() as u64) as usize
    }

    /// How large the logs are that are open here, and where they begin and end.
    pub async fn measure(&self) -> Vec<Measured> {
        let mut measured = Vec::new();
        for shard in 0..self.count() {
            let (reply, answer) = oneshot::channel();
            self.send(shard, Message::Measure(reply)).await;
            // A shard that is gone has nothing to tell.
            measured.extend(answer.await.unwrap_or_default());
        }
        measured
    }

    /// Brings a message to a shard, waiting while its inbox is full. False when the shard has stopped.
    pub async fn send(&self, shard: usize, message: Message) -> bool {
        self.inboxes[shard].send(message).await.is_ok()
    }
}
