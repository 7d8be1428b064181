//! Formats a group's lag. A total that lacks some partitions is marked as a lower bound.

use crate::ui::format;
use client::admin::{GroupLag, PartitionLag};

/// The text for a value that is not known.
const UNKNOWN: &str = "–";

/// The sum of the lags in records.
pub(super) fn records(lag: &GroupLag) -> String {
    total(lag, PartitionLag::records, format::count(lag.records()))
}

/// The highest lag in time.
pub(super) fn time(lag: &GroupLag) -> String {
    total(lag, |at| at.lag_ms, age(lag.max_lag_ms().unwrap_or(0)))
}

/// The age of the first unread record.
pub(super) fn age(ms: u64) -> String {
    if ms == 0 { "0 s".to_owned() } else { format::duration_ms(ms) }
}

fn total(lag: &GroupLag, value: fn(&PartitionLag) -> Option<u64>, text: String) -> String {
    let values = || lag.partitions.iter().filter(|at| at.committed.is_some()).map(value);
    match (values().any(|value| value.is_some()), values().all(|value| value.is_some())) {
        (false, _) => UNKNOWN.to_owned(),
        (true, false) => format!("≥ {text}"),
        (true, true) => text,
    }
}

#[cfg(test)]
#[path = "lag_test.rs"]
mod tests;
