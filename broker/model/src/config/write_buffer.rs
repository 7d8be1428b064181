//! The settings that collect appends into larger writes.

use super::broker::BrokerSettings;
use super::static_configs::StaticConfigs;

/// When the shards buffer appends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteBufferSettings {
    /// `tidemark.write.buffer.bytes`: the limit for all shards together.
    pub bytes: u64,
    /// `tidemark.write.buffer.min.rate`: the appends per second from which a shard buffers them.
    pub rate_min: u64,
}

impl BrokerSettings {
    /// `tidemark.journal.linger.ms`.
    pub fn journal_linger_ms(&self) -> u64 {
        StaticConfigs(&self.given).number("tidemark.journal.linger.ms") as u64
    }

    /// The settings of the write buffer.
    pub fn write_buffer(&self) -> WriteBufferSettings {
        let given = StaticConfigs(&self.given);
        WriteBufferSettings {
            bytes: given.number("tidemark.write.buffer.bytes") as u64,
            rate_min: given.number("tidemark.write.buffer.min.rate") as u64,
        }
    }
}
