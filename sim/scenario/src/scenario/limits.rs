//! The upper limits of the numbers in a scenario file, by the unit that ends each key's name.
//!
//! A larger number would have no meaning, overflow, or use up the memory while a seed is sampled.

use super::settings::{NODES_MAX, check_range};
use toml::{Table, Value};

/// The most faults of a run.
pub(super) const FAULTS_MAX: u64 = 100_000;
/// The most topics, partitions of a topic, or clients of one kind.
const ITEMS_MAX: u64 = 100_000;
/// The longest time. In nanoseconds, a sum of a few such times fits in 64 bits.
const SECONDS_MAX: u64 = 1_000_000_000;

/// Checks all numbers of a file. An error has the dotted name of the key.
pub(super) fn check(file: &Table) -> Result<(), String> {
    file.iter().try_for_each(|(key, value)| check_value(key, value))
}

fn check_value(path: &str, value: &Value) -> Result<(), String> {
    match value {
        Value::Table(table) => {
            table.iter().try_for_each(|(key, value)| check_value(&format!("{path}.{key}"), value))
        }
        Value::Array(values) => values.iter().try_for_each(|value| check_value(path, value)),
        Value::Integer(number) => check_range(path, number.unsigned_abs(), 0..=limit(path)),
        _ => Ok(()),
    }
}

fn limit(path: &str) -> u64 {
    let (table, key) = (path.split('.').next().unwrap_or(path), path.rsplit('.').next().unwrap_or(path));
    match (table, key, key.rsplit('_').next().unwrap_or(key)) {
        // These tables have limits of their own, and a topic's configs take any size or time.
        ("settings" | "administrators" | "scheduler" | "budget", ..) => u64::MAX,
        ("topics", _, "bytes" | "ms") | (_, "left_bytes", _) => u64::MAX,
        (.., "percent") => 100,
        (.., "ppm") if path.contains("run_fast") => i32::MAX as u64,
        (.., "ppm") => 1_000_000,
        (.., "h") => SECONDS_MAX / 3_600,
        (.., "s") => SECONDS_MAX,
        (.., "ms") => SECONDS_MAX * 1_000,
        (.., "us") => SECONDS_MAX * 1_000_000,
        (.., "bytes") => i32::MAX as u64,
        ("brokers", ..) | ("topics", "replicas" | "min_insync", _) => NODES_MAX,
        ("faults", "count", _) => FAULTS_MAX,
        ("topics" | "load" | "audits" | "stalls" | "transactions", ..) => ITEMS_MAX,
        _ => u32::MAX.into(),
    }
}

#[cfg(test)]
#[path = "limits_test.rs"]
mod tests;
