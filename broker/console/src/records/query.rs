//! The form above the records, and the offsets that it selects.

use super::cursor::Cursor;
use super::decode::Schemas;
use super::search::{Direction, Matcher, Search, Span};
use crate::prelude::*;
use http::Millis;
use model::CollectByInsert;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Maximum number of partitions in one search. It keeps a cursor below the size limit of a URL.
pub(super) const PARTITIONS_MAX: usize = 512;
const LIMIT_DEFAULT: usize = 50;
const LIMIT_MAX: usize = 500;

/// The parameters as the user typed them. An empty one has its default.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Parameters {
    pub text: String,
    pub key: String,
    pub partitions: String,
    /// `newest`, `oldest`, `offset` or `time`.
    pub from: String,
    /// The offset or the time.
    pub at: String,
    pub isolation: String,
    pub limit: String,
    /// If it is set, `text` is case-sensitive.
    pub case: String,
    /// If it is set, records are compared without decoding them.
    pub stored: String,
    /// Where the previous step stopped.
    pub cursor: String,
    /// The end offsets that a page has seen, when it follows the topic.
    pub after: String,
    /// The format of an export.
    pub format: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Newest,
    Oldest,
    Offset(i64),
    Time(i64),
}

/// Valid parameters.
#[derive(Debug)]
pub(super) struct Selection {
    /// No range means all partitions.
    partitions: Vec<RangeInclusive<i32>>,
    pub start: Start,
    pub is_read_committed: bool,
    pub limit: usize,
    pub cursor: Option<Cursor>,
    pub after: Option<Cursor>,
}

/// What a partition's leader has reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Offsets {
    pub log_start: i64,
    pub last_stable: i64,
    pub high_watermark: i64,
    /// The first offset at or after the time of [`Start::Time`], if there is one.
    pub at_time: Option<i64>,
}

impl Parameters {
    pub fn has_filter(&self) -> bool {
        !self.text.is_empty() || !self.key.is_empty()
    }

    pub fn has_options(&self) -> bool {
        let is_uncommitted = self.isolation == "read_uncommitted";
        is_uncommitted || [&self.key, &self.case, &self.stored, &self.limit].iter().any(|it| !it.is_empty())
    }

    /// The URL of `path` with the form's fields, and one more parameter.
    pub fn url(&self, path: &str, (name, value): (&str, &str)) -> String {
        let Parameters { text, key, partitions, from, at, isolation, limit, case, stored, .. } = self;
        let mut pairs =
            vec![("text", text.as_str()), ("key", key), ("partitions", partitions), ("from", from)];
        pairs.extend([("at", at.as_str()), ("isolation", isolation), ("limit", limit), ("case", case)]);
        pairs.extend([("stored", stored.as_str()), (name, value)]);
        pairs.retain(|(_, value)| !value.is_empty());
        url::with_query(path, &pairs)
    }

    pub fn selection(&self) -> Result<Selection, String> {
        let at = self.at.trim();
        let start = match self.from.as_str() {
            "" | "newest" => Start::Newest,
            "oldest" => Start::Oldest,
            "offset" => Start::Offset(
                at.parse().ok().filter(|it| *it >= 0).ok_or("Enter an offset: a number from 0.")?,
            ),
            "time" => Start::Time(
                parse_time(at)
                    .ok_or("Enter a time such as 2025-01-31 12:00 (UTC), or milliseconds since 1970.")?,
            ),
            _ => return Err("The start must be newest, oldest, offset or time.".into()),
        };
        let is_read_committed = match self.isolation.as_str() {
            "" | "read_committed" => true,
            "read_uncommitted" => false,
            _ => return Err("The isolation level must be read_committed or read_uncommitted.".into()),
        };
        let limit = if self.limit.is_empty() { Some(LIMIT_DEFAULT) } else { self.limit.parse().ok() };
        let cursor = |text: &str| {
            let cursor = (!text.is_empty()).then(|| text.parse()).transpose();
            cursor.map_err(|_| "The link has an invalid position. Start the search again.")
        };
        Ok(Selection {
            partitions: parse_ranges(&self.partitions).ok_or("Enter partitions such as 0, 3, 10-19.")?,
            start,
            is_read_committed,
            limit: limit
                .filter(|limit| (1..=LIMIT_MAX).contains(limit))
                .ok_or_else(|| format!("A page has 1 to {LIMIT_MAX} records."))?,
            cursor: cursor(&self.cursor)?,
            after: cursor(&self.after)?,
        })
    }

    pub fn search(&self, selection: &Selection, direction: Direction) -> Search {
        Search {
            direction,
            matcher: Matcher::new(&self.key, &self.text, self.case.is_empty(), self.stored.is_empty()),
            includes_aborted: !selection.is_read_committed,
            schemas: Schemas::default(),
        }
    }
}

impl Selection {
    pub fn direction(&self) -> Direction {
        if self.start == Start::Newest { Direction::Backward } else { Direction::Forward }
    }

    /// The selected partitions of a topic that has `count`, without those that the cursor has finished.
    pub fn partitions(&self, count: i32) -> Result<Vec<i32>, String> {
        if let Some(range) = self.partitions.iter().find(|range| *range.end() >= count) {
            return Err(format!("Partition {} does not exist. The last one is {}.", range.end(), count - 1));
        }
        let is_selected = |index: &i32| {
            (self.partitions.is_empty() || self.partitions.iter().any(|range| range.contains(index)))
                && self.cursor.as_ref().is_none_or(|cursor| cursor.0.contains_key(index))
        };
        Ok((0..count).filter(is_selected).collect())
    }

    /// The offset before which the isolation level lets a consumer read.
    pub fn end(&self, offsets: &Offsets) -> i64 {
        if self.is_read_committed { offsets.last_stable } else { offsets.high_watermark }
    }

    /// The offsets to search in a partition.
    pub fn span(&self, partition: i32, offsets: &Offsets) -> Span {
        let (mut start, mut end) = (offsets.log_start, self.end(offsets));
        let resumed = self.cursor.as_ref().and_then(|cursor| *cursor.0.get(&partition)?);
        match (self.start, resumed) {
            (Start::Newest, Some(offset)) => end = end.min(offset),
            (_, Some(offset)) | (Start::Offset(offset), None) => start = start.max(offset),
            (Start::Time(_), None) => start = start.max(offsets.at_time.unwrap_or(end)),
            (Start::Newest | Start::Oldest, None) => {}
        }
        // A partition that `after` lacks is new, so all its records are.
        if let Some(seen) = self.after.as_ref().and_then(|after| after.0.get(&partition)) {
            start = start.max(seen.unwrap_or(end));
        }
        Span { offsets: start..end, last_stable_offset: offsets.last_stable }
    }
}

/// Parses `0, 3, 10-19`.
fn parse_ranges(text: &str) -> Option<Vec<RangeInclusive<i32>>> {
    let range = |part: &str| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        Some(first.trim().parse().ok()?..=last.trim().parse().ok()?).filter(|range| !range.is_empty())
    };
    let parts: BTreeSet<&str> =
        text.split(',').map(str::trim).filter(|part| !part.is_empty()).collect_by_insert();
    parts.into_iter().map(range).collect()
}

/// Parses milliseconds or RFC 3339. Without a zone the time is in UTC, and it may end after the date or the
/// minute.
fn parse_time(text: &str) -> Option<i64> {
    let text = text.trim_end_matches("UTC").trim_end().replacen(' ', "T", 1);
    let completed = ["", "Z", ":00Z", "T00:00:00Z"].map(|rest| format!("{text}{rest}"));
    completed.iter().find_map(|text| text.parse().ok()).map(|Millis(ms)| ms)
}

#[cfg(test)]
#[path = "query_test.rs"]
mod tests;
