//! The balancer's requests to brokers: DescribeLogDirs for the sizes, AlterReplicaLogDirs for the
//! directory of a replica, and DescribeConfigs for their settings. All are Kafka's, so a Kafka broker in the
//! cluster is balanced too.

use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use balancer::{Directory, DirectoryState, DiskSize};
use controller::{ClusterImage, DirectoryReport, DirectoryRequest, ResourceKind};
use model::config::{BrokerSettings, Overrides, Source};
use model::time::Duration;
use model::{BrokerId, CollectByInsert, Instant, PartitionIndex, PartitionKey};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse,
};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse,
};
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
};
use protocol::{ErrorCode, Request};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use tracing::{debug, warn};

/// Timeout of a request. A hung broker delays each round by this much, until it is fenced.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// After this many requests, the next ones wait for [`BURST_PAUSE`]. The responses of hundreds of brokers at
/// once would occupy the threads that also serve heartbeats.
const BURST_MAX: usize = 4;
const BURST_PAUSE: Duration = Duration::from_millis(4);
/// Minimum interval between the warnings about failed requests.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

pub(super) struct LogDirClient<R: Runtime> {
    rt: R,
    listener: String,
    client_id: String,
    security: NodeSecurity,
    /// The connections that stay open while moves run. Size limit: the registered brokers.
    links: BTreeMap<BrokerId, NodeClient>,
    next_warning: Instant,
}

impl<R: Runtime> LogDirClient<R> {
    pub(super) fn new(rt: R, settings: &BrokerSettings, security: NodeSecurity) -> LogDirClient<R> {
        let (listener, next_warning) = (settings.inter_broker_listener.clone(), rt.now());
        let client_id = format!("controller-{}-balancer", settings.node_id);
        LogDirClient { rt, listener, client_id, security, links: BTreeMap::new(), next_warning }
    }

    pub(super) fn disconnect(&mut self) {
        self.links.clear();
    }

    /// Queries all active brokers concurrently.
    pub(super) async fn describe(
        &mut self,
        image: &ClusterImage,
    ) -> BTreeMap<BrokerId, Vec<DirectoryReport>> {
        self.links.retain(|id, _| image.broker(*id).is_some_and(|broker| broker.is_active()));
        let active = image.brokers().filter(|broker| broker.is_active());
        let requests = active.map(|broker| (broker.id, DescribeLogDirsRequest { topics: None })).collect();
        let mut reports = BTreeMap::new();
        for (id, response) in self.call(image, 1..=5, requests, reports_of).await {
            match response {
                Ok(own) => drop(reports.insert(id, own)),
                Err(error) => self.warn(id, "DescribeLogDirs", &error),
            }
        }
        reports
    }

    /// Returns the replicas that a broker has refused, with `None` if its whole request has failed. A broker
    /// that does not have a replica yet creates it in that directory.
    pub(super) async fn request(
        &mut self,
        image: &ClusterImage,
        requested: &[DirectoryRequest],
    ) -> Vec<(BrokerId, Option<PartitionKey>)> {
        let mut by_broker: BTreeMap<BrokerId, AlterReplicaLogDirsRequest> = BTreeMap::new();
        for DirectoryRequest { broker, key, path } in requested {
            let Some(topic) = image.topic(key.topic) else { continue };
            let topics =
                vec![AlterReplicaLogDirTopic { name: topic.name.to_string(), partitions: vec![key.index.0] }];
            by_broker
                .entry(*broker)
                .or_default()
                .dirs
                .push(AlterReplicaLogDir { path: path.clone(), topics });
        }
        let mut refused = Vec::new();
        for (id, response) in self.call(image, 1..=2, by_broker.into_iter().collect(), refusals).await {
            if let Err(error) = &response {
                self.warn(id, "AlterReplicaLogDirs", error);
                refused.push((id, None));
            }
            for (topic, index, error) in response.unwrap_or_default() {
                if self.may_warn() {
                    warn!(
                        broker = %id, partition = format!("{topic}-{index}"), %error,
                        "a broker has refused the log directory that the balancer chose for a replica"
                    );
                }
                refused.extend(image.topic_named(&topic).map(|topic| (id, Some(topic.key(index)))));
            }
        }
        refused
    }

    /// Those of `balancer::growth_settings` that each broker has set. A broker that denies the request has
    /// none, and one that does not respond is missing.
    pub(super) async fn growth_settings(
        &mut self,
        image: &ClusterImage,
        ids: Vec<BrokerId>,
    ) -> BTreeMap<BrokerId, Overrides> {
        let request = |id: BrokerId| {
            let resource = DescribeConfigsResource {
                resource_type: ResourceKind::Broker.code(),
                resource_name: id.to_string(),
                configuration_keys: Some(balancer::growth_settings().map(str::to_owned).collect()),
            };
            (id, DescribeConfigsRequest { resources: vec![resource], ..Default::default() })
        };
        let read = |response: DescribeConfigsResponse| {
            let configs = response.results.into_iter().flat_map(|result| result.configs);
            let given = configs.filter(|config| config.config_source == Source::Static.code());
            let given: Overrides =
                given.map(|it| (it.name.into(), it.value.unwrap_or_default().into())).collect_by_insert();
            Ok(given)
        };
        let responses = self.call(image, 1..=4, ids.into_iter().map(request).collect(), read).await;
        responses.into_iter().filter_map(|(id, given)| Some((id, given.ok()?))).collect_by_insert()
    }

    /// Each request has its own task, which also applies `read` to the response.
    async fn call<Q: Request + Send + Sync + 'static, T: Send + 'static>(
        &mut self,
        image: &ClusterImage,
        versions: RangeInclusive<i16>,
        requests: Vec<(BrokerId, Q)>,
        read: fn(Q::Response) -> Result<T, String>,
    ) -> Vec<(BrokerId, Result<T, String>)>
    where
        Q::Response: Send,
    {
        let mut pending = Vec::new();
        for (id, request) in requests {
            if !pending.is_empty() && pending.len() % BURST_MAX == 0 {
                self.rt.sleep_until(self.rt.now() + BURST_PAUSE).await;
            }
            let Some(broker) = image.broker(id) else { continue };
            let Some(at) = broker.endpoint(&self.listener).or(broker.endpoints.first()) else { continue };
            let mut link = self.links.remove(&id).filter(|link| link.to() == at).unwrap_or_else(|| {
                NodeClient::for_broker(self.rt.clone(), &self.security, at.clone(), self.client_id.clone())
            });
            let versions = versions.clone();
            let calling = async move {
                let response = link.call(versions, link.deadline(REQUEST_TIMEOUT), |_| Some(request)).await;
                (
                    link,
                    response.map_err(|error| format!("{error:?}")).and_then(|(_, response)| read(response)),
                )
            };
            pending.push((id, self.rt.spawn("balancer-request", calling)));
        }
        let mut responses = Vec::new();
        for (id, task) in pending {
            let Ok((link, response)) = task.await else { continue };
            self.links.insert(id, link);
            responses.push((id, response));
        }
        responses
    }

    fn may_warn(&mut self) -> bool {
        let is_due = self.rt.now() >= self.next_warning;
        if is_due {
            self.next_warning = self.rt.now() + WARNING_INTERVAL;
        }
        is_due
    }

    fn warn(&mut self, broker: BrokerId, request: &str, error: &str) {
        if !self.may_warn() {
            return debug!(%broker, request, error, "a request of the balancer has failed");
        }
        warn!(
            %broker, request, error,
            "a request of the balancer has failed; the controller needs the broker's inter-broker listener, and \
             Describe and Alter on the cluster"
        );
    }
}

fn reports_of(response: DescribeLogDirsResponse) -> Result<Vec<DirectoryReport>, String> {
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok(response.results.into_iter().map(report).collect()),
        code => Err(code.to_string()),
    }
}

/// The partitions with an error of their own. A denial concerns the whole request.
fn refusals(
    response: AlterReplicaLogDirsResponse,
) -> Result<Vec<(String, PartitionIndex, ErrorCode)>, String> {
    let mut refused = Vec::new();
    for topic in response.results {
        for result in topic.partitions {
            match ErrorCode::from_code(result.error_code) {
                ErrorCode::None | ErrorCode::ReplicaNotAvailable => {}
                code @ ErrorCode::ClusterAuthorizationFailed => return Err(code.to_string()),
                code => {
                    refused.push((topic.topic_name.clone(), PartitionIndex(result.partition_index), code))
                }
            }
        }
    }
    Ok(refused)
}

fn report(result: DescribeLogDirsResult) -> DirectoryReport {
    let sizes = u64::try_from(result.total_bytes).ok().zip(u64::try_from(result.usable_bytes).ok());
    let state = DirectoryState::of(result.error_code != 0, result.is_cordoned);
    let log = |it: &DescribeLogDirsPartition| {
        (it.partition_index, it.partition_size.max(0).unsigned_abs(), it.is_future_key)
    };
    DirectoryReport {
        directory: Directory::new(
            result.log_dir,
            state,
            sizes.map(|(total, usable)| DiskSize { total, usable }),
        ),
        logs: result
            .topics
            .into_iter()
            .map(|topic| (topic.name, topic.partitions.iter().map(log).collect()))
            .collect(),
    }
}
