//! The records that a GET request selects: its partitions, and the offsets at which it starts and ends.

use super::query::Parameters;
use crate::error::ApiError;
use crate::rest::admin::Admin;
use crate::rest::error;
use crate::rest::reader::{self, Reader};
use crate::rest::timestamp::Millis;
use crate::session::Session;
use client::consumer::{IsolationLevel, Reset, Start};
use model::CollectByInsert;
use model::security::KafkaPrincipal;
use model::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use sync::Locked;

/// Maximum number of ranges and followed topics that one node reads at a time.
const READS_MAX: usize = 512;
const READS_PER_PRINCIPAL_MAX: usize = 256;
const TIME: &str = "a time such as 2025-01-31T12:00:00Z, or milliseconds since the epoch";

/// Where a read starts in each partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Offset(i64),
    /// This many offsets before the end.
    BeforeEnd(i64),
    Time(i64),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Selection {
    pub topic: String,
    /// `None` means all.
    pub partitions: Option<BTreeSet<i32>>,
    from: Origin,
    end_offset: Option<i64>,
    until: Option<i64>,
    /// The number of records that may still be returned.
    pub limit: usize,
    isolation: IsolationLevel,
}

/// The offsets of one partition when the read began.
pub(super) struct Located {
    pub partition: i32,
    /// The offsets that the log has, up to the last stable offset with `read_committed`.
    pub log: Range<i64>,
    pub selected: Range<i64>,
}

impl Selection {
    /// A request that follows the topic has no end, and starts at the latest offsets by default.
    pub fn new(topic: String, parameters: &mut Parameters, follows: bool) -> Result<Selection, ApiError> {
        let offset = parameters.take("offset", "earliest, latest or a number", |text| match text {
            "earliest" => Some(Origin::Offset(0)),
            "latest" => Some(Origin::BeforeEnd(0)),
            _ => text.parse().ok().map(|at: i64| {
                if at < 0 { Origin::BeforeEnd(at.saturating_neg()) } else { Origin::Offset(at) }
            }),
        })?;
        let since = parameters.parsed("since", TIME)?.map(|Millis(ms)| Origin::Time(ms));
        if offset.is_some() && since.is_some() {
            return Err(ApiError::bad_request("?offset and ?since exclude each other"));
        }
        let (end_offset, until) = match follows {
            true => (None, None),
            false => (parameters.parsed("end-offset", "a number")?, parameters.parsed("until", TIME)?),
        };
        let numbers = |text: &str| text.split(',').map(|number| number.parse().ok()).collect();
        let isolation =
            parameters.take("isolation", "read_committed or read_uncommitted", reader::isolation_level)?;
        Ok(Selection {
            topic,
            partitions: parameters.take("partition", "numbers separated by commas", numbers)?,
            from: offset.or(since).unwrap_or(if follows { Origin::BeforeEnd(0) } else { Origin::Offset(0) }),
            end_offset,
            until: until.map(|Millis(ms)| ms),
            limit: parameters.parsed("limit", "a number")?.unwrap_or(usize::MAX),
            isolation: isolation.unwrap_or(IsolationLevel::ReadCommitted),
        })
    }

    /// A reader that reports lost records as an error instead of skipping them.
    pub fn reader(&self, session: &Session, max_wait: Duration) -> Reader {
        reader::reader(session, self.isolation, Reset::Error, max_wait)
    }

    /// Looks up the offsets of the selected partitions, in the order of the partitions.
    pub async fn locate(&self, session: &Session, reader: &mut Reader) -> Result<Vec<Located>, ApiError> {
        let topic =
            Admin::open(session).await?.topic(&self.topic).await?.ok_or_else(error::topic_not_found)?;
        let all: BTreeSet<i32> =
            topic.partitions.iter().map(|partition| partition.partition_index).collect_by_insert();
        if self.partitions.as_ref().is_some_and(|selected| !selected.is_subset(&all)) {
            return Err(error::partition_not_found());
        }
        let partitions: Vec<i32> = self.partitions.as_ref().unwrap_or(&all).iter().copied().collect();
        let at = (self.topic.as_str(), partitions.as_slice());
        let earliest = reader::locate(session, reader, at, Start::Earliest).await?;
        let latest = reader::locate(session, reader, at, Start::Latest).await?;
        let starts = match self.from {
            Origin::Offset(offset) => vec![offset; latest.len()],
            Origin::BeforeEnd(count) => latest.iter().map(|end| end.saturating_sub(count)).collect(),
            Origin::Time(ms) => reader::locate(session, reader, at, Start::Time(ms)).await?,
        };
        let ends = match self.until {
            Some(ms) => reader::locate(session, reader, at, Start::Time(ms)).await?,
            None => latest.clone(),
        };
        let located = partitions.iter().enumerate().map(|(index, &partition)| {
            let end = ends[index].min(latest[index]).min(self.end_offset.unwrap_or(i64::MAX));
            Located {
                partition,
                log: earliest[index]..latest[index],
                selected: starts[index].max(earliest[index])..end,
            }
        });
        Ok(located.collect())
    }
}

/// Counts the reads in progress, by principal.
#[derive(Clone)]
pub struct ReadLimit {
    counts: Arc<Locked<BTreeMap<KafkaPrincipal, usize>>>,
    node_max: usize,
    principal_max: usize,
}

/// One read in progress.
pub struct ReadPermit(ReadLimit, KafkaPrincipal);

impl ReadLimit {
    pub(super) fn new() -> ReadLimit {
        ReadLimit::with_limits(READS_MAX, READS_PER_PRINCIPAL_MAX)
    }

    /// Allows this many reads at a time on the node, and for one principal.
    pub fn with_limits(node_max: usize, principal_max: usize) -> ReadLimit {
        ReadLimit { counts: Arc::new(Locked::new(BTreeMap::new())), node_max, principal_max }
    }

    /// Counts a read until its permit is dropped. At a limit, the error has the status 429.
    pub fn acquire(&self, principal: &KafkaPrincipal) -> Result<ReadPermit, ApiError> {
        let ReadLimit { node_max, principal_max, .. } = self;
        self.counts.with(|counts| {
            if counts.values().sum::<usize>() >= *node_max || counts.get(principal) >= Some(principal_max) {
                let limits = format!("{node_max} for a node, and {principal_max} for a principal");
                return Err(ApiError::coded(
                    42901,
                    format!("Too many reads at a time: the limit is {limits}."),
                ));
            }
            *counts.entry(principal.clone()).or_default() += 1;
            Ok(ReadPermit(self.clone(), principal.clone()))
        })
    }
}

impl Drop for ReadPermit {
    fn drop(&mut self) {
        self.0.counts.with(|counts| match counts.get_mut(&self.1) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = counts.remove(&self.1),
        });
    }
}

#[cfg(test)]
#[path = "selection_test.rs"]
mod tests;
