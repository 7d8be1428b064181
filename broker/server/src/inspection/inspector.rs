//! The calls of `http::inspection` and the queries of clients: which nodes each one queries.

use super::authorization::{Subject, authorize};
use super::messages::{Query, Reply};
use super::peers::{Peers, TIMEOUT};
use super::{clients, connections, history, replicas, respond, timeline};
use crate::context::{ClusterQueries, Context};
use crate::registry::Caller;
use crate::security::Access;
use crate::support::principal::Principal;
use crate::telemetry;
use http::inspection::{DroppedDeadLetters, Inspected, Inspection, InspectionError};
use http::{BoxFuture, Identity};
use inspection::{
    Clients, ClusterQuery, ConnectionQuery, Connections, History, Nodes, PartitionReplicas,
    ShareGroupInFlight, Telemetry, Timeline, TimelineQuery,
};
use kraft::node_security::NodeSecurity;
use model::{BrokerId, CollectByInsert, PartitionIndex};
use protocol::ApiKey;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Maximum calls in progress, each of which has a connection to every node. Further calls wait.
const CALLS_MAX: usize = 16;

/// Inspects the cluster for the clients of this broker.
pub(crate) struct Inspector<R: Runtime> {
    context: Arc<Context>,
    peers: Arc<Peers<R>>,
    calls: Semaphore,
}

/// The client of an authorized call.
struct Authorized {
    caller: Caller,
    access: Access,
}

/// The parts of a result, by node.
struct Parts<T> {
    replies: BTreeMap<i32, T>,
    /// The nodes that gave no reply, in ascending order.
    silent: Vec<i32>,
}

impl<R: Runtime> Inspector<R> {
    pub(crate) fn new(rt: R, context: Arc<Context>, security: NodeSecurity) -> Inspector<R> {
        let peers = Arc::new(Peers::new(rt, context.clone(), security));
        Inspector { context, peers, calls: Semaphore::new(CALLS_MAX) }
    }

    fn authorize(&self, identity: &Identity, subject: Subject<'_>) -> Result<Authorized, InspectionError> {
        let principal = Principal::new(identity.principal.clone(), false);
        let principal = principal.expect("an identity is made from a principal");
        let access = self.context.authorizer.access(&principal, identity.address, ApiKey::DescribeCluster);
        authorize(&access, subject)?;
        Ok(Authorized { caller: Caller { principal, address: identity.address }, access })
    }

    fn brokers(&self) -> BTreeSet<BrokerId> {
        self.context.image().brokers().map(|broker| broker.id).collect_by_insert()
    }

    /// The brokers and the voters.
    fn nodes(&self) -> BTreeSet<BrokerId> {
        let mut nodes = self.brokers();
        nodes.extend(self.context.replicas.controllers.load().voters().keys());
        nodes
    }

    /// Sends `query` to `nodes` concurrently. `part` returns `None` for a reply of the wrong kind.
    async fn gather<T>(
        &self,
        client: &Authorized,
        nodes: BTreeSet<BrokerId>,
        query: Query,
        part: fn(Reply) -> Option<T>,
    ) -> Parts<T> {
        let _call = self.calls.acquire().await.expect("the semaphore is never closed");
        let (context, me) = (&*self.context, self.context.settings.node_id);
        let others = nodes.iter().filter(|node| **node != me);
        let calls: Vec<_> =
            others.map(|node| (node.0, self.peers.call(*node, &client.caller, &query))).collect();
        let mut replies = BTreeMap::new();
        if nodes.contains(&me) {
            // A shard does not respond while its disk hangs.
            tokio::select! { biased;
                reply = respond(context, &client.access, &query) => replies.extend(part(reply).map(|it| (me.0, it))),
                () = context.sleep_until(context.now() + TIMEOUT) => {}
            }
        }
        for (node, call) in calls {
            replies.extend(call.await.and_then(part).map(|it| (node, it)));
        }
        let silent = nodes.iter().map(|node| node.0).filter(|node| !replies.contains_key(node)).collect();
        Parts { replies, silent }
    }
}

impl<R: Runtime> ClusterQueries for Inspector<R> {
    fn run(&self, caller: Caller, access: Access, query: ClusterQuery) -> BoxFuture<'_, Vec<u8>> {
        Box::pin(async move {
            let (client, brokers) = (Authorized { caller, access }, self.brokers());
            let json = match query {
                ClusterQuery::Clients(query) => {
                    let part = |reply| if let Reply::Clients(part) = reply { Some(part) } else { None };
                    let each = Query::Clients(clients::part_query(&query, brokers.len()));
                    let Parts { replies, silent } = self.gather(&client, brokers, each, part).await;
                    let merged = clients::merge(replies.into_values().collect(), &query);
                    serde_json::to_vec(&Clients { silent, ..merged })
                }
                ClusterQuery::Telemetry { user, client_id } => {
                    let part = |reply| if let Reply::Telemetry(part) = reply { Some(part) } else { None };
                    let each = Query::Telemetry { user, client_id };
                    let Parts { replies, silent } = self.gather(&client, brokers, each, part).await;
                    serde_json::to_vec(&Telemetry { silent, ..telemetry::merge(replies.into_values()) })
                }
                ClusterQuery::Nodes => {
                    let part = |reply| if let Reply::Node(part) = reply { Some(part) } else { None };
                    let asked = self.context.wall().0;
                    let Parts { replies, silent } =
                        self.gather(&client, self.nodes(), Query::Node, part).await;
                    let (mut nodes, answered) =
                        (Vec::from_iter(replies.into_values()), self.context.wall().0);
                    for node in &mut nodes {
                        node.clock_offset_ms =
                            node.wall_ms.saturating_sub(node.wall_ms.max(asked).min(answered));
                    }
                    serde_json::to_vec(&Nodes { nodes, silent })
                }
            };
            json.expect("a result has no maps")
        })
    }
}

impl<R: Runtime> Inspection for Inspector<R> {
    fn history<'a>(&'a self, identity: &'a Identity) -> Inspected<'a, History> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::History)?;
            let part = |reply| if let Reply::History(samples) = reply { Some(samples) } else { None };
            let Parts { replies, silent } = self.gather(&client, self.brokers(), Query::History, part).await;
            let congested =
                replies.iter().filter(|(_, it)| history::is_congested(it)).map(|(id, _)| *id).collect();
            Ok(History { silent, congested, ..history::merge(&replies.into_values().collect::<Vec<_>>()) })
        })
    }

    fn replicas<'a>(
        &'a self,
        identity: &'a Identity,
        topic: &'a str,
        partition: i32,
    ) -> Inspected<'a, PartitionReplicas> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::Replicas(topic))?;
            let image = self.context.image();
            let topic = image.topic_named(topic).ok_or(InspectionError::UnknownPartition)?;
            let state =
                topic.partition(PartitionIndex(partition)).ok_or(InspectionError::UnknownPartition)?;
            let query = Query::Replica { topic_id: topic.id.0.0, partition };
            let part = |reply| if let Reply::Replica(log) = reply { Some(log) } else { None };
            let logs =
                self.gather(&client, state.replicas.iter().copied().collect_by_insert(), query, part).await;
            Ok(replicas::merge(&image, topic, state, logs.replies))
        })
    }

    fn connections<'a>(
        &'a self,
        identity: &'a Identity,
        query: ConnectionQuery,
    ) -> Inspected<'a, Connections> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::Connections)?;
            let mut nodes = self.brokers();
            let brokers = nodes.iter().map(|node| node.0).collect();
            nodes.retain(|node| query.node.is_none_or(|only| only == node.0));
            let part = |reply| if let Reply::Connections(part) = reply { Some(part) } else { None };
            let Parts { replies, silent } =
                self.gather(&client, nodes, Query::Connections(query.clone()), part).await;
            Ok(Connections { brokers, silent, ..connections::merge(replies.into_values(), &query) })
        })
    }

    fn share_group<'a>(
        &'a self,
        identity: &'a Identity,
        group: &'a str,
    ) -> Inspected<'a, ShareGroupInFlight> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::ShareGroup(group))?;
            let part = |reply| if let Reply::ShareGroup(part) = reply { Some(part) } else { None };
            let Parts { replies, silent } =
                self.gather(&client, self.brokers(), Query::ShareGroup(group.to_owned()), part).await;
            Ok(ShareGroupInFlight { partitions: replies.into_values().flatten().collect(), silent })
        })
    }

    fn dropped_dead_letters<'a>(
        &'a self,
        identity: &'a Identity,
        group: &'a str,
    ) -> Inspected<'a, DroppedDeadLetters> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::ShareGroup(group))?;
            let part = |reply| if let Reply::DroppedDeadLetters(count) = reply { Some(count) } else { None };
            let query = Query::DroppedDeadLetters(group.to_owned());
            let Parts { replies, silent } = self.gather(&client, self.brokers(), query, part).await;
            Ok(DroppedDeadLetters { count: replies.into_values().sum(), silent })
        })
    }

    fn timeline<'a>(&'a self, identity: &'a Identity, query: TimelineQuery) -> Inspected<'a, Timeline> {
        Box::pin(async move {
            let client = self.authorize(identity, Subject::Timeline(&query))?;
            let part = |reply| if let Reply::Timeline(part) = reply { Some(part) } else { None };
            let events = self.gather(&client, self.nodes(), Query::Timeline(query.clone()), part);
            let has_disks = timeline::selects_disks(&client.access, &query);
            let brokers = if has_disks { self.brokers() } else { BTreeSet::new() };
            let part = |reply| if let Reply::DiskChanges(part) = reply { Some(part) } else { None };
            let disks = self.gather(&client, brokers, Query::DiskChanges, part);
            let (Parts { replies, silent }, disks) = tokio::join!(events, disks);
            Ok(Timeline { silent, ..timeline::merge(replies, &disks.replies, &query) })
        })
    }
}
