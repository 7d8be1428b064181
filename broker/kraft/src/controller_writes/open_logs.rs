//! Queries of whether replicas have opened their logs. The active controller sends them before it marks a
//! corrupt replica as lost (`controller::OpenLogQuery`).
//!
//! The query is ListOffsets with replica ID -2, which any replica serves, in Kafka too. A broker opens a log
//! only after its registration is committed, and returns CORRUPT_MESSAGE for a log that is closed as corrupt.

use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use controller::OpenLogQuery;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, LeaderEpoch};
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use protocol::messages::offset_for_leader_epoch::DEBUGGER;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;
use tracing::{debug, warn};

/// Timeout of the queries. It is below that of the request that waits for them.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Versions of ListOffsets.
const VERSIONS: RangeInclusive<i16> = 4..=9;
/// The ListOffsets timestamp that selects the log start offset.
const EARLIEST: i64 = -2;

/// Sends queries, and yields those that the brokers confirm.
pub(crate) type OpenLogChecker =
    Arc<dyn Fn(Vec<OpenLogQuery>) -> Pin<Box<dyn Future<Output = Vec<OpenLogQuery>> + Send>> + Send + Sync>;

/// A checker that queries all brokers concurrently, each with one request on a new connection.
pub fn checker<R: Runtime>(rt: &R, settings: &BrokerSettings, security: &NodeSecurity) -> OpenLogChecker {
    let (rt, security, listener) = (rt.clone(), security.clone(), settings.inter_broker_listener.clone());
    let client_id = format!("controller-{}-repair", settings.node_id);
    Arc::new(move |queries| {
        let mut by_broker: BTreeMap<BrokerId, Vec<OpenLogQuery>> = BTreeMap::new();
        for query in queries {
            by_broker.entry(query.broker.id).or_default().push(query);
        }
        let mut pending = Vec::new();
        for queries in by_broker.into_values() {
            let broker = &queries[0].broker;
            let Some(at) = broker.endpoint(&listener).or(broker.endpoints.first()) else { continue };
            let link = NodeClient::for_broker(rt.clone(), &security, at.clone(), client_id.clone());
            pending.push(rt.spawn("open-logs", query_broker(link, queries)));
        }
        Box::pin(async move {
            let mut open = Vec::new();
            for task in pending {
                open.extend(task.await.unwrap_or_default());
            }
            open
        })
    })
}

/// Returns the queries that the broker confirms.
async fn query_broker(mut link: NodeClient, queries: Vec<OpenLogQuery>) -> Vec<OpenLogQuery> {
    let request = request(&queries);
    match link.call(VERSIONS, link.deadline(REQUEST_TIMEOUT), |_| Some(request)).await {
        Ok((_, response)) => confirmed(queries, &response),
        Err(error) => {
            let (broker, host, port) = (queries[0].broker.id, &link.to().host, link.to().port);
            warn!(%broker, host, port, ?error, "cannot query a broker about a partition with a corrupt replica");
            Vec::new()
        }
    }
}

fn request(queries: &[OpenLogQuery]) -> ListOffsetsRequest {
    let partition = |query: &OpenLogQuery| ListOffsetsPartition {
        partition_index: query.key.index.0,
        current_leader_epoch: query.closed_in.unwrap_or(LeaderEpoch::UNKNOWN).0,
        timestamp: EARLIEST,
    };
    let topics = queries.chunk_by(|one, next| one.topic == next.topic).map(|of_topic| ListOffsetsTopic {
        name: of_topic[0].topic.to_string(),
        partitions: of_topic.iter().map(partition).collect(),
    });
    ListOffsetsRequest { replica_id: DEBUGGER, topics: topics.collect(), ..ListOffsetsRequest::default() }
}

/// The queries that `response` confirms.
fn confirmed(mut queries: Vec<OpenLogQuery>, response: &ListOffsetsResponse) -> Vec<OpenLogQuery> {
    let (mut open, mut closed) = (BTreeSet::new(), BTreeSet::new());
    for topic in &response.topics {
        for result in &topic.partitions {
            let (partition, code) = (result.partition_index, ErrorCode::from_code(result.error_code));
            if code == ErrorCode::None && result.offset >= 0 {
                open.insert((topic.name.as_str(), partition));
            } else if code == ErrorCode::CorruptMessage {
                closed.insert((topic.name.as_str(), partition));
            } else if code == ErrorCode::TopicAuthorizationFailed {
                warn!(
                    topic = topic.name,
                    partition, "cannot repair a corrupt replica: the controller lacks Describe on the topic"
                );
            } else {
                debug!(topic = topic.name, partition, %code, "another replica's log is not known to be open");
            }
        }
    }
    let expected = |query: &OpenLogQuery| if query.closed_in.is_some() { &closed } else { &open };
    queries.retain(|query| expected(query).contains(&(&*query.topic, query.key.index.0)));
    queries
}

#[cfg(test)]
#[path = "open_logs_test.rs"]
mod tests;
