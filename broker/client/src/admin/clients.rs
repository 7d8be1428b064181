//! The load and the pushed metrics of clients, their subscriptions (KIP-714), and the facts of the nodes.

use super::{Admin, AdminError, ConfigChange, ConfigResource, check};
use futures_util::future::BoxFuture;
use inspection::{ClientQuery, Clients, ClusterQuery, Nodes, Telemetry};
use protocol::ErrorCode;
use protocol::messages::describe_corrupt_logs::DescribeCorruptLogsRequest;
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use serde::de::DeserializeOwned;

/// A client metrics subscription, with the texts of its configs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscription {
    /// Its name.
    pub name: String,
    /// `metrics`: prefixes of names separated by commas, or `*`.
    pub metrics: String,
    /// `interval.ms`.
    pub interval_ms: String,
    /// `match`: `attribute=pattern` separated by commas, or empty for all clients.
    pub matches: String,
}

impl Subscription {
    /// Rejects a subscription that a broker would accept and that would collect nothing.
    fn check(&self) -> Result<(), String> {
        if self.name.trim().is_empty() {
            return Err("a subscription needs a name".to_owned());
        }
        if self.metrics.trim().is_empty() {
            return Err("a subscription needs metrics: give prefixes of their names, or * for all".to_owned());
        }
        if self.metrics.split(',').any(|prefix| prefix.contains('*') && prefix.trim() != "*") {
            return Err(
                "a prefix of metrics has no *: give the start of their names, or only * for all".to_owned()
            );
        }
        for member in self.matches.split(',').filter(|member| !member.trim().is_empty()) {
            let Some((attribute, pattern)) = member.split_once('=') else {
                return Err(format!(
                    "{member:?} is not ATTRIBUTE=PATTERN, and a pattern cannot have a comma"
                ));
            };
            regex_lite::Regex::new(pattern.trim())
                .map_err(|why| format!("the pattern for {attribute} is not a regular expression: {why}"))?;
        }
        Ok(())
    }
}

impl Admin {
    /// The rates of clients on all brokers. Needs Describe on the cluster, as the next two calls do.
    pub fn client_loads(&mut self, query: ClientQuery) -> BoxFuture<'_, Result<Clients, AdminError>> {
        Box::pin(self.query(ClusterQuery::Clients(query)))
    }

    /// The latest metrics that the instances of a client have pushed.
    pub fn client_telemetry(
        &mut self,
        user: &str,
        client_id: &str,
    ) -> BoxFuture<'_, Result<Telemetry, AdminError>> {
        Box::pin(
            self.query(ClusterQuery::Telemetry { user: user.to_owned(), client_id: client_id.to_owned() }),
        )
    }

    /// The facts of the brokers and the voters.
    pub fn node_facts(&mut self) -> BoxFuture<'_, Result<Nodes, AdminError>> {
        Box::pin(self.query(ClusterQuery::Nodes))
    }

    async fn query<T: DeserializeOwned>(&mut self, query: ClusterQuery) -> Result<T, AdminError> {
        let query = serde_json::to_vec(&query).expect("a query has no maps").into();
        let response = self.call(&DescribeCorruptLogsRequest { topics: Some(Vec::new()), query }).await?;
        check(response.error_code, None).map_err(|error| error.needs("Describe on the cluster"))?;
        serde_json::from_slice(&response.query_result).map_err(|_| AdminError::Refused {
            code: ErrorCode::UnsupportedVersion,
            words: Some(
                "only a Tidemark broker after release 0.3.0 reports its clients and nodes".to_owned(),
            ),
        })
    }

    /// All subscriptions, in the order of their names. Needs DescribeConfigs on the cluster.
    pub fn subscriptions(&mut self) -> BoxFuture<'_, Result<Vec<Subscription>, AdminError>> {
        Box::pin(async move {
            let resource_types = vec![ConfigResource::Subscription(String::new()).on_wire().0];
            let listed = self.call(&ListConfigResourcesRequest { resource_types }).await?;
            check(listed.error_code, None).map_err(|error| error.needs("DescribeConfigs on the cluster"))?;
            let mut all = Vec::new();
            for name in listed.config_resources.into_iter().map(|resource| resource.resource_name) {
                let configs = self.describe_configs(&ConfigResource::Subscription(name.clone())).await?;
                let [metrics, interval_ms, matches] = CONFIGS.map(|key| {
                    configs
                        .iter()
                        .find(|it| it.name == key)
                        .and_then(|it| it.value.clone())
                        .unwrap_or_default()
                });
                all.push(Subscription { name, metrics, interval_ms, matches });
            }
            all.sort_by(|a, b| a.name.cmp(&b.name));
            Ok(all)
        })
    }

    /// Creates or replaces a subscription. Needs AlterConfigs on the cluster, as the next call does.
    pub async fn subscribe(&mut self, new: Subscription) -> Result<(), AdminError> {
        new.check().map_err(AdminError::invalid)?;
        self.set_subscription(new).await
    }

    /// Deletes a subscription.
    pub async fn unsubscribe(&mut self, name: &str) -> Result<(), AdminError> {
        if self.subscriptions().await?.iter().all(|it| it.name != name) {
            return Err(AdminError::invalid(format!("subscription {name} does not exist")));
        }
        self.set_subscription(Subscription { name: name.to_owned(), ..Subscription::default() }).await
    }

    fn set_subscription(&mut self, new: Subscription) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            let change = |(key, text): (&str, String)| match text.is_empty() {
                true => ConfigChange::Delete(key.to_owned()),
                false => ConfigChange::Set(key.to_owned(), text),
            };
            let texts = [new.metrics, new.interval_ms, new.matches];
            let changes = Vec::from_iter(CONFIGS.into_iter().zip(texts).map(change));
            let altered = self.alter_configs(&ConfigResource::Subscription(new.name), &changes, false).await;
            altered.map_err(|error| error.needs("AlterConfigs on the cluster"))
        })
    }
}

const CONFIGS: [&str; 3] = ["metrics", "interval.ms", "match"];
