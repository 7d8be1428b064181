//! Scenario distributions (`scenarios/*.toml`), and how a seed samples one scenario from them.
//!
//! This is swarm testing: a seed chooses which features are enabled as well as their numbers, so rare
//! combinations (only one codec, no consumers, every fault at once) occur naturally. A number is given as a
//! range `[low, high]` or a single value. Where both small and large values matter, it is sampled
//! log-uniformly. Each part samples from its own named stream.

use super::administrators::{AdminTask, PER_MINUTE};
use super::audits::Audits;
use super::environment::Rough;
use super::extremes::{Extremes, ExtremesDistribution};
use super::fault_distribution::{FaultDistribution, TargetSampler};
use super::limits;
use super::liveness::LivenessDistribution;
use super::old_keys::{self, OldKeys};
use super::quiet_period::QuietPeriod;
use super::schedulers::Schedulers;
use super::security::SecurityDistribution;
use super::settings::{NODES_MAX, SettingsDistribution, check_range};
use super::stalls::Stalls;
use super::tiering::TieringDistribution;
use super::transactions::TransactionsDistribution;
use super::{BrokerParams, ClientKind, Scenario, TopicSpec, Topology};
use crate::scenario::load::Load;
use crate::{COMPACTED, Usage};
use model::config::{Lookup, Scope, lookup};
use model::limits::Limits;
use serde::Deserialize;
use sim_runtime::random::Stream;
use std::collections::BTreeMap;

/// A named distribution: a file of `scenarios/`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Distribution {
    /// The file's name, which states the tested property in snake case.
    pub name: String,
    /// The name under which an earlier release had this scenario. Commands accept it, and it keys the random
    /// streams, so a seed gives the same run as before.
    pub former_name: Option<String>,
    /// The tested property, in words.
    pub claim: String,
    /// Whether a seed takes minutes of CPU time. A heavy scenario runs only by name, not with `all`.
    #[serde(default)]
    pub heavy: bool,
    /// Whether each seed gives a quarter of the brokers' [`Limits`] a small value.
    #[serde(default)]
    small_limits: bool,
    /// Length of the fault phase.
    #[serde(default = "range::<20, 60>")]
    duration_s: Range,
    /// Time limit of each wait for progress after the last fault has healed.
    #[serde(default = "quiesce_s")]
    quiesce_s: u64,
    #[serde(default)]
    topics: Topics,
    #[serde(default)]
    brokers: Brokers,
    #[serde(default)]
    load: Load,
    /// The operations per minute of each administrator.
    #[serde(default)]
    administrators: BTreeMap<AdminTask, u64>,
    #[serde(default)]
    settings: SettingsDistribution,
    stalls: Option<Stalls>,
    quiet: Option<QuietPeriod>,
    transactions: Option<TransactionsDistribution>,
    security: Option<SecurityDistribution>,
    tiering: Option<TieringDistribution>,
    #[serde(default)]
    audits: Audits,
    #[serde(default)]
    extremes: ExtremesDistribution,
    #[serde(default)]
    rough: Rough,
    #[serde(default)]
    faults: Vec<FaultDistribution>,
    liveness: Option<LivenessDistribution>,
    scheduler: Option<Schedulers>,
    #[serde(default = "budget")]
    budget: Usage,
}

/// An inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "RangeForm")]
pub(super) struct Range(pub(super) u64, pub(super) u64);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a whole number without a unit, or a range such as [10, 30]")]
enum RangeForm {
    One(u64),
    Two([u64; 2]),
}

impl TryFrom<RangeForm> for Range {
    type Error = &'static str;

    fn try_from(form: RangeForm) -> Result<Range, &'static str> {
        match form {
            RangeForm::One(n) => Ok(Range(n, n)),
            RangeForm::Two([low, high]) if low <= high => Ok(Range(low, high)),
            RangeForm::Two(_) => Err("a range must begin with its lower number"),
        }
    }
}

pub(super) const fn range<const LOW: u64, const HIGH: u64>() -> Range {
    Range(LOW, HIGH)
}

impl Range {
    pub(super) fn sample(self, stream: &mut Stream) -> u64 {
        stream.between(self.0, self.1)
    }

    /// Samples log-uniformly: each bit length is equally likely.
    pub(super) fn sample_log(self, stream: &mut Stream) -> u64 {
        let bits = |n: u64| u64::from(u64::BITS - n.leading_zeros());
        let width = stream.between(bits(self.0), bits(self.1));
        let (low, high) = match width {
            0 => (0, 0),
            64 => (1 << 63, u64::MAX),
            width => (1 << (width - 1), (1 << width) - 1),
        };
        stream.between(low.max(self.0), high.min(self.1))
    }
}

/// One percent, in parts per million.
pub(super) const PERCENT: u32 = 10_000;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Topics {
    count: Range,
    partitions: Range,
    /// Replication factor; `min_insync` is `min.insync.replicas`.
    replicas: Range,
    min_insync: Range,
    /// Percentage of topics with `flush.messages=1`.
    durable_percent: u32,
    segment_bytes: Range,
    /// `retention.bytes` and `retention.ms`. Each, if given, applies to half of the topics.
    retention_bytes: Option<Range>,
    retention_ms: Option<Range>,
    /// Further configs of every topic.
    configs: BTreeMap<String, String>,
}

impl Default for Topics {
    fn default() -> Topics {
        Topics {
            count: Range(1, 3),
            partitions: Range(1, 4),
            replicas: Range(1, 1),
            min_insync: Range(1, 1),
            durable_percent: 70,
            segment_bytes: Range(1 << 14, 1 << 20),
            retention_bytes: None,
            retention_ms: None,
            configs: BTreeMap::new(),
        }
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Brokers {
    /// Number of brokers. Dedicated controllers are further nodes.
    count: Range,
    /// Number of voters in the metadata quorum; by default, the dedicated controllers or else all brokers.
    voters: Option<usize>,
    shards: Range,
    configs: BTreeMap<String, String>,
    /// Percentage of seeds in which other nodes cannot reach some brokers at their advertised addresses.
    unreachable_percent: u32,
    /// See [`BrokerParams::operated`].
    operated: bool,
}

impl Default for Brokers {
    fn default() -> Brokers {
        Brokers {
            count: Range(1, 1),
            voters: None,
            shards: Range(1, 4),
            configs: BTreeMap::new(),
            unreachable_percent: 0,
            operated: false,
        }
    }
}

fn quiesce_s() -> u64 {
    super::liveness::LONG_LIMIT_S
}

fn budget() -> Usage {
    Usage { memory_bytes: 128 << 20, descriptors: 250, tasks: 250, disk_bytes: 64 << 20 }
}

impl Distribution {
    /// The distribution that a file of `scenarios/` describes.
    pub fn from_toml(text: &str) -> Result<Distribution, String> {
        let distribution: Distribution = toml::from_str(text).map_err(|e| e.to_string())?;
        limits::check(&toml::from_str(text).map_err(|e| e.to_string())?)?;
        for (n, fault) in distribution.faults.iter().enumerate() {
            fault.validate().map_err(|why| format!("fault {n}: {why}"))?;
        }
        distribution.scheduler.iter().try_for_each(Schedulers::validate)?;
        let Distribution { brokers, topics, .. } = &distribution;
        check_range("brokers.count", brokers.count.1, 1..=NODES_MAX)?;
        if topics.partitions.0 == 0 {
            return Err("topics.partitions must be at least 1".into());
        }
        check_configs(Scope::Broker, &brokers.configs).map_err(|why| format!("brokers.configs: {why}"))?;
        check_configs(Scope::Topic, &topics.configs).map_err(|why| format!("topics.configs: {why}"))?;
        OldKeys::take(
            &mut distribution.brokers.configs.clone(),
            distribution.settings.sample(&mut Stream::new(0, "settings"))?,
        )?;
        Ok(distribution)
    }

    /// The broker configs that no broker knows. They have no effect, so they are probably misspelled.
    pub fn unknown_configs(&self) -> impl Iterator<Item = &str> {
        let is_unknown = |name: &&str| {
            !name.starts_with(old_keys::PREFIX) && matches!(lookup(Scope::Broker, name), Lookup::Unknown)
        };
        self.brokers.configs.keys().map(String::as_str).filter(is_unknown)
    }

    /// Samples the scenario of a seed. It depends only on the distribution and the seed.
    ///
    /// Panics where [`Distribution::try_sample`] returns an error.
    pub fn sample(&self, seed: u64) -> Scenario {
        self.try_sample(seed).unwrap_or_else(|why| panic!("{} seed {seed}: {why}", self.name))
    }

    /// Samples the scenario of a seed, or says why its values do not fit together.
    pub fn try_sample(&self, seed: u64) -> Result<Scenario, String> {
        let key = self.former_name.as_ref().unwrap_or(&self.name);
        let stream = |part: &str| Stream::new(seed, &format!("scenario/{key}/{part}"));
        let count = self.brokers.count.sample(&mut stream("brokers")).max(1);
        let mut configs = self.brokers.configs(&stream);
        let old_keys = OldKeys::take(&mut configs, self.settings.sample(&mut stream("settings"))?)?;
        let controllers = old_keys.settings.dedicated_controllers;
        let voters = self.brokers.voters.or((controllers > 0).then_some(controllers));
        let brokers: Vec<i32> = (1..=count as i32 + controllers as i32).collect();
        let duration_ms = 1000 * self.duration_s.sample(&mut stream("duration"));
        let mut faults = Vec::new();
        for (n, fault) in self.faults.iter().enumerate() {
            let voters = voters.unwrap_or(brokers.len()).clamp(1, brokers.len());
            let targets = TargetSampler::new(&brokers, voters, stream(&format!("fault/{n}/brokers")));
            let name = format!("f{n}");
            fault
                .sample(&mut stream(&format!("fault/{n}")), &name, targets, duration_ms, &mut faults)
                .map_err(|why| format!("fault {n}: {why}"))?;
        }
        let mut stream_of_shards = stream("shards");
        let formatted = brokers.len() > 1 && stream("formatted").chance(50 * PERCENT);
        let unreachable = self.brokers.unreachable(&brokers[controllers..], &mut stream("unreachable"));
        let stalls = self.stalls.iter().flat_map(|stalls| stalls.sample(&stream));
        let mut scenario = Scenario {
            name: self.name.clone(),
            seed,
            streams: None,
            limits: if self.small_limits { small_limits(seed) } else { BTreeMap::new() },
            topology: Topology { brokers, voters, topics: self.topics.sample(&mut stream("topics")) },
            brokers: BrokerParams {
                shards: self.brokers.shards.sample(&mut stream_of_shards) as u32,
                configs,
                formatted,
                unreachable,
                operated: self.brokers.operated,
            },
            settings: old_keys.settings,
            net: self.rough.net(&mut stream("net")),
            disk: self.rough.disk(&mut stream("disk")),
            clients: self.load.sample(&stream).into_iter().chain(stalls).collect(),
            faults,
            liveness: None,
            scheduler: None,
            duration_ms,
            quiesce_ms: 1000 * self.quiesce_s,
            budget: self.budget,
            extremes: Extremes::default(),
            transactions: None,
            expected: Vec::new(),
        };
        permit_short_sessions(&mut scenario);
        self.quiet.iter().for_each(|quiet| quiet.add_to(&mut scenario, &mut stream("quiet")));
        scenario.validate_settings()?;
        self.transactions.iter().for_each(|transactions| transactions.add_to(&mut scenario, &stream));
        self.security.iter().for_each(|security| security.add_to(&mut scenario, &mut stream("security")));
        self.audits.add_to(&mut scenario, &stream);
        self.extremes.add_to(&mut scenario, &stream);
        self.tiering.iter().for_each(|tiering| tiering.add_to(&mut scenario, &mut stream("tiering")));
        for (task, &per_minute) in &self.administrators {
            check_range(task.as_ref(), per_minute, PER_MINUTE)?;
            scenario.clients.push(task.client(per_minute));
        }
        old_keys.add_to(&mut scenario);
        scenario.liveness =
            self.liveness.as_ref().and_then(|phase| phase.sample(&mut stream("liveness"), &scenario));
        scenario.scheduler =
            self.scheduler.as_ref().and_then(|all| all.sample(&mut stream("scheduler"), &scenario));
        scenario.validate().map(|()| scenario)
    }
}

/// The sessions of the members are shorter than a broker permits by default.
fn permit_short_sessions(scenario: &mut Scenario) {
    if scenario.clients.iter().any(|client| matches!(client.kind, ClientKind::Member { .. })) {
        scenario.brokers.configs.entry("group.min.session.timeout.ms".into()).or_insert("100".into());
    }
}

/// Rejects invalid values, and the names with which no topic could be created.
fn check_configs(scope: Scope, configs: &BTreeMap<String, String>) -> Result<(), String> {
    configs.iter().try_for_each(|(name, value)| match lookup(scope, name) {
        Lookup::Known(entry) => entry.parse(value).map(drop).map_err(|error| error.to_string()),
        _ if scope == Scope::Topic => Err(format!("topics have no config {name:?}")),
        _ => Ok(()),
    })
}

impl Brokers {
    /// Samples the broker configs. Each of these applies to half of the seeds:
    ///
    /// * A small tail cache. Otherwise caught-up readers would never read a file and no batch would be
    ///   evicted.
    /// * Small metadata fetches. Otherwise a lagging replica would catch up in one fetch, which no fault can
    ///   interrupt.
    /// * Frequent recovery points. Otherwise most runs would end before the first one is written.
    /// * A small journal. Otherwise no run would reuse a journal file or fill the journal.
    fn configs(&self, stream: &dyn Fn(&str) -> Stream) -> BTreeMap<String, String> {
        let mut configs = self.configs.clone();
        let mut sample = |part: &str, keys: &[(&str, Range)]| {
            let mut stream = stream(part);
            if stream.chance(50 * PERCENT) {
                for (key, range) in keys {
                    let bytes = range.sample_log(&mut stream).to_string();
                    configs.entry(key.to_string()).or_insert(bytes);
                }
            }
        };
        sample("tail cache", &[("tidemark.tail.cache.bytes", Range(1 << 10, 1 << 20))]);
        sample("recovery points", &[("tidemark.recovery.point.bytes", Range(1 << 12, 1 << 20))]);
        sample("journal", &[("tidemark.journal.bytes", Range(1 << 16, 1 << 24))]);
        if self.count.1 > 1 {
            let log = ("controller.quorum.fetch.max.bytes", Range(1, 1 << 20));
            let snapshot = ("controller.quorum.fetch.snapshot.max.bytes", Range(1 << 10, 1 << 20));
            sample("quorum fetches", &[log, snapshot]);
        }
        configs
    }

    /// Samples the brokers that other nodes cannot reach.
    fn unreachable(&self, brokers: &[i32], stream: &mut Stream) -> Vec<i32> {
        if stream.chance(self.unreachable_percent * PERCENT) { some_of(stream, brokers) } else { Vec::new() }
    }
}

impl Topics {
    fn sample(&self, stream: &mut Stream) -> Vec<TopicSpec> {
        (0..self.count.sample(stream))
            .map(|n| {
                let mut configs = self.configs.clone();
                // The minimum of `segment.bytes` is 1 MiB, too large for a one-minute run.
                let mut set = |key: &str, value: u64| configs.insert(key.to_string(), value.to_string());
                set("internal.segment.bytes", self.segment_bytes.sample_log(stream));
                set("index.interval.bytes", Range(1, 8192).sample_log(stream));
                if stream.chance(20 * PERCENT) {
                    set("segment.index.bytes", 12 * Range(20, 500).sample_log(stream));
                }
                if stream.chance(20 * PERCENT) {
                    set("segment.ms", Range(1_000, 20_000).sample_log(stream));
                }
                let retention =
                    [("retention.bytes", self.retention_bytes), ("retention.ms", self.retention_ms)];
                for (key, range) in retention {
                    if let Some(range) = range.filter(|_| stream.chance(50 * PERCENT)) {
                        set(key, range.sample_log(stream));
                    }
                }
                let mut replicas = 1;
                if self.replicas.1 > 1 {
                    replicas = self.replicas.sample(stream) as i16;
                    let min = self.min_insync.sample(stream).min(replicas as u64);
                    configs.insert("min.insync.replicas".to_string(), min.to_string());
                }
                let is_compacted =
                    configs.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
                TopicSpec {
                    name: format!("{}{n}", if is_compacted { COMPACTED } else { "t" }),
                    partitions: self.partitions.sample(stream) as i32,
                    replicas,
                    durable: stream.chance(self.durable_percent * PERCENT),
                    configs,
                    placed: Vec::new(),
                }
            })
            .collect()
    }
}

/// Each limit has its own stream, so that a new one leaves the others unchanged.
pub(super) fn small_limits(seed: u64) -> BTreeMap<String, u64> {
    let drawn = Limits::draw(|name, bound| Stream::new(seed, &format!("limits/{name}")).below(bound));
    drawn.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// A random selection of the items, at least one.
pub(crate) fn some_of<T: Copy + PartialEq>(stream: &mut Stream, items: &[T]) -> Vec<T> {
    let mut chosen: Vec<T> = items.iter().copied().filter(|_| stream.chance(50 * PERCENT)).collect();
    chosen.dedup();
    if chosen.is_empty() { vec![items[stream.index(items.len())]] } else { chosen }
}

#[cfg(test)]
#[path = "distribution_test.rs"]
mod tests;
