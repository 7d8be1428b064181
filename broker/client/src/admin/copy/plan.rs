//! Finds the offsets of a copy, and rejects a target that would not keep the records as they are.

use super::{CopyBound, CopyPosition, CopyRequest, TopicCopy, checkpoint};
use crate::admin::{
    Admin, AdminError, ConfigEntry, ConfigResource, ConfigSource, NewTopic, OffsetSpec, ResetTarget,
    TopicPartition,
};
use crate::input::times;
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

/// The configs that a new target gets from the source, so that it accepts and keeps the same records.
const INHERITED: [&str; 7] = [
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "max.message.bytes",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
];

type Offsets = BTreeMap<i32, i64>;

fn value<'a>(configs: &'a [ConfigEntry], name: &str) -> &'a str {
    configs.iter().find(|it| it.name == name).and_then(|it| it.value.as_deref()).unwrap_or_default()
}

/// The age at which a topic deletes records.
fn retention_ms(configs: &[ConfigEntry]) -> i64 {
    let deletes = value(configs, "cleanup.policy").contains("delete");
    value(configs, "retention.ms").parse().ok().filter(|ms| deletes && *ms >= 0).unwrap_or(i64::MAX)
}

/// The configs of a topic, or none if the principal may not read them.
async fn configs(admin: &mut Admin, topic: &str) -> Result<Vec<ConfigEntry>, String> {
    match admin.describe_configs(&ConfigResource::Topic(topic.to_owned())).await {
        Err(error) if error.is_denied() => Ok(Vec::new()),
        result => result.map_err(|error| format!("topic {topic}: {error}")),
    }
}

/// The offsets of `spec` in some partitions.
pub(super) async fn offsets(
    admin: &mut Admin,
    topic: &str,
    indexes: &[i32],
    spec: OffsetSpec,
) -> Result<Offsets, String> {
    let partitions = Vec::from_iter(indexes.iter().map(|index| TopicPartition::new(topic, *index)));
    let mut offsets = Offsets::new();
    for (at, listed) in admin.list_offsets(&partitions, spec).await.map_err(|error| error.to_string())? {
        let listed = listed.and_then(|listed| listed.ok_or_else(AdminError::omitted));
        offsets.insert(at.partition, listed.map_err(|error| format!("{at}: {error}"))?.offset);
    }
    Ok(offsets)
}

impl TopicCopy {
    /// Plans the copy, or the rest of it. The error is a message for the user.
    pub fn plan(
        mut source: Admin,
        mut target: Admin,
        request: CopyRequest,
    ) -> BoxFuture<'static, Result<TopicCopy, String>> {
        Box::pin(async move {
            let CopyRequest { from, to, start, end, .. } = &request;
            let topic = source.topic(&from.topic).await;
            let topic =
                topic.map_err(|error| format!("topic {}: {}", from.topic, error.needs("Read on it")))?;
            let existing = match target.topic(to).await {
                Err(error) if error.is_unknown_topic() => None,
                found => Some(
                    found.map_err(|error| format!("topic {to}: {}", error.needs("Write and Read on it")))?,
                ),
            };
            if existing.as_ref().is_some_and(|it| it.id == topic.id && it.name == topic.name)
                && *end == CopyBound::Open
            {
                return Err("a copy of a topic into itself needs an end of its range".to_owned());
            }
            let bound = |bound: &CopyBound| match bound {
                CopyBound::Open => String::new(),
                CopyBound::Offset(offset) => format!("@{offset}"),
                CopyBound::Time(text) => text.trim().to_owned(),
            };
            let indexes: BTreeSet<&i32> = from.partitions.iter().flatten().collect_by_insert();
            let indexes = Vec::from_iter(indexes.into_iter().map(i32::to_string)).join(",");
            let identity = format!("{} {} {indexes} {} {}", topic.id.0, topic.name, bound(start), bound(end));
            let group = format!("tidemark-copy-{to}-{:08x}", crc32c::crc32c(identity.as_bytes()));
            let stored = checkpoint::load(&mut target, &group, to).await?;
            let (partitions, notices, continues) = (BTreeMap::new(), Vec::new(), !stored.is_empty());
            let mut copy = TopicCopy {
                source,
                target,
                request,
                group,
                partitions,
                new_topic: None,
                continues,
                notices,
                stored,
            };
            copy.find_range().await?;
            let own = configs(&mut copy.source, &topic.name).await?;
            match existing {
                Some(existing) => copy.check_target(existing.partitions.len(), &own).await?,
                None => copy.plan_target(topic.partitions.len(), own),
            }
            Ok(copy)
        })
    }

    /// The source offsets at a bound, within each partition's offsets.
    async fn source_offsets(&mut self, bound: &CopyBound, open: ResetTarget) -> Result<Offsets, String> {
        let target = match bound {
            CopyBound::Open => open,
            CopyBound::Offset(offset) => ResetTarget::Offset(*offset),
            CopyBound::Time(text) => {
                ResetTarget::Timestamp(times::parse_at(text, self.source.runtime.wall_ms())?)
            }
        };
        let selection = std::slice::from_ref(&self.request.from);
        let changes = self.source.plan_reset_from(BTreeMap::new(), selection, target).await;
        Ok(changes
            .map_err(|error| error.to_string())?
            .into_iter()
            .map(|it| (it.partition.partition, it.new))
            .collect_by_insert())
    }

    /// An unfinished copy keeps its range. A finished one continues with the records that the bounds select
    /// now and that it has not copied.
    async fn find_range(&mut self) -> Result<(), String> {
        let CopyRequest { from, start, end, .. } = self.request.clone();
        let starts = self.source_offsets(&start, ResetTarget::Earliest).await?;
        let ends = self.source_offsets(&end, ResetTarget::Latest).await?;
        let indexes = Vec::from_iter(starts.keys().copied().filter(|index| ends.contains_key(index)));
        let oldest = offsets(&mut self.source, &from.topic, &indexes, OffsetSpec::Earliest).await?;
        let stable = offsets(&mut self.source, &from.topic, &indexes, OffsetSpec::LastStable).await?;
        let is_unfinished = self.stored.values().any(|(at, ..)| at.next < at.end);
        let (mut deleted, mut unstable) = (0, 0);
        for index in indexes {
            if starts[&index] > ends[&index] {
                return Err(format!("the range ends before it starts in partition {index}"));
            }
            let stored = self.stored.get(&index).map(|stored| stored.0);
            let at = stored.filter(|_| is_unfinished).unwrap_or_else(|| {
                // A start at the oldest record may only mean that the source has deleted the ones before it.
                let start = Some(starts[&index]).filter(|start| *start > oldest[&index]);
                let next = stored.map_or(starts[&index], |at| at.next.max(start.unwrap_or(0)));
                unstable += (ends[&index] - stable[&index]).max(0);
                CopyPosition { next, sent: next, end: ends[&index].min(stable[&index]).max(next), target: 0 }
            });
            let next = at.next.max(oldest[&index]).min(at.end);
            deleted += next - at.next;
            self.partitions.insert(index, CopyPosition { next, sent: at.sent.max(next), ..at });
        }
        if !self.continues && self.remaining() == 0 && unstable == 0 {
            self.notices.push(format!("topic {} has no records in this range", from.topic));
        }
        let notices = [
            (deleted, "were deleted from the source before they were copied"),
            (unstable, "are behind an open transaction: repeat the copy when it has ended"),
        ];
        let notices = notices.into_iter().filter(|(count, _)| *count > 0);
        self.notices.extend(notices.map(|(count, text)| format!("the records at {count} offsets {text}")));
        Ok(())
    }

    fn plan_target(&mut self, partitions: usize, own: Vec<ConfigEntry>) {
        if own.is_empty() {
            self.notices
                .push("the new topic gets default configs, because you may not read the source's".to_owned());
        }
        let inherited =
            own.into_iter().filter(|it| INHERITED.contains(&&*it.name) && it.source != ConfigSource::Default);
        let mut configs = Vec::from_iter(inherited.filter_map(|it| Some((it.name, it.value?))));
        configs.push(("message.timestamp.type".to_owned(), "CreateTime".to_owned()));
        let (name, partitions) = (self.request.to.clone(), i32::try_from(partitions).ok());
        self.new_topic = Some(NewTopic { name, partitions, replication_factor: None, configs });
    }

    async fn check_target(&mut self, partitions: usize, own: &[ConfigEntry]) -> Result<(), String> {
        let to = self.request.to.clone();
        let needed = self.partitions.keys().last().map_or(0, |last| last + 1);
        if needed as usize > partitions {
            return Err(format!(
                "topic {to} has {partitions} partitions, and each record keeps its partition: run `tidemark topics \
                 add-partitions {to} --total {needed}`"
            ));
        }
        let indexes = Vec::from_iter(0..partitions as i32);
        let starts = offsets(&mut self.target, &to, &indexes, OffsetSpec::Earliest).await?;
        if !self.continues
            && !self.request.appends
            && starts != offsets(&mut self.target, &to, &indexes, OffsetSpec::Latest).await?
        {
            return Err(format!(
                "topic {to} already has records: allow the copy to append to them, or name another topic"
            ));
        }
        let theirs = configs(&mut self.target, &to).await?;
        if value(&theirs, "message.timestamp.type") == "LogAppendTime" {
            return Err(format!(
                "topic {to} would replace the timestamps: set its message.timestamp.type to CreateTime"
            ));
        }
        if retention_ms(&theirs) < retention_ms(own) {
            let since = CopyBound::Time(format!("-{}ms", retention_ms(&theirs)));
            let kept = self.source_offsets(&since, ResetTarget::Earliest).await?;
            if self.partitions.iter().any(|(index, at)| at.next < at.end && kept.get(index) > Some(&at.next))
            {
                return Err(format!(
                    "topic {to} would delete records of the copy at once, because they keep their timestamps: raise \
                     its retention.ms, or start the range later"
                ));
            }
        }
        Ok(())
    }
}
