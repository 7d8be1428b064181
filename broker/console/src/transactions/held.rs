//! Finds the records that a transaction holds back in each partition, and the groups that wait for them.
//!
//! A broker does not know a group's isolation level. A group whose committed offset is past a transaction's
//! first offset reads uncommitted records. Any other group waits there if it is `read_committed`.

use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, AdminError, OffsetSpec, TopicPartition};
use std::collections::BTreeMap;

/// The number of groups that a row names.
const GROUPS_SHOWN: usize = 10;

/// The partitions of one transaction.
#[derive(Template)]
#[template(path = "transactions/held.html")]
pub(super) struct Held {
    rows: Vec<HeldPartition>,
    /// Whether the offsets of some groups are unknown.
    lacks_groups: bool,
}

#[derive(Debug, PartialEq, Eq)]
struct HeldPartition {
    partition: TopicPartition,
    start: Start,
    high_watermark: Option<i64>,
    /// The groups that have not passed the transaction, each with the number of offsets that it has still to
    /// read before it. The closest is first.
    groups: Vec<(i64, String)>,
}

/// Where a transaction starts in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Start {
    At(i64),
    /// The partition has no record of the transaction, or already has its marker.
    NoRecords,
    /// The leader did not respond, or the principal may not read the topic.
    Unknown,
}

/// Looks up the open transaction of a producer in `partitions`.
pub(super) async fn find(
    cx: &Context,
    admin: &mut Admin,
    producer_id: i64,
    partitions: &[TopicPartition],
) -> Result<Held> {
    let producers = admin.describe_producers(partitions).await?;
    let mut ends = admin.list_offsets(partitions, OffsetSpec::Latest).await?;
    let rows = producers.into_iter().map(|(partition, producers)| {
        let start = producers.map_or(Start::Unknown, |producers| {
            let producer = producers.iter().find(|producer| producer.id == producer_id);
            producer.and_then(|producer| producer.transaction_start).map_or(Start::NoRecords, Start::At)
        });
        let high_watermark = ends.remove(&partition).and_then(|end| end.ok()?).map(|end| end.offset);
        HeldPartition { partition, start, high_watermark, groups: Vec::new() }
    });
    let mut held = Held { rows: rows.collect(), lacks_groups: false };
    if held.rows.iter().any(|row| matches!(row.start, Start::At(_))) {
        held.lacks_groups = partial::optional(cx, held.add_groups(admin)).await != Some(true);
    }
    Ok(held)
}

impl Held {
    /// Returns whether all coordinators have responded.
    async fn add_groups(&mut self, admin: &mut Admin) -> Result<bool, AdminError> {
        let list = admin.list_groups().await?;
        let ids: Vec<String> = list.groups.into_iter().map(|group| group.id).collect();
        let mut is_complete = list.failed_brokers.is_empty();
        for (group, offsets) in admin.committed_offsets(&ids).await? {
            match offsets {
                Ok(offsets) => self.rows.iter_mut().for_each(|row| row.add_group(&group, &offsets)),
                Err(error) => is_complete &= error.is_denied() || error.is_unknown_group(),
            }
        }
        self.rows.iter_mut().for_each(|row| row.groups.sort());
        Ok(is_complete)
    }
}

impl HeldPartition {
    fn add_group(&mut self, group: &str, offsets: &BTreeMap<TopicPartition, i64>) {
        if let (Start::At(start), Some(committed)) = (self.start, offsets.get(&self.partition))
            && *committed <= start
        {
            self.groups.push((start - committed, group.to_owned()));
        }
    }

    /// The number of offsets that a `read_committed` consumer cannot read until the transaction ends.
    fn held_back(&self) -> Option<i64> {
        match self.start {
            Start::At(start) => Some((self.high_watermark? - start).max(0)),
            Start::NoRecords => Some(0),
            Start::Unknown => None,
        }
    }
}

#[cfg(test)]
#[path = "held_test.rs"]
mod tests;
