//! Log cleaner settings (`cleanup.policy=compact`). All except `log.cleaner.enable` can change at run time.

use super::layers::{Layers, Overrides};

/// The most logs that are compacted at a time.
const THREADS_MAX: i64 = 64;

/// The configs of the log cleaner.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanerSettings {
    /// `log.cleaner.enable`.
    pub enabled: bool,
    /// `log.cleaner.backoff.ms`: interval between checks while no log needs compaction.
    pub backoff_ms: u64,
    /// `log.cleaner.io.max.bytes.per.second`: limit on reads and writes together.
    pub bytes_per_second: f64,
    /// `log.cleaner.dedupe.buffer.size`: memory for the key-to-offset map. A log with more keys takes several
    /// passes.
    pub memory_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`: maximum load factor of that map.
    pub memory_load: f64,
}

impl CleanerSettings {
    /// Resolves the settings from a broker's config layers.
    pub fn resolve(layers: &Layers<'_>) -> CleanerSettings {
        let value = |name| layers.broker_value(name).expect("a config with a default");
        let number = |name| value(name).number().max(0) as u64;
        CleanerSettings {
            enabled: value("log.cleaner.enable").bool(),
            backoff_ms: number("log.cleaner.backoff.ms"),
            bytes_per_second: value("log.cleaner.io.max.bytes.per.second").real(),
            // Kafka has the same cap. It also keeps a config change from exhausting memory.
            memory_bytes: number("log.cleaner.dedupe.buffer.size").min(i32::MAX as u64),
            memory_load: value("log.cleaner.io.buffer.load.factor").real(),
        }
    }

    /// `log.cleaner.threads`: how many logs are compacted at a time. As in Kafka, only a static 0 turns
    /// compaction off.
    pub fn threads(layers: &Layers<'_>) -> usize {
        let count = |layers: &Layers<'_>| {
            let value = layers.broker_value("log.cleaner.threads").expect("a config with a default");
            value.number().min(THREADS_MAX) as usize
        };
        match count(layers) {
            0 => count(&Layers::fixed(layers.fixed, &Overrides::new())),
            threads => threads,
        }
    }
}

#[cfg(test)]
#[path = "cleaner_test.rs"]
mod tests;
