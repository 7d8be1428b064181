//! Creates the first topics, learns the application's, and reads their logs for the findings.

use super::Cluster;
use super::operator::{CLIENT_ID, GROUP, TIMEOUT_MS, TRANSACTION};
use crate::findings::{Finding, Log};
use crate::setup::BROKERS;
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex, TopicId};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::metadata::MetadataResponseTopic;
use records::batch::BatchHeader;
use sim_checkers::history::{Call, Reply, Step};
use sim_harness::workload::{EARLIEST, LATEST};
use std::collections::BTreeMap;
use tokio::sync::Notify;

/// The resource type of a topic's configs.
const TOPIC: i8 = 2;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 4 << 20 };
/// The time in which all brokers usually learn of a new topic.
const PROPAGATION_MS: u64 = 5;
const RETRY_MS: u64 = 50;
/// The checkers know their guarantees.
const INTERNAL_TOPICS: &[&str] =
    &["__consumer_offsets", "__transaction_state", "__share_group_state", "_schemas"];

impl Cluster {
    /// Also creates the coordinators' topics, so that no client has to back off for them.
    pub(super) async fn create_topics(&self) -> Result<(), String> {
        for (name, partitions) in &self.setup.topics {
            let configs = Vec::from_iter(self.setup.topic_configs.get(name).cloned().unwrap_or_default());
            let mut request = single::create_topic(name, *partitions, &configs, TIMEOUT_MS as i32);
            request.topics[0].replication_factor = -1;
            let result =
                self.operator.call_any(&request).await.and_then(|mut response| response.topics.pop());
            if result.as_ref().is_none_or(|result| result.error_code != 0) {
                let why = result.and_then(|result| result.error_message).unwrap_or("no response".into());
                return Err(format!("cannot create the topic {name:?}: {why}"));
            }
        }
        for key_type in [GROUP, TRANSACTION] {
            let found = self.operator.retry(TIMEOUT_MS, || self.operator.coordinator(key_type, CLIENT_ID));
            found.await.ok_or("cannot create the internal topics with these configs")?;
        }
        Ok(())
    }

    /// Passes each new topic to the timeline and the checkers.
    pub(super) async fn learn_topics(&self, new_topic: &Notify) {
        loop {
            new_topic.notified().await;
            self.sleep_ms(PROPAGATION_MS).await;
            ask_until_all_respond(|broker| self.learn_from(broker), || self.sleep_ms(RETRY_MS)).await;
        }
    }

    /// `None` means that a request failed, so a topic may still be unknown.
    async fn learn_from(&self, broker: i32) -> Option<()> {
        for topic in self.operator.metadata_of(broker).await?.topics {
            if self.state().topics.contains_key(&topic.topic_id) {
                continue;
            }
            let name = topic.name.clone().unwrap_or_default();
            if self.setup.checks_invariants && !INTERNAL_TOPICS.contains(&&*name) {
                self.record_creation(broker, &name, &topic).await?;
            }
            self.nodes.recorder().learn(TopicId(topic.topic_id), &name);
            self.state().topics.insert(topic.topic_id, name);
        }
        Some(())
    }

    /// The checkers take a topic's guarantees from the operation that creates it.
    async fn record_creation(&self, broker: i32, name: &str, topic: &MetadataResponseTopic) -> Option<()> {
        let configs = self.topic_configs(broker, name).await?;
        let call = Call::CreateTopic {
            topic: name.into(),
            partitions: topic.partitions.len() as i32,
            durable: configs.get("flush.messages")? == "1",
            replicas: topic.partitions.first()?.replica_nodes.len() as i16,
        };
        let recorder = self.nodes.recorder();
        recorder.finish(CLIENT_ID, recorder.invoke(CLIENT_ID, call), Step::Ok { reply: Reply::Done });
        Some(())
    }

    async fn topic_configs(&self, broker: i32, name: &str) -> Option<BTreeMap<String, String>> {
        let resource = DescribeConfigsResource {
            resource_type: TOPIC,
            resource_name: name.into(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let configs = self.operator.call(broker, &request).await?.results.pop()?.configs;
        Some(configs.into_iter().filter_map(|config| Some((config.name, config.value?))).collect())
    }

    /// The logs that exist, and a finding if one cannot be read.
    pub(super) async fn read_logs(
        &self,
        needed: impl IntoIterator<Item = (String, i32)>,
    ) -> (BTreeMap<(String, i32), Log>, Option<Finding>) {
        let (mut logs, mut unread) = (BTreeMap::new(), None);
        for (topic, index) in needed {
            match self.operator.retry(TIMEOUT_MS, || self.read_log(&topic, index, 0)).await {
                Some(log) => logs.extend(log.map(|log| ((topic, index), log))),
                None => {
                    unread = Some(Finding {
                        name: "analysis_incomplete".into(),
                        what: format!("{topic}-{index} is not available, so not all logs were checked."),
                        remedy: "Ask again when the brokers are up.".into(),
                        at: self.world.now_nanos(),
                        ..Finding::default()
                    });
                    break;
                }
            }
        }
        (logs, unread)
    }

    /// One attempt to read a log up to its high watermark. `Some(None)` means that it does not exist.
    pub(super) async fn read_log(&self, name: &str, index: i32, from: i64) -> Option<Option<Log>> {
        let described = self.operator.call_any(&single::one_topic(name)).await?.topics.pop()?;
        let Some(partition) = described.partitions.iter().find(|it| it.partition_index == index) else {
            let is_electing = ErrorCode::from_code(described.error_code) == ErrorCode::LeaderNotAvailable;
            return (!is_electing).then_some(None);
        };
        let (topic_id, leader, index) = (described.topic_id, partition.leader_id, PartitionIndex(index));
        let topic = &Topic { name: name.into(), id: TopicId(topic_id) };
        let offset = |timestamp| async move {
            let response = self.operator.call(leader, &single::list_offsets(topic, index, timestamp)).await?;
            single::listed(&response).filter(|listed| listed.error_code == 0).map(|listed| listed.offset)
        };
        let (start, end) = (offset(EARLIEST).await?, offset(LATEST).await?);
        let is_compacted = self.topic_configs(leader, name).await?.get("cleanup.policy")?.contains("compact");
        let (mut batches, mut next) = (Vec::new(), Offset(start.max(from)));
        while next.0 < end {
            let response = self.operator.call(leader, &single::fetch(topic, index, next, LIMITS)).await?;
            let (mut bytes, from) = (single::fetched(&response)?.records.clone().into_bytes(), next);
            while let Ok(header) = BatchHeader::parse(&bytes)
                && header.total_len() <= bytes.len()
                && next.0 < end
            {
                batches.push(bytes.split_to(header.total_len()));
                next = header.next_offset();
            }
            (next > from).then_some(())?;
        }
        Some(Some(Log { topic_id, start, end, is_compacted, batches }))
    }
}

/// Any broker can be the only one that knows a new topic. A broker that never responds fails the run when
/// the cluster is healed.
async fn ask_until_all_respond<A, P>(mut ask: impl FnMut(i32) -> A, pause: impl Fn() -> P)
where
    A: Future<Output = Option<()>>,
    P: Future<Output = ()>,
{
    loop {
        let mut all_responded = true;
        for broker in BROKERS {
            all_responded &= ask(broker).await.is_some();
        }
        if all_responded {
            return;
        }
        pause().await;
    }
}

#[cfg(test)]
#[path = "topics_test.rs"]
mod tests;
