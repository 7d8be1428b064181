//! Collects the records found by a read-back (`ReadAll` ... `ReadDone`).

use crate::checkers::context::TopicPartition;
use crate::history::Value;
use std::collections::BTreeMap;

/// One read-back.
pub(crate) struct ReadBack {
    round: u32,
    /// The records read so far, by partition and offset.
    pub(crate) found: BTreeMap<TopicPartition, BTreeMap<i64, Value>>,
}

impl ReadBack {
    pub(crate) fn new(round: u32) -> ReadBack {
        ReadBack { round, found: BTreeMap::new() }
    }

    /// Whether a client belongs to this read-back: the main reader (`reader-1`) or a parallel one
    /// (`reader-1.7`).
    pub(crate) fn has_reader(&self, client: &str) -> bool {
        let is_this_round = |round: &str| round.parse() == Ok(self.round);
        let number = client.strip_prefix("reader-");
        number.is_some_and(|number| is_this_round(number.split_once('.').map_or(number, |(round, _)| round)))
    }
}
