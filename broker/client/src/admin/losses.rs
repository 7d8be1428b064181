//! Previews of the changes that delete a topic's records: a deletion by offset or time, and a lower limit in
//! its configs or in the brokers' defaults.

use super::configs::in_ms;
use super::{
    Admin, AdminError, ConfigChange, ConfigResource, OffsetChange, ResetTarget, TIERED_CONFIG, TopicSelection,
};
use futures_util::future::BoxFuture;
use std::collections::BTreeMap;

/// The planned deletion of records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordDeletion {
    /// Each partition with its new log start offset. That is never beyond the end in `range`, so that
    /// records which arrive later stay.
    pub partitions: Vec<OffsetChange>,
    /// False if the principal may not read `cleanup.policy`, which may forbid the deletion.
    pub is_policy_known: bool,
}

/// The configs that decide which records a topic keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Keeping {
    compacts: bool,
    is_tiered: bool,
    /// `retention.ms` and `retention.bytes`, or `u64::MAX` where they do not apply.
    limits: [u64; 2],
}

/// The topic configs of [`Keeping`], each with the broker config that supplies its default.
const KEEPING_CONFIGS: [(&str, Option<&str>); 4] = [
    ("cleanup.policy", Some("log.cleanup.policy")),
    ("retention.ms", Some("log.retention.ms")),
    ("retention.bytes", Some("log.retention.bytes")),
    (TIERED_CONFIG, None),
];
/// Kafka's default for `retention.ms`, which is seven days.
const RETENTION_MS_DEFAULT: &str = "604800000";
/// The topics whose losses are counted after a change of the brokers' configs.
const TOPICS_COUNTED_MAX: usize = 10;

type Values = BTreeMap<String, String>;

impl Keeping {
    fn of(values: &Values, changes: &[ConfigChange]) -> Keeping {
        let value = |name: &str| {
            let now = values.get(name).cloned().unwrap_or_default();
            changes.iter().filter(|change| change.name() == name).fold(now, |now, change| match change {
                ConfigChange::Set(_, value) => value.clone(),
                ConfigChange::Delete(_) => now,
                ConfigChange::Append(_, items) => format!("{now},{items}"),
                ConfigChange::Subtract(_, items) => {
                    items.split(',').fold(now, |now, it| now.replace(it.trim(), ""))
                }
            })
        };
        let policy = value("cleanup.policy");
        let limit =
            |name| value(name).trim().parse().ok().filter(|_| policy.contains("delete")).unwrap_or(u64::MAX);
        Keeping {
            compacts: policy.contains("compact"),
            is_tiered: value(TIERED_CONFIG).trim().eq_ignore_ascii_case("true"),
            limits: ["retention.ms", "retention.bytes"].map(limit),
        }
    }

    fn keeps_less_than(&self, before: &Keeping) -> bool {
        self.compacts && !before.compacts
            || before.is_tiered && !self.is_tiered
            || self.limits.iter().zip(before.limits).any(|(new, old)| *new < old)
    }
}

impl Admin {
    /// Plans the deletion of the records before an offset, a time or the end.
    pub fn plan_record_deletion<'a>(
        &'a mut self,
        selection: &'a TopicSelection,
        before: ResetTarget,
    ) -> BoxFuture<'a, Result<RecordDeletion, AdminError>> {
        Box::pin(async move {
            let partitions =
                self.plan_reset_from(BTreeMap::new(), std::slice::from_ref(selection), before).await?;
            let is_policy_known = self.check_cleanup_policy(&selection.topic).await?;
            if let Some(OffsetChange { partition, wanted, range, .. }) =
                partitions.iter().find(|it| it.wanted > it.range.end)
            {
                let end = range.end;
                return Err(AdminError::invalid(format!(
                    "{partition} ends at offset {end}, before {wanted}; no records were deleted"
                )));
            }
            Ok(RecordDeletion { partitions, is_policy_known })
        })
    }

    /// Fails if the topic is only compacted, because the broker then rejects DeleteRecords. Returns false if
    /// the policy is unknown: a user may have the ACL to delete records, and not the one to describe configs.
    async fn check_cleanup_policy(&mut self, topic: &str) -> Result<bool, AdminError> {
        let policy = match self.topic_config(topic, "cleanup.policy").await {
            Err(error) if error.is_denied() => None,
            policy => policy?,
        };
        if policy.as_ref().is_none_or(|policy| policy.contains("delete") || !policy.contains("compact")) {
            return Ok(policy.is_some());
        }
        // The controller rejects another policy for such a topic.
        let is_own = [model::SCHEMAS_TOPIC, model::REMOTE_LOG_METADATA_TOPIC].contains(&topic);
        Err(AdminError::invalid(match is_own || self.topic(topic).await?.internal {
            true => format!(
                "topic {topic} holds the cluster's own state, so its records cannot be deleted by offset; to \
                 remove an entry, use a command such as `tidemark groups delete` or `tidemark schemas delete`"
            ),
            false => format!(
                "topic {topic} has cleanup.policy=compact, which forbids deleting records by offset; to allow it, \
                 run `tidemark configs append --topic {topic} cleanup.policy=delete`, after which retention.ms and \
                 retention.bytes also delete records"
            ),
        }))
    }

    /// What the brokers would delete because of `changes`, such as `up to 90 of the topic's 100 records`.
    /// They delete whole segments, so the numbers are upper bounds. `size` formats bytes.
    ///
    /// If the current configs cannot be read, the change may delete records, and the result says so.
    pub fn config_losses<'a>(
        &'a mut self,
        resource: &'a ConfigResource,
        changes: &'a [ConfigChange],
        size: fn(u64) -> String,
    ) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            self.counted_losses(resource, changes, size).await.unwrap_or_else(|error| {
                let error = error.needs("DescribeConfigs");
                vec![format!("possibly records, which could not be counted: {error}")]
            })
        })
    }

    async fn counted_losses(
        &mut self,
        resource: &ConfigResource,
        changes: &[ConfigChange],
        size: fn(u64) -> String,
    ) -> Result<Vec<String>, AdminError> {
        let changes = self.keeping_changes(resource, changes).await?;
        let (topics, overrides) = match resource {
            _ if changes.is_empty() => return Ok(Vec::new()),
            ConfigResource::Topic(topic) => (vec![topic.clone()], BTreeMap::new()),
            _ => {
                let topics = Vec::from_iter(self.topics().await?.into_iter().map(|topic| topic.name));
                let overrides = self.topic_overrides(&topics).await?;
                (topics, overrides)
            }
        };
        let mut described = self.topic_config_values(&topics, &KEEPING_CONFIGS.map(|it| it.0)).await?;
        let (mut affected, mut unknown) = (Vec::new(), 0);
        for topic in topics {
            let Some(values) = described.remove(&topic) else {
                if let ConfigResource::Topic(_) = resource {
                    // This request returns the cause.
                    self.describe_configs(resource).await?;
                }
                unknown += 1;
                continue;
            };
            let applies =
                |it: &&ConfigChange| overrides.get(&topic).is_none_or(|own| !own.contains_key(it.name()));
            let changes = Vec::from_iter(changes.iter().filter(applies).cloned());
            let (before, after) = (Keeping::of(&values, &[]), Keeping::of(&values, &changes));
            affected.extend(after.keeps_less_than(&before).then_some((topic, before, after)));
        }
        let mut losses = Vec::new();
        for (topic, before, after) in affected.iter().take(TOPICS_COUNTED_MAX) {
            let own = self.topic_losses(topic, before, after, size).await.into_iter();
            losses.extend(own.map(|loss| match resource {
                ConfigResource::Topic(_) => loss,
                _ => format!("from {topic} {loss}"),
            }));
        }
        let rest = affected.len().saturating_sub(TOPICS_COUNTED_MAX);
        losses.extend((rest > 0).then(|| format!("possibly records of {rest} more topics")));
        losses.extend(
            (unknown > 0)
                .then(|| format!("possibly records of {unknown} topics whose configs could not be read")),
        );
        Ok(losses)
    }

    /// The changes that decide which records stay, under the names of topic configs. A deletion becomes the
    /// value that applies afterwards.
    async fn keeping_changes(
        &mut self,
        resource: &ConfigResource,
        changes: &[ConfigChange],
    ) -> Result<Vec<ConfigChange>, AdminError> {
        let mut keeping = Vec::new();
        for change in changes {
            let is_changed = |(topic, broker): &(&str, Option<&str>)| match resource {
                ConfigResource::Topic(_) => *topic == change.name(),
                ConfigResource::Broker(_) | ConfigResource::BrokerDefaults => *broker == Some(change.name()),
                _ => false,
            };
            let Some(name) = KEEPING_CONFIGS.into_iter().find(is_changed).map(|it| it.0.to_owned()) else {
                continue;
            };
            keeping.extend(match change {
                ConfigChange::Set(_, value) => Some(ConfigChange::Set(name, value.clone())),
                ConfigChange::Append(_, items) => Some(ConfigChange::Append(name, items.clone())),
                ConfigChange::Subtract(_, items) => Some(ConfigChange::Subtract(name, items.clone())),
                ConfigChange::Delete(deleted) => {
                    self.value_without(resource, deleted).await?.map(|value| ConfigChange::Set(name, value))
                }
            });
        }
        Ok(keeping)
    }

    /// The value of a config after its deletion, or `None` if that changes nothing.
    async fn value_without(
        &mut self,
        resource: &ConfigResource,
        name: &str,
    ) -> Result<Option<String>, AdminError> {
        let broker =
            ConfigResource::Broker(*self.live_brokers().await?.first().ok_or_else(AdminError::omitted)?);
        let described = if *resource == ConfigResource::BrokerDefaults { &broker } else { resource };
        let entries = self.describe_configs(described).await?;
        let Some(entry) = entries.into_iter().find(|it| it.name == name && it.is_set_on(resource)) else {
            return Ok(None);
        };
        if entry.inherited.is_some() || name != "retention.ms" {
            return Ok(entry.inherited.or_else(|| (name == TIERED_CONFIG).then(|| "false".to_owned())));
        }
        // Kafka lists no synonym if the brokers have their retention only in minutes or hours.
        let entries = self.describe_configs(&broker).await.unwrap_or_default();
        let in_ms = |name: &str| in_ms(name, entries.iter().find(|it| it.name == name)?.value.as_deref()?);
        let inherited = ["log.retention.minutes", "log.retention.hours"].into_iter().find_map(in_ms);
        Ok(Some(inherited.unwrap_or_else(|| RETENTION_MS_DEFAULT.to_owned())))
    }

    async fn topic_losses(
        &mut self,
        topic: &str,
        before: &Keeping,
        after: &Keeping,
        size: fn(u64) -> String,
    ) -> Vec<String> {
        let [ms, bytes] = [0, 1].map(|at| Some(after.limits[at]).filter(|new| *new < before.limits[at]));
        let mut losses = Vec::new();
        if before.is_tiered && !after.is_tiered {
            losses.push("the topic's segments in the object store".to_owned());
        }
        if after.compacts && !before.compacts {
            losses.push("every record that a later one with the same key follows".to_owned());
        }
        if let Some(ms) = ms {
            losses.extend(self.loss_by_age(topic, ms).await);
        }
        if let Some(bytes) = bytes {
            losses.extend(self.loss_by_size(topic, bytes, before.is_tiered, size).await);
        }
        losses
    }

    /// A loss that cannot be counted is still reported.
    async fn loss_by_age(&mut self, topic: &str, ms: u64) -> Option<String> {
        let since = ResetTarget::Timestamp(self.runtime.wall_ms().saturating_sub_unsigned(ms).max(0));
        let all = [TopicSelection { topic: topic.to_owned(), partitions: None }];
        let Ok(partitions) = self.plan_reset_from(BTreeMap::new(), &all, since).await else {
            return Some(
                "the records that are older than the new limit, which could not be counted".to_owned(),
            );
        };
        let older: i64 = partitions.iter().map(|it| it.new - it.range.start).sum();
        let all: i64 = partitions.iter().map(|it| it.range.end - it.range.start).sum();
        (older > 0).then(|| {
            format!("up to {older} of the topic's {all} records, which are older than the new limit")
        })
    }

    async fn loss_by_size(
        &mut self,
        topic: &str,
        limit: u64,
        is_tiered: bool,
        size: fn(u64) -> String,
    ) -> Option<String> {
        let mut sizes = BTreeMap::new();
        let directories =
            self.describe_log_dirs(None).await.unwrap_or_default().into_values().flatten().flatten();
        for log in directories.flat_map(|it| it.replicas).filter(|log| log.partition.topic == topic) {
            let largest = sizes.entry(log.partition.partition).or_insert(0);
            *largest = log.bytes.max(*largest);
        }
        if is_tiered || !self.topic(topic).await.is_ok_and(|it| it.partitions.len() == sizes.len()) {
            return Some(format!("the oldest records of each partition that is larger than {}", size(limit)));
        }
        let (over, all) = (sizes.values().map(|it| it.saturating_sub(limit)).sum(), sizes.values().sum());
        (over > 0).then(|| format!("the oldest records, up to {} of the topic's {}", size(over), size(all)))
    }
}
