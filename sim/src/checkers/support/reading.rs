//! What the readers find when everything is read back (`ReadAll` ... `ReadDone`).

use crate::checkers::context::Place;
use crate::history::Value;
use std::collections::BTreeMap;

/// One round of that.
pub(crate) struct Reading {
    round: u32,
    /// So far, by offset.
    pub(crate) found: BTreeMap<Place, BTreeMap<i64, Value>>,
}

impl Reading {
    pub(crate) fn new(round: u32) -> Reading {
        Reading { round, found: BTreeMap::new() }
    }

    /// Whether a client is one of the round's readers: the first one, `reader-1`, or one of those that read along with it,
    /// `reader-1.7`.
    pub(crate) fn is_by(&self, client: &str) -> bool {
        let of = |round: &str| round.parse() == Ok(self.round);
        let number = client.strip_prefix("reader-");
        number.is_some_and(|number| of(number.split_once('.').map_or(number, |(round, _)| round)))
    }
}
