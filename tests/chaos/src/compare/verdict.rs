//! Decides in which columns a client did worse on Tidemark than on Kafka. This is pure code.

use super::analysis::{Measurement, Stall};
use super::load::RATE;
use std::time::Duration;

/// Differences up to this time, or up to the records sent in it, are within the jitter of the clients'
/// backoff.
const JITTER: Duration = Duration::from_secs(1);

/// After a kill, Kafka's stall should be at least this multiple of Tidemark's.
const FAILOVER_FACTOR: u32 = 5;

/// A column of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    Lost,
    Repeated,
    Failed,
    Skipped,
    Reread,
    Fatal,
    ProducerStall,
    ConsumerStall,
}

impl Column {
    /// All columns, in the order of the table.
    pub const ALL: [Column; 8] = [
        Column::Lost,
        Column::Repeated,
        Column::Failed,
        Column::Skipped,
        Column::Reread,
        Column::Fatal,
        Column::ProducerStall,
        Column::ConsumerStall,
    ];

    /// The column's heading.
    pub fn name(self) -> &'static str {
        match self {
            Column::Lost => "lost",
            Column::Repeated => "repeated",
            Column::Failed => "failed",
            Column::Skipped => "skipped",
            Column::Reread => "read again",
            Column::Fatal => "fatal errors",
            Column::ProducerStall => "producer stall",
            Column::ConsumerStall => "consumer stall",
        }
    }

    /// Whether a worse result fails the run. The other columns depend on the phase of the clients' timers.
    pub fn is_required(self) -> bool {
        matches!(self, Column::Lost | Column::Repeated | Column::Fatal)
    }

    /// Whether the client did worse on Tidemark. Records in flight are not compared.
    pub fn is_worse(self, tidemark: &Measurement, kafka: &Measurement) -> bool {
        match self {
            Column::Lost => tidemark.lost.other > kafka.lost.other,
            Column::Repeated => tidemark.repeated.other > kafka.repeated.other,
            Column::Failed => is_more(tidemark.failed, kafka.failed),
            Column::Skipped => is_more(tidemark.skipped, kafka.skipped),
            Column::Reread => is_more(tidemark.reread.other, kafka.reread.other),
            Column::Fatal => tidemark.fatal.len() > kafka.fatal.len(),
            Column::ProducerStall => is_longer(tidemark.producer_stall, kafka.producer_stall),
            Column::ConsumerStall => is_longer(tidemark.consumer_stall, kafka.consumer_stall),
        }
    }
}

/// Compares counts that grow with the duration of an error. If Kafka has none, one record is more.
fn is_more(tidemark: usize, kafka: usize) -> bool {
    let jitter = if kafka == 0 { 0 } else { JITTER.as_secs() as usize * RATE as usize };
    tidemark > kafka + jitter
}

fn is_longer(tidemark: Stall, kafka: Stall) -> bool {
    match (tidemark, kafka) {
        (Stall::Of(tidemark), Stall::Of(kafka)) => tidemark > kafka + JITTER,
        (_, Stall::Unending) => false,
        (Stall::Unending, Stall::Of(_)) => true,
    }
}

/// Whether Tidemark's stall is at most a fifth of Kafka's.
pub fn is_fast_failover(tidemark: Stall, kafka: Stall) -> bool {
    match (tidemark, kafka) {
        (Stall::Of(tidemark), Stall::Of(kafka)) => tidemark * FAILOVER_FACTOR <= kafka,
        (Stall::Of(_), Stall::Unending) => true,
        (Stall::Unending, _) => false,
    }
}

#[cfg(test)]
#[path = "verdict_test.rs"]
mod tests;
