//! The handle through which other tasks send messages to the shards.

use crate::messages::produce::{BeginHandovers, PlannedChange};
use crate::messages::{LogStats, Message, StartVerification, VerificationResult, VerificationStart};
use model::PartitionKey;
use protocol::ErrorCode;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::placements::{PlacementVersion, Placements};
use sync::Counter;
use tokio::sync::{mpsc, oneshot};

/// The metrics of the scrub and of the repairs of segments.
#[derive(Default)]
pub struct ScrubStats {
    pub bytes: Counter,
    pub corrupt_segments: Counter,
    pub passes: Counter,
    pub repairs: Counter,
    pub fetched_bytes: Counter,
}

/// The senders of all shards, or of those of one log directory.
#[derive(Clone)]
pub struct Shards {
    inboxes: Arc<[mpsc::Sender<Message>]>,
    /// The number of shards of each directory.
    per_dir: usize,
    /// The first shard of each directory; `None` for one that was offline at the start.
    first_shards: Arc<[Option<usize>]>,
    placements: Placements,
    /// What the scrub has found in their logs.
    pub scrub: Arc<ScrubStats>,
}

impl Shards {
    /// Takes one sender for each shard of one directory. There must be at least one.
    pub fn new(inboxes: Vec<mpsc::Sender<Message>>) -> Shards {
        Shards::of_dirs(vec![Some(inboxes)], Placements::default())
    }

    /// Takes the same number of senders for each directory that is online.
    pub fn of_dirs(dirs: Vec<Option<Vec<mpsc::Sender<Message>>>>, placements: Placements) -> Shards {
        let per_dir = dirs.iter().flatten().next().map_or(0, Vec::len);
        assert!(per_dir > 0, "a broker without shards");
        let (mut inboxes, mut first_shards) = (Vec::new(), Vec::new());
        for senders in dirs {
            first_shards.push(senders.is_some().then_some(inboxes.len()));
            inboxes.extend(senders.into_iter().flatten());
        }
        let (inboxes, first_shards) = (inboxes.into(), first_shards.into());
        Shards { inboxes, per_dir, first_shards, placements, scrub: Arc::default() }
    }

    /// The shards of one directory, which was online at the start. They get every partition's messages.
    pub fn of_dir(&self, dir: usize) -> Shards {
        let first = self.first_shards[dir].expect("the directory has shards");
        Shards { scrub: self.scrub.clone(), ..Shards::new(self.inboxes[first..][..self.per_dir].to_vec()) }
    }

    /// The number of shards.
    pub fn count(&self) -> usize {
        self.inboxes.len()
    }

    /// The shard that owns `partition`. A topic's partitions are assigned to the shards of a directory
    /// round-robin. Any shard can reject a partition that is in no directory.
    pub fn shard_of(&self, partition: PartitionKey) -> usize {
        let first = self.placements.dir_of(partition).and_then(|dir| self.first_shards[dir]);
        let topic = u128::from_be_bytes(partition.topic.0.0) as u64;
        first.unwrap_or(0) + (topic.wrapping_add(partition.index.0 as u64) % self.per_dir as u64) as usize
    }

    /// While this stays the same, so do the results of [`Shards::shard_of`].
    pub fn placement_version(&self) -> PlacementVersion {
        self.placements.version()
    }

    /// Returns the size, start offset and end offset of every open log.
    pub async fn measure(&self) -> Vec<LogStats> {
        let mut measured = Vec::new();
        for shard in 0..self.count() {
            let (reply, response) = oneshot::channel();
            self.send(shard, Message::GetLogStats(reply)).await;
            // A stopped shard reports nothing.
            measured.extend(response.await.unwrap_or_default());
        }
        measured
    }

    /// Asks the partitions' shards for verification guards. Returns one result for each part, in order.
    pub async fn start_verification(&self, parts: &[VerificationStart]) -> Vec<VerificationResult> {
        let mut by_shard: Vec<Vec<usize>> = vec![Vec::new(); self.count()];
        for (slot, part) in parts.iter().enumerate() {
            by_shard[self.shard_of(part.partition)].push(slot);
        }
        let mut pending = Vec::new();
        for (shard, slots) in by_shard.into_iter().enumerate().filter(|(_, slots)| !slots.is_empty()) {
            let (reply, response) = oneshot::channel();
            let parts = slots.iter().map(|slot| parts[*slot]).collect();
            self.send(shard, Message::StartVerification(StartVerification { parts, reply })).await;
            pending.push((slots, response));
        }
        // The parts of a stopped shard keep this error.
        let mut results = vec![Err(ErrorCode::KafkaStorageError); parts.len()];
        for (slots, response) in pending {
            for (slot, result) in slots.into_iter().zip(response.await.unwrap_or_default()) {
                results[slot] = result;
            }
        }
        results
    }

    /// Begins the handovers. Returns when the followers have the logs, or when `timeout` completes.
    pub async fn drain(&self, changes: Vec<PlannedChange>, timeout: impl Future<Output = ()>) {
        let mut by_shard: BTreeMap<usize, Vec<PlannedChange>> = BTreeMap::new();
        for change in changes {
            by_shard.entry(self.shard_of(change.partition)).or_default().push(change);
        }
        let drained = async {
            let mut pending = Vec::new();
            for (shard, changes) in by_shard {
                let (drained, response) = oneshot::channel();
                self.send(shard, Message::BeginHandovers(BeginHandovers { changes, drained })).await;
                pending.push(response);
            }
            for response in pending {
                // A shard that has stopped acknowledges nothing.
                let _ = response.await;
            }
        };
        tokio::select! { biased;
            () = drained => {}
            () = timeout => {}
        }
    }

    /// Sends a message to a shard, waiting while its inbox is full. Returns false if the shard has stopped.
    pub async fn send(&self, shard: usize, message: Message) -> bool {
        self.inboxes[shard].send(message).await.is_ok()
    }
}
