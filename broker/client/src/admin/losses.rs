//! Previews of the changes that delete a topic's records: a deletion by offset or time, and a lower limit in
//! its configs.

use super::{
    Admin, AdminError, ConfigChange, ConfigEntry, ConfigResource, OffsetChange, ResetTarget, TIERED_CONFIG,
    TopicSelection,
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

impl Keeping {
    fn of(entries: &[ConfigEntry], changes: &[ConfigChange]) -> Keeping {
        let value = |name: &str| {
            let entry = entries.iter().find(|entry| entry.name == name);
            let now = entry.and_then(|entry| entry.value.clone()).unwrap_or_default();
            changes.iter().filter(|change| change.name() == name).fold(now, |now, change| match change {
                ConfigChange::Set(_, value) => value.clone(),
                ConfigChange::Delete(_) => entry.and_then(|entry| entry.inherited.clone()).unwrap_or(now),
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
    pub fn config_losses<'a>(
        &'a mut self,
        topic: &'a str,
        changes: &'a [ConfigChange],
        size: fn(u64) -> String,
    ) -> BoxFuture<'a, Result<Vec<String>, AdminError>> {
        Box::pin(async move {
            let entries = self.describe_configs(&ConfigResource::Topic(topic.to_owned())).await?;
            let (before, after) = (Keeping::of(&entries, &[]), Keeping::of(&entries, changes));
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
            Ok(losses)
        })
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
