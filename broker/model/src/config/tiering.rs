//! The configs of tiered storage (KIP-405): a node's object store, and what a topic keeps in each tier.

use super::broker::BrokerSettings;
use super::layers::{Layers, Overrides};
use super::static_configs::StaticConfigs;
use super::topic::Cleanup;
use super::value::{ConfigError, Value};
use crate::security::Secret;

const URL: &str = "tidemark.remote.storage.url";
const ON_DEMAND: &str = "tidemark.remote.storage.on.demand";
const CLASS: &str = "remote.log.storage.manager.class.name";
const LOCAL_CLASS: &str = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";
const AIVEN_CLASS: &str = "io.aiven.kafka.tieredstorage.RemoteStorageManager";
const KEY_PREFIX: &str = "rsm.config.key.prefix";

/// The value of a local retention that follows the total one.
const AS_TOTAL: i64 = -2;

/// A node's object store.
#[derive(Clone, Debug)]
pub struct StoreSettings {
    /// The URL, which has not been validated.
    pub url: String,
    /// Whether it is a directory that the first tiered topic creates.
    pub is_on_demand: bool,
    /// The options of a bucket's client.
    pub options: Vec<(String, Secret)>,
    /// Whether Kafka has used its `LocalTieredStorage` here. Otherwise its segments have Aiven's layout.
    pub has_local_layout: bool,
    /// `tidemark.remote.cache.bytes`.
    pub cache_bytes: usize,
    /// `remote.fetch.max.wait.ms`.
    pub fetch_wait_ms: u64,
    /// `remote.log.manager.task.interval.ms`.
    pub interval_ms: u64,
    /// The partitions of a new `__remote_log_metadata`.
    pub topic_partitions: i32,
    /// Its replication factor, if that is set.
    pub topic_replication_factor: Option<u16>,
    /// Its `min.insync.replicas`, if that is set.
    pub topic_min_isr: Option<u16>,
}

impl StoreSettings {
    /// The broker config with which an operator confirms a restore.
    pub const ACCEPT_HISTORY: &str = "tidemark.remote.storage.accept.history";
}

/// The limits of one dimension of a tiered topic: its size in bytes, or its age in milliseconds. `None` is no
/// limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TierLimits {
    /// `retention.*`, for both tiers together.
    pub total: Option<u64>,
    /// `local.retention.*`.
    pub local: Option<u64>,
    /// `remote.copy.lag.*`.
    pub copy_lag: Option<u64>,
}

/// The configs of a topic with `remote.storage.enable=true`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieredTopic {
    /// The limits on its size.
    pub bytes: TierLimits,
    /// The limits on its age.
    pub ms: TierLimits,
    /// False with `remote.log.copy.disable`.
    pub copies: bool,
}

impl BrokerSettings {
    /// The node's object store, if it has one. Fails if Kafka has stored segments there that Tidemark cannot
    /// read, or if the options are malformed.
    pub fn store(&self) -> Result<Option<StoreSettings>, ConfigError> {
        let given = StaticConfigs(&self.given);
        let Some(url) = store_url(&self.given) else { return Ok(None) };
        let class = text(&given, CLASS);
        if let Some(class) = class.as_deref().filter(|class| ![LOCAL_CLASS, AIVEN_CLASS].contains(class)) {
            return Err(ConfigError::invalid(
                CLASS,
                class,
                "Tidemark cannot read the segments of this plugin",
            ));
        }
        check_aiven_settings(&given, &url)?;
        let topic = |name: &str| format!("rlmm.config.remote.log.metadata.topic.{name}");
        let count = |name| given.optional(&topic(name)).map(|value| value.number() as u16);
        Ok(Some(StoreSettings {
            url,
            is_on_demand: given.value(ON_DEMAND).bool(),
            options: options(&given)?,
            has_local_layout: class.as_deref() == Some(LOCAL_CLASS),
            cache_bytes: given.number("tidemark.remote.cache.bytes") as usize,
            fetch_wait_ms: given.number("remote.fetch.max.wait.ms") as u64,
            interval_ms: given.number("remote.log.manager.task.interval.ms") as u64,
            topic_partitions: given.number(&topic("num.partitions")) as i32,
            topic_replication_factor: count("replication.factor"),
            topic_min_isr: count("min.isr"),
        }))
    }

    /// The settings that give the node a store in `parent`, an absolute path. There are none if the node's
    /// own settings decide about tiered storage.
    pub fn default_store(&self, parent: &std::path::Path) -> Vec<(&'static str, String)> {
        let is_decided =
            [URL, CLASS, "remote.log.storage.system.enable"].iter().any(|it| self.given.contains_key(*it));
        let url = format!("file://{}", parent.join("tiered_storage").display());
        if is_decided { Vec::new() } else { vec![(URL, url), (ON_DEMAND, "true".to_owned())] }
    }

    /// Whether a setting names an object store.
    pub fn has_store(&self) -> bool {
        store_url(&self.given).is_some()
    }
}

/// Rejects the settings of Aiven's plugin with which its segments would not be readable in the store `url`.
fn check_aiven_settings(given: &StaticConfigs<'_>, url: &str) -> Result<(), ConfigError> {
    let readable = [
        ("rsm.config.compression.enabled", "false"),
        ("rsm.config.encryption.enabled", "false"),
        ("rsm.config.segment.format", "kafka"),
    ];
    for (name, readable) in readable {
        if let Some(value) = text(given, name).filter(|value| !value.eq_ignore_ascii_case(readable)) {
            return Err(ConfigError::invalid(name, value, "Tidemark cannot read such segments"));
        }
    }
    let Some(prefix) = text(given, KEY_PREFIX) else { return Ok(()) };
    let location = format!("{}/", url.split_once("://").unwrap_or_default().1.trim_end_matches('/'));
    let is_same = match location.split_once('/') {
        // The plugin's prefix is below a root directory, which has a setting of its own.
        Some(("", _)) => location.ends_with(&format!("/{prefix}")),
        bucket => bucket.is_some_and(|(_, directory)| directory == prefix),
    };
    if is_same {
        return Ok(());
    }
    let reason = format!(
        "Value must end with / and be the directory of {URL}. If you have moved the plugin's objects there, \
         remove this setting"
    );
    Err(ConfigError::invalid(KEY_PREFIX, prefix, reason))
}

/// The text of a setting, unless it is unset or empty.
fn text(given: &StaticConfigs<'_>, name: &str) -> Option<String> {
    given.0.get(name).map(|text| text.trim().to_owned()).filter(|text| !text.is_empty())
}

/// The settings of Kafka's `LocalTieredStorage` name a store too.
fn store_url(given: &Overrides) -> Option<String> {
    let given = StaticConfigs(given);
    let is_local = given.value("remote.log.storage.system.enable").bool()
        && text(&given, CLASS).as_deref() == Some(LOCAL_CLASS);
    let directory = text(&given, "rsm.config.dir").filter(|_| is_local);
    text(&given, URL).or(directory.map(|directory| format!("file://{directory}/kafka-tiered-storage")))
}

fn options(given: &StaticConfigs<'_>) -> Result<Vec<(String, Secret)>, ConfigError> {
    let setting = |name: &str| text(given, &format!("tidemark.remote.storage.{name}"));
    let named = ["endpoint", "region", "access.key.id", "secret.access.key"];
    let mut all =
        Vec::from_iter(named.into_iter().filter_map(|name| Some((name.to_owned(), setting(name)?))));
    for pair in setting("options").unwrap_or_default().split_whitespace() {
        let message = "tidemark.remote.storage.options must be NAME=VALUE pairs with spaces between them";
        let (name, value) = pair.split_once('=').ok_or_else(|| ConfigError::Conflict(message.to_owned()))?;
        all.push((name.to_owned(), value.to_owned()));
    }
    Ok(all.into_iter().map(|(name, value)| (name, Secret::new(value))).collect())
}

impl TieredTopic {
    /// The topic config that enables tiered storage.
    pub const ENABLE: &str = "remote.storage.enable";

    /// `None` unless the topic is tiered.
    pub fn resolve(layers: &Layers<'_>) -> Option<TieredTopic> {
        if !flag(layers, TieredTopic::ENABLE) {
            return None;
        }
        let limits = |unit| {
            let [total, local, lag] = numbers(layers, unit);
            let local = u64::try_from(if local == AS_TOTAL { total } else { local }).ok();
            let total = u64::try_from(total).ok().filter(|_| cleanup(layers).delete);
            TierLimits { total, local, copy_lag: u64::try_from(lag).ok().or(local) }
        };
        let copies = !flag(layers, "remote.log.copy.disable");
        Some(TieredTopic { bytes: limits("bytes"), ms: limits("ms"), copies })
    }

    /// Rejects a change from the overrides `before` that would leave remote segments behind.
    pub fn check_change(before: &Overrides, after: &Layers<'_>) -> Result<(), ConfigError> {
        let was_enabled = flag(&Layers { own: before, ..*after }, TieredTopic::ENABLE);
        if was_enabled && !flag(after, TieredTopic::ENABLE) && !flag(after, "remote.log.delete.on.disable") {
            return conflict(
                "Disabling tiered storage deletes the remote segments, so it needs \
                 remote.log.delete.on.disable=true. To keep them and copy no more, set \
                 remote.log.copy.disable=true instead.",
            );
        }
        Ok(())
    }
}

/// Applies Kafka's rules to the configs of a tiered topic.
pub(super) fn check(layers: &Layers<'_>) -> Result<(), ConfigError> {
    let Some(topic) = TieredTopic::resolve(layers) else { return Ok(()) };
    if store_url(layers.fixed).is_none() {
        return conflict(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote \
             log storage.",
        );
    }
    if cleanup(layers).compact {
        return conflict(
            "A compacted topic cannot use tiered storage: cleanup.policy must be delete or empty.",
        );
    }
    for (unit, limits) in [("bytes", topic.bytes), ("ms", topic.ms)] {
        let [total, local, lag] = numbers(layers, unit);
        let name = format!("local.retention.{unit}");
        if total >= 0 && limits.local.is_none_or(|local| local > total.unsigned_abs()) {
            let reason = format!("Value must be a limit of at most retention.{unit}, which is {total}");
            return Err(ConfigError::invalid(&name, local, reason));
        }
        if let Some(limit) = limits.local.filter(|limit| limits.copy_lag > Some(*limit)) {
            let reason = format!("Value must be at most {name}, which is {limit}");
            return Err(ConfigError::invalid(&format!("remote.copy.lag.{unit}"), lag, reason));
        }
        if !topic.copies && ![AS_TOTAL, total].contains(&local) {
            return conflict(&format!(
                "With remote.log.copy.disable=true, {name} must equal retention.{unit}."
            ));
        }
    }
    Ok(())
}

fn conflict(message: &str) -> Result<(), ConfigError> {
    Err(ConfigError::Conflict(message.to_owned()))
}

fn flag(layers: &Layers<'_>, name: &str) -> bool {
    layers.valid(name).is_some_and(Value::bool)
}

fn cleanup(layers: &Layers<'_>) -> Cleanup {
    Cleanup::from_value(layers.valid("cleanup.policy").expect("a topic config with a default"))
}

/// The total retention, the local retention and the copy lag.
fn numbers(layers: &Layers<'_>, unit: &str) -> [i64; 3] {
    ["retention", "local.retention", "remote.copy.lag"]
        .map(|name| layers.valid(&format!("{name}.{unit}")).expect("a topic config with a default").number())
}

#[cfg(test)]
#[path = "tiering_test.rs"]
mod tests;
