//! Reduces the default sizes of the memory pools, so that they fit into a memory limit together.

use model::config::{BrokerSettings, broker_entry};

/// The settings that size pools, each with the number of pools of that size.
const POOLS: [(&str, u64); 9] = [
    ("log.cleaner.dedupe.buffer.size", 1),
    ("tidemark.fetch.session.memory.bytes", 2),
    ("tidemark.group.metadata.max.bytes", 1),
    ("tidemark.http.memory.bytes", 2),
    ("tidemark.pending.memory.bytes", 2),
    ("tidemark.response.memory.bytes", 2),
    ("tidemark.tail.cache.bytes", 1),
    ("tidemark.transaction.metadata.max.bytes", 1),
    ("tidemark.write.buffer.bytes", 1),
];

/// The size that the server chooses if `queued.max.request.bytes` sets no limit.
const REQUEST_BYTES: u64 = 128 << 20;
/// Two pools for arriving requests, one for requests in progress, and one of twice the size for slow ones.
const REQUEST_POOLS: u64 = 5;

/// Sizes are whole percentages of their defaults. Below this one, ordinary requests would wait for each
/// other.
const PERCENT_MIN: u64 = 5;

/// Reduces each size that is not set, so that the defaults add up to at most half of `limit`. The other half
/// is for connections, partitions, decompression and the page cache. Returns the new sizes as a percentage of
/// the defaults, or `None` if the defaults fit.
pub fn fit(settings: &mut BrokerSettings, limit: u64) -> Option<u64> {
    let total: u64 = POOLS.iter().map(|(name, count)| default_size(name) * count).sum();
    let total = total + REQUEST_BYTES * REQUEST_POOLS;
    if limit / 2 >= total {
        return None;
    }
    let percent = (limit / 2 * 100 / total).max(PERCENT_MIN);
    settings.requests_bytes_max.get_or_insert(REQUEST_BYTES * percent / 100);
    for (name, _) in POOLS {
        if settings.given.contains_key(name) {
            continue;
        }
        let bytes = default_size(name) * percent / 100;
        settings.given.insert(name.into(), bytes.to_string().into());
        match name {
            "tidemark.group.metadata.max.bytes" => settings.group_metadata_bytes_max = bytes,
            "tidemark.response.memory.bytes" => settings.response_memory_bytes = bytes,
            "tidemark.tail.cache.bytes" => settings.tail_cache_bytes = bytes,
            "tidemark.transaction.metadata.max.bytes" => settings.transactions.metadata_bytes_max = bytes,
            // The server reads the other sizes from `given`.
            _ => {}
        }
    }
    Some(percent)
}

fn default_size(name: &str) -> u64 {
    broker_entry(name).expect("a broker config").default_value().number() as u64
}

#[cfg(test)]
#[path = "pool_sizes_test.rs"]
mod tests;
