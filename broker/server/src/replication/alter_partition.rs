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
//!
//! A proposal that completes a reassignment can replace its own leader. A handover precedes that request.

use crate::cluster::controller_channel::{ControllerChannel, ControllerTarget};
use controller::{AlterOutcome, AlterPartition, AlterPartitions, LeaderRecovery, Reason};
use kraft::Handle;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerState, RequestedPartitionData, RequestedTopicData,
};
use replica::{DRAIN_MAX, Proposal, ProposalResult};
use runtime::Runtime;
use shard::handle::Shards;
use shard::messages::Message;
use shard::messages::produce::PlannedChange;
use shard::messages::replica::IsrChangeResult;
use shard::outbox::ProposalReceiver;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tracing::debug;

/// Versions of AlterPartition. Version 3 is the first with the members' broker epochs.
const VERSIONS: RangeInclusive<i16> = 3..=3;
/// Timeout of an AlterPartition request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay before a failed request is reported to the shards, which then retry, and after a refusal.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);

/// The task's state.
struct AlterPartitionManager<R: Runtime> {
    rt: R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    shards: Shards,
    metadata: Handle,
    channel: ControllerChannel,
}

/// Starts the task, which runs until all senders are dropped.
pub fn start<R: Runtime>(
    rt: &R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    channel: ControllerChannel,
    metadata: Handle,
    shards: Shards,
    proposed: ProposalReceiver,
) {
    let manager = AlterPartitionManager { rt: rt.clone(), me, epoch, shards, metadata, channel };
    rt.spawn_detached("alter-partition", manager.run(proposed));
}

type PendingProposals = BTreeMap<PartitionKey, Proposal>;
type ProposalResults = Vec<(PartitionKey, ProposalResult)>;

impl<R: Runtime> AlterPartitionManager<R> {
    async fn run(mut self, mut proposed: ProposalReceiver) {
        let mut taken = Vec::new();
        while proposed.proposals.recv_many(&mut taken, limits().request_partitions).await > 0 {
            // A partition's later proposal supersedes its earlier one.
            let pending: PendingProposals = taken.drain(..).collect();
            for (key, proposal) in &pending {
                let has_leader = proposal.isr.iter().any(|(id, _)| *id == self.me);
                assert!(has_leader, "the leader of {key} proposes an ISR without itself: {proposal:?}");
            }
            self.hand_over(&pending).await;
            let results = match self.send(&pending).await {
                Some(results) => results,
                None => {
                    self.channel.request_failed();
                    self.rt.sleep_until(self.rt.now() + RETRY_BACKOFF).await;
                    Vec::new()
                }
            };
            let mut results: BTreeMap<_, _> = results.into_iter().collect();
            let is_refused = results.values().any(|result| *result == ProposalResult::Refused);
            for (partition, proposal) in pending {
                let result = results.remove(&partition).unwrap_or(ProposalResult::Unheard);
                let altered =
                    IsrChangeResult { partition, partition_epoch: proposal.partition_epoch, result };
                self.shards.send(self.shards.shard_of(partition), Message::IsrChangeResult(altered)).await;
            }
            // A leader proposes a follower again for as long as it is caught up, and each refusal writes a
            // metadata record.
            if is_refused {
                self.rt.sleep_until(self.rt.now() + RETRY_BACKOFF).await;
            }
        }
    }

    /// Waits briefly for the followers of the partitions that this broker no longer leads if the controller
    /// accepts the proposals. Without a controller, no request follows.
    async fn hand_over(&mut self, pending: &PendingProposals) {
        // The published image may be older than the shards' roles.
        let image = self.metadata.committed_image();
        let planned = |(key, proposal): (&PartitionKey, &Proposal)| {
            let partition =
                image.partition(*key).filter(|partition| partition.removing.contains(&self.me))?;
            let is_proposed = |id: &BrokerId| proposal.isr.iter().any(|(member, _)| member == id);
            let change = PlannedChange { partition: *key, proposal: Some(proposal.partition_epoch) };
            partition.adding.iter().all(is_proposed).then_some(change)
        };
        let changes: Vec<PlannedChange> = pending.iter().filter_map(planned).collect();
        if !changes.is_empty() && self.metadata.write_target().is_some() {
            self.shards.drain(changes, self.rt.sleep_until(self.rt.now() + DRAIN_MAX)).await;
        }
    }

    /// Sends the proposals and returns their results; `None` if no active controller responded.
    async fn send(&mut self, pending: &PendingProposals) -> Option<ProposalResults> {
        let request = self.request(pending);
        let link = match self.channel.controller()? {
            ControllerTarget::Local(metadata) => {
                let response = metadata.alter_partitions(request).await;
                let to_result = |outcome| to_result(outcome, pending);
                return response.ok().map(|outcomes| outcomes.into_iter().map(to_result).collect());
            }
            ControllerTarget::Remote(link) => link,
        };
        let request = message(request);
        let deadline = link.deadline(REQUEST_TIMEOUT);
        match link.call(VERSIONS, deadline, |_| Some(request)).await {
            Ok((_, response)) => results(&response, pending),
            Err(error) => {
                debug!(?error, "AlterPartition request failed");
                None
            }
        }
    }

    fn request(&self, pending: &PendingProposals) -> AlterPartitions {
        let me = self.me;
        let epoch = *self.epoch.load();
        let partition = |(key, proposal): (&PartitionKey, &Proposal)| AlterPartition {
            key: *key,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            isr: proposal
                .isr
                .iter()
                .map(|(id, broker_epoch)| (*id, if *id == me { Some(epoch) } else { *broker_epoch }))
                .collect(),
            recovery: LeaderRecovery::Recovered,
        };
        AlterPartitions { leader: me, epoch, partitions: pending.iter().map(partition).collect() }
    }
}

fn to_result((key, outcome): AlterOutcome, pending: &PendingProposals) -> (PartitionKey, ProposalResult) {
    let result = match outcome {
        Ok(altered) => committed_result(key, altered.leader_epoch, altered.partition_epoch, pending),
        Err(rejection) => match rejection.reason {
            Reason::IneligibleReplica => ProposalResult::Refused,
            Reason::NotController => ProposalResult::Unheard,
            _ => ProposalResult::Outdated,
        },
    };
    (key, result)
}

/// Result of a committed change. If the change completed a reassignment, the leader epoch has changed too,
/// and the leader must learn the new replicas from the metadata log.
fn committed_result(
    key: PartitionKey,
    leader_epoch: LeaderEpoch,
    partition_epoch: PartitionEpoch,
    pending: &PendingProposals,
) -> ProposalResult {
    match pending.get(&key) {
        Some(proposal) if proposal.leader_epoch == leader_epoch => {
            ProposalResult::Written { partition_epoch }
        }
        _ => ProposalResult::Outdated,
    }
}

fn message(pending: AlterPartitions) -> AlterPartitionRequest {
    let mut topics: Vec<RequestedTopicData> = Vec::new();
    for partition in pending.partitions {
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
    AlterPartitionRequest { broker_id: pending.leader.0, broker_epoch: pending.epoch.0, topics }
}

fn results(response: &AlterPartitionResponse, pending: &PendingProposals) -> Option<ProposalResults> {
    if response.error_code != ErrorCode::None as i16 {
        return None;
    }
    let mut results = Vec::new();
    for topic in &response.topics {
        for partition in &topic.partitions {
            let index = model::PartitionIndex(partition.partition_index);
            let key = PartitionKey { topic: model::TopicId(topic.topic_id), index };
            let result = match ErrorCode::from_code(partition.error_code) {
                ErrorCode::None => {
                    let leader_epoch = LeaderEpoch(partition.leader_epoch);
                    committed_result(key, leader_epoch, PartitionEpoch(partition.partition_epoch), pending)
                }
                ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted => ProposalResult::Refused,
                ErrorCode::NotController => ProposalResult::Unheard,
                _ => ProposalResult::Outdated,
            };
            results.push((key, result));
        }
    }
    Some(results)
}
