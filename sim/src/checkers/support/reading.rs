//! Collects the records found by a read-back (`ReadAll` ... `ReadDone`).

use crate::checkers::context::Place;
use crate::history::Value;
use std::collections::BTreeMap;

/// One read-back.
pub(crate) struct Reading {
    round: u32,
    /// The records read so far, by partition and offset.
    pub(crate) found: BTreeMap<Place, BTreeMap<i64, Value>>,
}

impl Reading {
    pub(crate) fn new(round: u32) -> Reading {
        Reading { round, found: BTreeMap::new() }
    }

    /// Whether a client belongs to this read-back: the main reader (`reader-1`) or a parallel one
    /// (`reader-1.7`).
    pub(crate) fn is_by(&self, client: &str) -> bool {
        let of = |round: &str| round.parse() == Ok(self.round);
        let number = client.strip_prefix("reader-");
        number.is_some_and(|number| of(number.split_once('.').map_or(number, |(round, _)| round)))
    }
}
