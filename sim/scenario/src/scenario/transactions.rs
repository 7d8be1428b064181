//! Transactions in a scenario, and the `[transactions]` table of a distribution.
//!
//! The transactional clients have three topics of their own: one that keeps everything, one with retention
//! and one with compaction.

use super::distribution::{PERCENT, Range};
use super::{ClientKind, ClientSpec, Scenario, TopicSpec};
use serde::{Deserialize, Serialize};
use sim_runtime::random::Stream;
use std::collections::BTreeMap;

/// The topic that keeps everything. The name of every topic with transactions contains this text.
pub const KEPT: &str = "transactional";
/// The topic with retention and DeleteRecords.
pub const RETAINED: &str = "transactional_retained";
const COMPACTED: &str = "compacted_transactional";

/// The `transaction.version` of a new cluster, which has the new protocol of KIP-890.
pub const LATEST_VERSION: i16 = 2;
/// The transactional clients' producer numbers begin here.
const NUMBERS_FROM: u32 = 3_000;

/// The cluster's state before the transactional clients start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Transactions {
    /// The topics of the transactional clients.
    pub topics: Vec<TopicSpec>,
    /// `transaction.version`.
    pub version: i16,
    /// The producer epoch that each transactional ID has already reached; 0 if the IDs are new.
    pub first_epoch: i16,
}

/// What a client of the transactional topics does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[strum(serialize_all = "snake_case")]
pub enum TransactionalClient {
    /// Runs transactions.
    Producer(TransactionalProducer),
    /// Fetches from leaders and followers, mostly with `read_committed`.
    Consumer,
    /// Reads one partition with the `read_committed` consumer of `broker/client`.
    LibraryConsumer,
    /// Writes records outside any transaction.
    PlainProducer {
        /// The producer number in its record values.
        number: u32,
    },
    /// Sends DeleteRecords requests for the topic with retention.
    Deleter,
    /// Reassigns partitions.
    Reassigner,
    /// Raises `transaction.version` level by level.
    Upgrader,
}

/// A transactional producer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransactionalProducer {
    /// The producer number in its record values.
    pub number: u32,
    /// `transactional.id`. Producers with the same ID keep fencing each other.
    pub id: String,
    /// Whether it uses the new protocol once the cluster has `transaction.version` 2.
    pub new_protocol: bool,
    /// `transaction.timeout.ms`.
    pub timeout_ms: u64,
    /// The input from which it derives its records, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<Input>,
    /// Maximum number of records in a transaction.
    pub records: u32,
    /// Percentage of transactions that it aborts.
    pub abort_percent: u32,
    /// Percentage of transactions that it abandons, or in which it pauses for about the timeout.
    pub stall_percent: u32,
    /// Percentage of requests that arrive late, on a connection that it has given up.
    pub late_percent: u32,
    /// Whether it uses `broker/client` instead of raw requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub library: bool,
}

/// The input of a read-process-write producer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Input {
    /// The group, which reads only this partition.
    pub group: String,
    /// A partition of the topic that keeps everything.
    pub partition: i32,
    /// Whether the producer joins the group (KIP-447). If not, the group's producers share a transactional
    /// ID.
    pub joins: bool,
}

/// The `[transactions]` table.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct TransactionsDistribution {
    /// Transactional IDs that only write.
    writers: Range,
    /// Groups that read, process and write.
    pipelines: Range,
    /// Percentage of writers and pipelines with a second producer, which competes with the first.
    zombie_percent: u32,
    /// Percentage of producers that use `broker/client`.
    library_percent: u32,
    consumers: Range,
    library_consumers: Range,
    plain_producers: Range,
    deleters: Range,
    reassigners: Range,
    /// Mean time between two transactions of a producer.
    gap_ms: Range,
    /// Percentage of producers that only know the old protocol.
    old_protocol_percent: u32,
    /// Percentage of producers with late requests.
    late_percent: u32,
    /// The first `transaction.version`, and the percentage of seeds that raise a lower one than 2.
    version: Range,
    upgrade_percent: u32,
    /// Percentage of seeds in which the producer epochs are almost exhausted.
    large_epochs_percent: u32,
    /// Percentage of seeds in which idle transactional IDs expire within seconds.
    id_expiry_percent: u32,
}

impl Default for TransactionsDistribution {
    fn default() -> TransactionsDistribution {
        TransactionsDistribution {
            writers: Range(1, 3),
            pipelines: Range(0, 2),
            zombie_percent: 40,
            library_percent: 20,
            consumers: Range(1, 2),
            library_consumers: Range(0, 1),
            plain_producers: Range(0, 1),
            deleters: Range(0, 1),
            reassigners: Range(0, 0),
            gap_ms: Range(100, 800),
            old_protocol_percent: 40,
            late_percent: 50,
            version: Range(2, 2),
            upgrade_percent: 60,
            large_epochs_percent: 0,
            id_expiry_percent: 0,
        }
    }
}

impl TransactionsDistribution {
    /// Adds the topics, the clients, and the broker configs that the scenario does not set.
    pub(super) fn add_to(&self, scenario: &mut Scenario, stream: &dyn Fn(&str) -> Stream) {
        let own = &mut stream("transactions/cluster");
        let topics = topics(scenario.broker_ids().len(), &mut stream("transactions/topics"));
        let version = self.version.sample(own).min(LATEST_VERSION as u64) as i16;
        let is_large = own.chance(self.large_epochs_percent * PERCENT);
        let first_epoch = if is_large { own.between(32_750, 32_765) as i16 } else { 0 };
        let upgrades = own.chance(self.upgrade_percent * PERCENT) && version < LATEST_VERSION;
        let mut configs = vec![
            ("transaction.state.log.num.partitions", Range(1, 3)),
            ("transaction.abort.timed.out.transaction.cleanup.interval.ms", Range(100, 1_000)),
            ("offsets.topic.num.partitions", Range(1, 3)),
            ("group.min.session.timeout.ms", Range(100, 100)),
            ("log.retention.check.interval.ms", Range(500, 2_000)),
            ("log.segment.delete.delay.ms", Range(1, 2_000)),
            ("log.cleaner.backoff.ms", Range(200, 1_000)),
        ];
        // Otherwise two brokers wait for a third for longer than most scenarios last.
        if scenario.broker_ids().len() == 2 {
            configs.push(("transaction.state.log.replication.factor", Range(2, 2)));
            configs.push(("offsets.topic.replication.factor", Range(2, 2)));
        }
        let ids_expire = own.chance(self.id_expiry_percent * PERCENT);
        if ids_expire {
            configs.push(("transactional.id.expiration.ms", Range(500, 5_000)));
            configs.push(("transaction.remove.expired.transaction.cleanup.interval.ms", Range(100, 1_000)));
        }
        // The internal topics are compacted only once their segments roll.
        if own.chance(40 * PERCENT) {
            configs.push(("log.roll.ms", Range(2_000, 10_000)));
        }
        for (key, range) in configs {
            let value = range.sample_log(own).to_string();
            scenario.brokers.configs.entry(key.to_string()).or_insert(value);
        }
        let mut clients = self.producers(topics[0].partitions, ids_expire, stream);
        let own = &mut stream("transactions/clients");
        let plain = TransactionalClient::PlainProducer { number: NUMBERS_FROM };
        let movable = u64::from(scenario.broker_ids().len() > 1);
        let upgrade_ms = scenario.duration_ms / 4;
        for (prefix, count, gap_ms, client) in [
            ("tc", self.consumers.sample(own), Range(30, 300), TransactionalClient::Consumer),
            ("tl", self.library_consumers.sample(own), Range(30, 300), TransactionalClient::LibraryConsumer),
            ("tp", self.plain_producers.sample(own).min(1), Range(10, 500), plain),
            ("td", self.deleters.sample(own), Range(500, 3_000), TransactionalClient::Deleter),
            (
                "tv",
                self.reassigners.sample(own) * movable,
                Range(500, 3_000),
                TransactionalClient::Reassigner,
            ),
            ("tu", u64::from(upgrades), Range(upgrade_ms, upgrade_ms), TransactionalClient::Upgrader),
        ] {
            let specs =
                (1..=count).map(|n| spec(format!("{prefix}{n}"), gap_ms.sample_log(own), client.clone()));
            clients.extend(specs);
        }
        scenario.clients.extend(clients);
        scenario.transactions = Some(Transactions { topics, version, first_epoch });
    }

    /// The producers of the writers, then those of the pipelines.
    fn producers(
        &self,
        partitions: i32,
        ids_expire: bool,
        stream: &dyn Fn(&str) -> Stream,
    ) -> Vec<ClientSpec> {
        let counts = &mut stream("transactions/producers");
        let (writers, pipelines) = (self.writers.sample(counts), self.pipelines.sample(counts));
        let names = (1..=writers).map(|n| (format!("tw{n}"), false));
        let mut clients = Vec::new();
        for (name, has_input) in names.chain((1..=pipelines).map(|n| (format!("tr{n}"), true))) {
            let own = &mut stream(&format!("transactions/{name}"));
            let input = has_input.then(|| Input {
                group: format!("group-{name}"),
                partition: own.below(partitions as u64) as i32,
                joins: own.chance(50 * PERCENT),
            });
            let suffixes: &[&str] =
                if own.chance(self.zombie_percent * PERCENT) { &["a", "b"] } else { &[""] };
            for client in suffixes.iter().map(|suffix| format!("{name}{suffix}")) {
                let joins = input.as_ref().is_some_and(|input| input.joins);
                // Once the ID has expired, nothing fences a producer. The library may then get a new producer
                // ID unnoticed, and the application would keep an input position that its rival has passed.
                let needs_fencing = has_input && !joins && suffixes.len() > 1;
                let library = own.chance(self.library_percent * PERCENT) && !(ids_expire && needs_fencing);
                let is_late = own.chance(self.late_percent * PERCENT) && !library;
                let producer = TransactionalProducer {
                    number: NUMBERS_FROM + 1 + clients.len() as u32,
                    id: format!("id-{}", if joins { &client } else { &name }),
                    new_protocol: !own.chance(self.old_protocol_percent * PERCENT),
                    timeout_ms: Range(300, 5_000).sample_log(own),
                    input: input.clone(),
                    records: Range(1, 12).sample(own) as u32,
                    abort_percent: [0, 10, 30, 60][own.index(4)],
                    stall_percent: [0, 3, 10][own.index(3)],
                    late_percent: if is_late { Range(2, 30).sample_log(own) as u32 } else { 0 },
                    library,
                };
                clients.push(spec(
                    client,
                    self.gap_ms.sample_log(own),
                    TransactionalClient::Producer(producer),
                ));
            }
        }
        clients
    }
}

fn spec(name: String, gap_ms: u64, client: TransactionalClient) -> ClientSpec {
    // In a burst, a transaction begins while the markers of the previous one are still being written.
    let burst = if matches!(client, TransactionalClient::Producer(_)) { 4 } else { 1 };
    let kind = ClientKind::Transactional(client);
    ClientSpec { name, gap_us: 1_000 * gap_ms, burst, operations_max: None, kind }
}

fn topics(brokers: usize, stream: &mut Stream) -> Vec<TopicSpec> {
    let mut topic = |name: &str, partitions: Range, own: &[(&str, Range)]| {
        let replicas = stream.between(2, 3).min(brokers as u64);
        let common = [
            ("min.insync.replicas", Range(1, replicas.min(2))),
            ("internal.segment.bytes", Range(1_024, 16_384)),
            ("index.interval.bytes", Range(1, 4_096)),
        ];
        let sample = |(key, range): &(&str, Range)| (key.to_string(), range.sample_log(stream).to_string());
        let mut configs: BTreeMap<String, String> = common.iter().chain(own).map(sample).collect();
        configs.insert("unclean.leader.election.enable".into(), "false".into());
        let plain = TopicSpec::plain(name, partitions.sample(stream) as i32, true);
        TopicSpec { replicas: replicas as i16, configs, ..plain }
    };
    let mut topics = vec![
        topic(KEPT, Range(1, 2), &[]),
        topic(RETAINED, Range(1, 1), &[("retention.bytes", Range(1, 20_000))]),
        topic(COMPACTED, Range(1, 1), &[("delete.retention.ms", Range(500, 10_000))]),
    ];
    let compaction = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")];
    topics[2].configs.extend(compaction.map(|(key, value)| (key.to_string(), value.to_string())));
    topics
}

impl Scenario {
    /// The topics of the transactional clients. The shrinker may have removed brokers since they were
    /// sampled.
    pub fn transactional_topics(&self) -> Vec<TopicSpec> {
        let brokers = self.broker_ids().len() as i16;
        let topics = self.transactions.iter().flat_map(|transactions| &transactions.topics);
        topics.map(|topic| TopicSpec { replicas: topic.replicas.min(brokers), ..topic.clone() }).collect()
    }

    /// The transactional producers.
    pub fn transactional_producers(&self) -> impl Iterator<Item = &TransactionalProducer> {
        self.clients.iter().filter_map(|client| match &client.kind {
            ClientKind::Transactional(TransactionalClient::Producer(producer)) => Some(producer),
            _ => None,
        })
    }

    /// Checks that the transactional clients have the topics that they need.
    pub(super) fn validate_transactions(&self) -> Result<(), String> {
        let is_transactional = |client: &ClientSpec| matches!(client.kind, ClientKind::Transactional(_));
        let topics = self.transactional_topics();
        let partitions =
            |name: &str| topics.iter().find(|topic| topic.name == name).map_or(0, |it| it.partitions);
        if (self.transactions.is_some() || self.clients.iter().any(is_transactional))
            && (partitions(KEPT) < 1 || partitions(RETAINED) < 1)
        {
            return Err(format!("transactions need the topics {KEPT} and {RETAINED}"));
        }
        if let Some(topic) = topics.iter().find(|topic| !topic.name.contains(KEPT) || !topic.durable) {
            return Err(format!(
                "{}: a topic with transactions is durable and has {KEPT} in its name",
                topic.name
            ));
        }
        let mut inputs = self.transactional_producers().filter_map(|producer| producer.input.as_ref());
        match inputs.find(|input| !(0..partitions(KEPT)).contains(&input.partition)) {
            Some(input) => Err(format!("{}: {KEPT} has no partition {}", input.group, input.partition)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "transactions_test.rs"]
mod tests;
