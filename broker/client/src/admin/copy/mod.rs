//! Copies a range of a topic's records to another topic, which may be in another cluster.
//!
//! A copy writes in rounds, and stores each round's source offsets before it writes them. After an
//! interruption it reads that round again, and writes only the records that the target lacks. It uses no
//! transaction, because an aborted one would leave duplicates for `read_uncommitted` consumers.

mod checkpoint;
mod plan;
mod reader;
mod run;
mod schemas;

pub use checkpoint::CopyPosition;
pub use schemas::{CopySide, SchemaSource};

use super::{Admin, NewTopic, TopicSelection};
use std::collections::BTreeMap;

/// What a user asks to copy. The same request continues an earlier copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyRequest {
    /// The source topic and its partitions.
    pub from: TopicSelection,
    /// The target topic.
    pub to: String,
    /// The first record.
    pub start: CopyBound,
    /// The first record that is not copied.
    pub end: CopyBound,
    /// Whether the target may already have other records.
    pub appends: bool,
}

/// One end of the range in each partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyBound {
    /// That end of the partition.
    Open,
    /// An offset.
    Offset(i64),
    /// The first record at or after a time. It stays as the user has typed it, so that `-2h` names the same
    /// copy a minute later.
    Time(String),
}

/// A planned copy. It has changed nothing yet.
pub struct TopicCopy {
    source: Admin,
    target: Admin,
    request: CopyRequest,
    /// The group in the target cluster whose offsets store the progress.
    pub group: String,
    /// The range of each partition.
    pub partitions: BTreeMap<i32, CopyPosition>,
    /// The target topic, if it does not exist.
    pub new_topic: Option<NewTopic>,
    /// Whether an earlier run has copied a part.
    pub continues: bool,
    /// What the user should know.
    pub notices: Vec<String>,
    /// The checkpoint that the plan has seen.
    stored: checkpoint::Stored,
}

/// How far a run is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyStatus {
    /// The records that this run has written.
    pub records: u64,
    /// The bytes of their keys and values.
    pub bytes: u64,
    /// The source offsets that this run had to copy, and those that remain.
    pub offsets: u64,
    /// See `offsets`.
    pub remaining: u64,
}

impl TopicCopy {
    /// The source offsets that remain. Transaction markers and compaction make the records fewer.
    pub fn remaining(&self) -> u64 {
        self.partitions.values().map(|at| (at.end - at.next).max(0).unsigned_abs()).sum()
    }
}
