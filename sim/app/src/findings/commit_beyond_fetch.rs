//! `commit_beyond_fetch`: a group committed an offset above everything that the application received.
//!
//! A Fetch request names no group, so all consumers of the application share one position for a partition.

use super::finding::Origin;
use super::log::LogIndex;
use super::partition::Partition;
use super::{Finding, Sent};
use std::collections::BTreeMap;
use std::ops::Range;

const REMEDY: &str = "Commit the offset of the last processed record plus one, for the partition of that \
                      record. Do not add one to the consumer's position. With enable.auto.commit=false, a \
                      commit without arguments after processing does this.";

/// How far the application has read a partition.
#[derive(Default)]
pub(super) struct Position {
    /// The highest offset that it fetched from, or got from Fetch or OffsetFetch.
    highest: i64,
    /// The highest offset that it got from ListOffsets.
    listed: i64,
    /// The client ID of the last Fetch request.
    consumer: Option<String>,
}

impl Position {
    pub fn learned(&mut self, offset: i64) {
        self.highest = self.highest.max(offset);
    }

    pub fn listed(&mut self, offset: i64) {
        self.listed = self.listed.max(offset);
    }

    pub fn fetches_from(&mut self, offset: i64, client_id: &str) {
        client_id.clone_into(self.consumer.get_or_insert_default());
        self.learned(offset);
    }

    /// The position, if `committed` is above it. A commit before the first fetch only chooses where to start.
    /// So does a commit that may be a reset, or has a listed offset, unless its client is the consumer.
    pub fn exceeded_by(&self, committed: i64, client_id: &str, may_be_reset: bool) -> Option<i64> {
        let is_listed = committed <= self.listed;
        // Clients of one library share their default ID, so an admin client can look like the consumer.
        let chooses_start = match self.consumer.as_ref()? == client_id {
            true => may_be_reset && is_listed,
            false => may_be_reset || is_listed,
        };
        (committed > self.highest && !chooses_start).then_some(self.highest)
    }
}

/// For each group, the offsets that its commits skipped. Only the log shows whether they hold records.
#[derive(Default)]
pub(super) struct SuspectCommits(BTreeMap<String, Vec<(Range<i64>, Origin)>>);

impl SuspectCommits {
    pub fn entries(&self) -> usize {
        self.0.values().map(Vec::len).sum()
    }

    pub fn accepted(&mut self, group: &str, skipped: Range<i64>, sent: &Sent) {
        let commits = self.0.entry(group.to_string()).or_default();
        if commits.last().is_none_or(|(last, _)| *last != skipped) {
            commits.push((skipped, Origin::of(sent)));
        }
    }

    pub fn findings(&self, partition: &Partition, log: &LogIndex) -> impl Iterator<Item = Finding> {
        self.0.iter().filter_map(move |(group, commits)| {
            let (skipped, origin) = commits.iter().find(|(skipped, _)| skips_records(skipped, log))?;
            let what = format!(
                "committed offset {} of {partition} for group {group:?}, but the application had received \
                 only records below offset {}. A consumer that resumes from this commit skips records.",
                skipped.end, skipped.start
            );
            Some(origin.finding("commit_beyond_fetch", &what, REMEDY))
        })
    }
}

fn skips_records(skipped: &Range<i64>, log: &LogIndex) -> bool {
    skipped.end > log.end || log.records(skipped.clone()).next().is_some()
}

#[cfg(test)]
#[path = "commit_beyond_fetch_test.rs"]
mod tests;
