//! Tracks the ids, epochs and sequences of transactional producers, as their clients would.
//!
//! | placeholder | value |
//! |---|---|
//! | `$producer0` | the producer id of the transactional id `~txn0` |
//! | `$epoch0`, `$epoch0-1`, `$epoch0+1` | its last epoch in a response, the one before, the one after |
//! | `$sequence0` in a batch of one record | the next sequence of the batch's producer and epoch in partition 0 |

use crate::case::{Step, find_all};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The producer id of a transactional id that has none. No broker has given it out.
const UNKNOWN_PRODUCER: i64 = 1 << 50;

/// A producer id, an epoch, and a sequence placeholder.
type SequenceKey = (i64, i64, String);

/// The transactional producers of one case on one broker.
#[derive(Default)]
pub struct Producers {
    /// The producer id and epoch of each transactional id, as the case spells it.
    current: BTreeMap<String, (i64, i64)>,
    /// The number of batches that the broker has accepted.
    sequences: BTreeMap<SequenceKey, i64>,
    /// The sequence that the current request uses.
    in_flight: Option<SequenceKey>,
}

impl Producers {
    /// The value of a `$producer` or `$epoch` placeholder.
    pub fn resolve(&self, text: &str) -> Option<i64> {
        let of = |client: &str| {
            self.current.get(&format!("~txn{client}")).copied().unwrap_or((UNKNOWN_PRODUCER, 0))
        };
        if let Some(client) = text.strip_prefix("$producer") {
            return Some(of(client).0);
        }
        let (client, change) = text.strip_prefix("$epoch")?.split_at_checked(1)?;
        Some((of(client).1 + change.parse().unwrap_or(0)).max(0))
    }

    /// Resolves the producer fields of a batch.
    pub fn resolve_batch(&mut self, batch: &Value) -> Value {
        let mut batch = batch.clone();
        for field in ["producer_id", "producer_epoch"] {
            if let Some(number) = batch[field].as_str().and_then(|text| self.resolve(text)) {
                batch[field] = json!(number);
            }
        }
        if let Some(placeholder) = batch["sequence"].as_str() {
            let number = |field: &str| batch[field].as_i64().unwrap_or(0);
            let key = (number("producer_id"), number("producer_epoch"), placeholder.to_owned());
            batch["sequence"] = json!(self.sequences.get(&key).unwrap_or(&0));
            self.in_flight = Some(key);
        }
        batch
    }

    /// Records the producer id and epoch that a response assigns, or that it accepts a batch.
    pub fn learn(&mut self, step: &Step, response: &Value) {
        let in_flight = self.in_flight.take();
        if find_all(response, "ErrorCode") != [&json!(0)] {
            return;
        }
        if let Some(key) = in_flight {
            *self.sequences.entry(key).or_default() += 1;
        }
        let assigned = response["ProducerId"].as_i64().zip(response["ProducerEpoch"].as_i64());
        if let (Some(id), Some(assigned @ (0.., _))) = (step.body["TransactionalId"].as_str(), assigned) {
            self.current.insert(id.to_owned(), assigned);
        }
    }

    /// The transactional ids that have a producer id, as the case spells them.
    pub fn transactional_ids(&self) -> impl Iterator<Item = &String> {
        self.current.keys()
    }

    /// The text that stands for a producer id in a normalised response.
    pub fn placeholder(&self, producer_id: i64) -> Option<String> {
        let (id, _) = self.current.iter().find(|(_, (known, _))| *known == producer_id)?;
        Some(format!("producer of {id}"))
    }
}
