//! Planned changes of leader that the active controller decides: preferred elections, and reassignments that
//! replace the leader at once. It first asks the leaders to begin a handover (`shard::replicas::handover`).
//!
//! The request is Tidemark's own, and no listener advertises it. It is an Envelope (key 58) without a
//! principal. Its data has a marker in the place of an API key, then the receiver's incarnation ID, then a
//! topic ID and an index for each partition. A Kafka broker does not get it. Whatever the result, the change
//! proceeds.

use super::Handle;
use crate::capabilities::Capability;
use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use controller::{ApiError, Broker, ClusterImage, Controller, Decision, ElectLeaders, ElectionKind};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::messages::envelope::EnvelopeRequest;
use records::metadata::MetadataRecord;
use replica::DRAIN_MAX;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::{info, warn};

/// The start of the envelope's data. No API has a negative key.
const MARKER: [u8; 2] = (-81i16).to_be_bytes();
/// The bytes of a topic ID and a partition index.
const PARTITION_LEN: usize = 20;
/// The only version of Envelope.
const ENVELOPE_VERSION: i16 = 0;
/// Time that a request may take beyond the leader's own wait.
const NETWORK_MAX: Duration = Duration::from_millis(500);
/// The times that one change asks leaders, after which it proceeds with a warning. Together they take less
/// time than the first handover lasts.
const ATTEMPTS_MAX: usize = 4;
/// Capacity of the queue of balancing rounds. A further round is dropped, and its elections wait for the
/// next.
pub(super) const ROUNDS_MAX: usize = 64;

/// The content of the request.
#[derive(Debug, PartialEq, Eq)]
pub struct HandoverRequest {
    /// The incarnation ID of the broker that receives the request.
    pub incarnation: Uuid,
    /// The partitions that are about to get another leader.
    pub partitions: Vec<PartitionKey>,
}

impl HandoverRequest {
    fn encode(&self) -> EnvelopeRequest {
        let mut data = [&MARKER[..], &self.incarnation.0].concat();
        for key in &self.partitions {
            data.extend(key.topic.0.0);
            data.extend(key.index.0.to_be_bytes());
        }
        EnvelopeRequest { request_data: data.into(), request_principal: None, ..EnvelopeRequest::default() }
    }

    /// Whether the envelope has this request's marker.
    pub fn is_in(envelope: &EnvelopeRequest) -> bool {
        envelope.request_data.starts_with(&MARKER)
    }

    /// Returns `None` if the data is malformed.
    pub fn decode(envelope: &EnvelopeRequest) -> Option<HandoverRequest> {
        let (incarnation, partitions) = envelope.request_data.strip_prefix(&MARKER)?.split_first_chunk()?;
        let partition = |bytes: &[u8]| {
            let (topic, index) = bytes.split_first_chunk()?;
            let index = PartitionIndex(i32::from_be_bytes(index.try_into().ok()?));
            Some(PartitionKey { topic: TopicId(Uuid(*topic)), index })
        };
        let partitions = partitions.chunks(PARTITION_LEN).map(partition).collect::<Option<_>>()?;
        Some(HandoverRequest { incarnation: Uuid(*incarnation), partitions })
    }
}

/// Unfenced brokers, each with the partitions whose leadership it is about to lose.
type Leaders = Vec<(Arc<Broker>, Vec<PartitionKey>)>;

/// The leaders that have got a request for a partition.
type Notified = BTreeSet<(BrokerId, PartitionKey)>;

/// Sends the requests, and completes when each has a response or has timed out.
pub(super) type HandoverSender =
    Arc<dyn Fn(Leaders) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync>;

/// A sender that contacts all leaders concurrently, each on a new connection.
pub(super) fn sender<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    security: &NodeSecurity,
) -> HandoverSender {
    let (rt, security, listener) = (rt.clone(), security.clone(), settings.inter_broker_listener.clone());
    let client_id = format!("controller-{}-handover", settings.node_id);
    Arc::new(move |leaders| {
        let mut pending = Vec::new();
        for (broker, partitions) in leaders {
            // A node that is only a controller need not have the name of the inter-broker listener.
            let endpoints = broker.endpoint(&listener).map_or(&broker.endpoints[..], std::slice::from_ref);
            let links = endpoints
                .iter()
                .map(|at| NodeClient::for_broker(rt.clone(), &security, at.clone(), client_id.clone()))
                .collect();
            let request = HandoverRequest { incarnation: broker.incarnation, partitions };
            pending.push(rt.spawn("handover", send(links, broker.id, request.encode())));
        }
        Box::pin(async move {
            for task in pending {
                let _ = task.await;
            }
        })
    })
}

/// Tries the leader's listeners in order. It accepts the request only on its inter-broker listener.
async fn send(links: Vec<NodeClient>, leader: BrokerId, request: EnvelopeRequest) {
    let mut results = Vec::new();
    for mut link in links {
        let deadline = link.deadline(DRAIN_MAX + NETWORK_MAX);
        let response = match link.ready(deadline).await {
            Ok(()) if !link.has(Capability::BrokerEnvelope) => return,
            Ok(()) => link.call_unadvertised(ENVELOPE_VERSION, &request, deadline).await,
            Err(failure) => Err(failure),
        };
        match response.map(|response| response.error_code) {
            Ok(0) => return,
            result => results.push(result),
        }
    }
    warn!(
        %leader,
        ?results,
        "replacing a leader that has not confirmed its handover, which can lose records with acks=1; check \
         that this controller can log in to its inter-broker listener"
    );
}

/// The partitions for which `records` name a leader, and those leaders.
fn elected(records: &[MetadataRecord]) -> impl Iterator<Item = (PartitionKey, BrokerId)> {
    records.iter().filter_map(|record| {
        let MetadataRecord::PartitionChange(change) = record else { return None };
        let key =
            PartitionKey { topic: TopicId(change.topic_id), index: PartitionIndex(change.partition_id) };
        (change.leader >= 0).then_some((key, BrokerId(change.leader)))
    })
}

/// The leaders in `image` that `records` replace, without those in `notified`.
fn replaced_leaders(image: &ClusterImage, records: &[MetadataRecord], notified: &Notified) -> Leaders {
    let mut by_leader: BTreeMap<BrokerId, Vec<PartitionKey>> = BTreeMap::new();
    for (key, next) in elected(records) {
        if let Some(leader) = image.partition(key).and_then(|it| it.leader).filter(|leader| *leader != next)
            && !notified.contains(&(leader, key))
        {
            by_leader.entry(leader).or_default().push(key);
        }
    }
    let unfenced = |id| image.broker(id).filter(|broker| !broker.fenced).cloned();
    by_leader.into_iter().filter_map(|(id, partitions)| Some((unfenced(id)?, partitions))).collect()
}

/// The request for the preferred elections that `records` would make.
pub(super) fn preferred_elections(image: &ClusterImage, records: &[MetadataRecord]) -> ElectLeaders {
    let named =
        |(key, _): (PartitionKey, _)| Some((image.topic(key.topic)?.name.to_string(), vec![key.index.0]));
    ElectLeaders {
        kind: ElectionKind::Preferred,
        partitions: Some(elected(records).filter_map(named).collect()),
    }
}

impl Handle {
    /// As [`Handle::change`], after the handovers of the leaders that the decision replaces.
    ///
    /// The cluster can change during a handover, so that the decision then replaces further leaders. The
    /// controller discards such a decision, and asks those leaders too.
    pub(super) async fn change_leaders<T: Send + 'static>(
        &self,
        decide: impl Fn(&Controller) -> Result<Decision<T>, ApiError> + Send + Sync + 'static,
    ) -> Result<T, ApiError> {
        let (decide, mut leaders, mut notified) =
            (Arc::new(decide), Leaders::new(), Arc::new(Notified::new()));
        if self.rejects_writes.is_none() {
            let plan = decide.clone();
            let replaced = self.read(move |view| {
                let records = plan(view.controller).map(|decision| decision.records).unwrap_or_default();
                replaced_leaders(view.controller.speculative(), &records, &Notified::new())
            });
            leaders = replaced.await.unwrap_or_default();
        }
        for _ in 0..ATTEMPTS_MAX {
            let new = leaders.iter().flat_map(|(broker, keys)| keys.iter().map(|key| (broker.id, *key)));
            Arc::make_mut(&mut notified).extend(new);
            (self.handovers)(leaders).await;
            let (decide, notified) = (decide.clone(), notified.clone());
            let attempt = self.decide(move |context| {
                let Decision { records, atomicity, reply } = decide(context.controller)?;
                let further = replaced_leaders(context.controller.speculative(), &records, &notified);
                Ok(match further.is_empty() {
                    true => Decision { records, atomicity, reply: Ok(reply) },
                    false => Decision::nothing(Err(further)),
                })
            });
            let committed = attempt.await?;
            match committed.value {
                Ok(reply) => {
                    self.applied(committed.end).await;
                    return Ok(reply);
                }
                Err(further) => leaders = further,
            }
        }
        warn!(
            "replacing a leader that has not confirmed its handover, which can lose records with acks=1; the \
             set of leaders to replace keeps changing"
        );
        self.change(move |context| decide(context.controller)).await
    }

    /// Runs the elections of `auto.leader.rebalance.enable`, which cannot wait for a handover in the metadata
    /// task. A later round replaces one that has not begun. Ends with that task.
    pub(super) async fn balance_leaders(self, mut rounds: mpsc::Receiver<ElectLeaders>) {
        while let Some(mut request) = rounds.recv().await {
            while let Ok(later) = rounds.try_recv() {
                request = later;
            }
            // After an error, the next round elects them.
            let outcomes = self.elect_leaders(request).await.unwrap_or_default();
            let leaders = outcomes.iter().flat_map(|(_, topic)| topic).filter(|(_, it)| it.is_ok()).count();
            if leaders > 0 {
                info!(leaders, "elected preferred leaders");
            }
        }
    }
}

#[cfg(test)]
#[path = "handovers_test.rs"]
mod tests;
