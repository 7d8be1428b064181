//! AlterPartition manager: sends the leaders' ISR changes to the active controller. One request is in flight
//! at a time, and it carries all queued proposals.
//!
//! ```text
//! shards ──proposal──▶ queue ──AlterPartition──▶ active controller
//!  ▲                                                   │
//!  └──────────────────result───────────────────────────┘
//! ```
//!
//! If this node is the active controller, the call needs no connection. If there is no active controller or
//! no response, the result is unknown, and the leader proposes again if it still leads.

use crate::cluster::controller_channel::{Controller, Way};
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::outbox::Proposed;
use crate::shard::replica::messages::Altered;
use controller::{AlterOutcome, AlterPartition, AlterPartitions, LeaderRecovery, Reason};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerState, RequestedPartitionData, RequestedTopicData,
};
use replica::{Proposal, Verdict};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tracing::debug;

/// Versions of AlterPartition. Version 3 is the first with the members' broker epochs.
const VERSIONS: RangeInclusive<i16> = 3..=3;
/// Timeout of an AlterPartition request.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// Delay before a failed request is reported to the shards, which then retry.
const PAUSE: Duration = Duration::from_millis(50);
/// Maximum number of partitions in one request.
const AT_ONCE_MAX: usize = 10_000;

/// The task's state.
struct Alterations<R: Runtime> {
    rt: R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    shards: Shards,
    way: Way<R>,
}

/// Starts the task, which runs until all senders are dropped.
pub fn start<R: Runtime>(
    rt: &R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    way: Way<R>,
    shards: Shards,
    proposed: Proposed,
) {
    let alterations = Alterations { rt: rt.clone(), me, epoch, shards, way };
    rt.spawn_detached("alterations", alterations.run(proposed));
}

type Wanted = BTreeMap<PartitionKey, Proposal>;
type Verdicts = Vec<(PartitionKey, Verdict)>;

impl<R: Runtime> Alterations<R> {
    async fn run(mut self, mut proposed: Proposed) {
        let mut taken = Vec::new();
        while proposed.proposals.recv_many(&mut taken, AT_ONCE_MAX).await > 0 {
            // A partition's later proposal supersedes its earlier one.
            let wanted: Wanted = taken.drain(..).collect();
            let verdicts = match self.ask(&wanted).await {
                Some(verdicts) => verdicts,
                None => {
                    self.way.missed();
                    self.rt.sleep_until(self.rt.now() + PAUSE).await;
                    Vec::new()
                }
            };
            let mut verdicts: BTreeMap<_, _> = verdicts.into_iter().collect();
            for (partition, proposal) in wanted {
                let verdict = verdicts.remove(&partition).unwrap_or(Verdict::Unheard);
                let altered = Altered { partition, of: proposal.partition_epoch, verdict };
                self.shards.send(self.shards.of(partition), Message::Altered(altered)).await;
            }
        }
    }

    /// Sends the proposals and returns their results; `None` if no active controller responded.
    async fn ask(&mut self, wanted: &Wanted) -> Option<Verdicts> {
        let request = self.request(wanted);
        let link = match self.way.controller()? {
            Controller::Here(metadata) => {
                let answered = metadata.alter_partitions(request).await;
                let judge = |outcome| judge(outcome, wanted);
                return answered.ok().map(|outcomes| outcomes.into_iter().map(judge).collect());
            }
            Controller::There(link) => link,
        };
        let request = message(request);
        let deadline = link.deadline(ANSWER_MAX);
        match link.call(VERSIONS, deadline, |_| Some(request)).await {
            Ok((_, response)) => verdicts(&response, wanted),
            Err(error) => {
                debug!(?error, "the controller does not say what became of in-sync replicas");
                None
            }
        }
    }

    fn request(&self, wanted: &Wanted) -> AlterPartitions {
        let me = self.me;
        let epoch = *self.epoch.load();
        let partition = |(key, proposal): (&PartitionKey, &Proposal)| AlterPartition {
            key: *key,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            isr: proposal
                .isr
                .iter()
                .map(|(id, heard)| (*id, if *id == me { Some(epoch) } else { *heard }))
                .collect(),
            recovery: LeaderRecovery::Recovered,
        };
        AlterPartitions { leader: me, epoch, partitions: wanted.iter().map(partition).collect() }
    }
}

fn judge((key, outcome): AlterOutcome, wanted: &Wanted) -> (PartitionKey, Verdict) {
    let verdict = match outcome {
        Ok(altered) => written(key, altered.leader_epoch, altered.partition_epoch, wanted),
        Err(refused) => match refused.reason {
            Reason::IneligibleReplica => Verdict::Refused,
            Reason::NotController => Verdict::Unheard,
            _ => Verdict::Outdated,
        },
    };
    (key, verdict)
}

/// Result of a committed change. If the change completed a reassignment, the leader epoch has changed too,
/// and the leader must learn the new replicas from the metadata log.
fn written(
    key: PartitionKey,
    leader_epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    wanted: &Wanted,
) -> Verdict {
    match wanted.get(&key) {
        Some(proposal) if proposal.leader_epoch == leader_epoch => Verdict::Written { partition_epoch },
        _ => Verdict::Outdated,
    }
}

fn message(wanted: AlterPartitions) -> AlterPartitionRequest {
    let mut topics: Vec<RequestedTopicData> = Vec::new();
    for partition in wanted.partitions {
        let AlterPartition { key, leader_epoch, partition_epoch, isr, .. } = partition;
        if topics.last().is_none_or(|last| last.topic_id != key.topic.0) {
            topics.push(RequestedTopicData { topic_id: key.topic.0, partitions: Vec::new() });
        }
        let member = |(id, epoch): (BrokerId, Option<BrokerEpoch>)| BrokerState {
            broker_id: id.0,
            broker_epoch: epoch.map_or(-1, |epoch| epoch.0),
        };
        let partition = RequestedPartitionData {
            partition_index: key.index.0,
            leader_epoch: leader_epoch.0,
            partition_epoch: partition_epoch.0,
            new_isr_with_epochs: isr.into_iter().map(member).collect(),
            ..RequestedPartitionData::default()
        };
        topics.last_mut().expect("just pushed").partitions.push(partition);
    }
    AlterPartitionRequest { broker_id: wanted.leader.0, broker_epoch: wanted.epoch.0, topics }
}

fn verdicts(response: &AlterPartitionResponse, wanted: &Wanted) -> Option<Verdicts> {
    if response.error_code != ErrorCode::None as i16 {
        return None;
    }
    let mut verdicts = Vec::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            let index = model::PartitionIndex(partition.partition_index);
            let key = PartitionKey { topic: model::TopicId(topic.topic_id), index };
            let verdict = match ErrorCode::from_code(partition.error_code) {
                ErrorCode::None => {
                    let leader_epoch = LeaderEpoch(partition.leader_epoch);
                    written(key, leader_epoch, PartitionEpoch(partition.partition_epoch), wanted)
                }
                ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted => Verdict::Refused,
                ErrorCode::NotController => Verdict::Unheard,
                _ => Verdict::Outdated,
            };
            verdicts.push((key, verdict));
        }
    }
    Some(verdicts)
}
