//! Reads ranges of a topic's partitions, a round at a time.

use crate::admin::Admin;
use crate::admin::error::is_denial;
use crate::consumer::{ConsumeErrorKind, Consumed, Consumer, ConsumerConfig, IsolationLevel, Reset, Start};
use crate::environment::ClientRuntime;
use model::time::Duration;
use std::collections::BTreeMap;
use std::ops::Range;

/// A round ends once its records take this much memory, or after this time if it has any.
const ROUND_BYTES: usize = 16 << 20;
const ROUND_TIME: Duration = Duration::from_millis(500);
/// The time without progress after which a read fails.
const STALL_MAX: Duration = Duration::from_secs(60);
/// The wait of one poll. A partition that ends with a transaction marker is complete without a record.
const POLL: Duration = Duration::from_millis(20);

/// Records, and the offset after them in each partition that was unfinished.
#[derive(Default)]
pub(super) struct Round {
    pub records: Vec<Consumed>,
    pub ends: BTreeMap<i32, i64>,
}

pub(super) struct Reader {
    runtime: ClientRuntime,
    consumer: Consumer,
    topic: String,
    /// What remains of each unfinished partition.
    ranges: BTreeMap<i32, Range<i64>>,
}

impl Reader {
    /// Reads from the cluster of `admin`.
    pub fn new(
        admin: &Admin,
        topic: &str,
        isolation: IsolationLevel,
        mut ranges: BTreeMap<i32, Range<i64>>,
    ) -> Reader {
        let config = ConsumerConfig {
            reset: Reset::Error,
            poll_records_max: 10_000,
            max_wait: POLL,
            ..ConsumerConfig::default()
        };
        let runtime = admin.runtime.clone();
        let mut consumer = Consumer::secured(
            runtime.clone(),
            admin.copy_config(),
            admin.security.clone(),
            config,
            isolation,
        );
        consumer.limit_poll_bytes(ROUND_BYTES / 4);
        ranges.retain(|index, range| {
            !range.is_empty() && consumer.assign(topic, *index, Start::At(range.start))
        });
        Reader { runtime, consumer, topic: topic.to_owned(), ranges }
    }

    /// The next round, or `None` at the end of all ranges.
    pub async fn next(&mut self) -> Result<Option<Round>, String> {
        let (began, mut round, mut bytes) = (self.runtime.now(), Round::default(), 0);
        while !self.ranges.is_empty() && bytes < ROUND_BYTES {
            let waited = self.runtime.now().since(began);
            if waited >= ROUND_TIME && !round.ends.is_empty() {
                break;
            }
            if waited >= STALL_MAX {
                let cause =
                    self.consumer.last_connection_error().map(|why| format!(": {why}")).unwrap_or_default();
                return Err(format!("topic {} has not delivered a record for a minute{cause}", self.topic));
            }
            let polled = self.consumer.poll(self.runtime.now() + POLL).await;
            let polled = polled.map_err(|error| match error.trouble {
                ConsumeErrorKind::Refused(code) if is_denial(code) => {
                    format!("cannot read {error}; this needs Read on the topic")
                }
                _ => format!("cannot read {error}"),
            });
            for record in polled? {
                if self.ranges.get(&record.partition).is_some_and(|range| record.offset < range.end) {
                    bytes += record.memory_bytes();
                    round.records.push(record);
                }
            }
            self.ranges.retain(|index, range| {
                let position = self.consumer.position(&self.topic, *index).unwrap_or(0).min(range.end);
                if position > range.start {
                    range.start = position;
                    round.ends.insert(*index, position);
                }
                if range.is_empty() {
                    self.consumer.unassign(&self.topic, *index);
                }
                !range.is_empty()
            });
        }
        Ok(Some(round).filter(|round| !round.ends.is_empty()))
    }
}
