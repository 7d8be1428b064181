//! Runs the integration tests of rskafka, a pure Rust client.

use crate::libtest;
use crate::suite::{Part, Suite};
use std::path::Path;

pub(crate) const SUITE: Suite = Suite { name: "rskafka", version: "rskafka 0.6.0", prepare };

fn prepare(cache_dir: &Path) -> Result<Vec<Part>, String> {
    // The Java interop tests need their own JVM. Without one they pass without contacting a broker.
    let wanted = |test: &str| !test.contains("java");
    let cases = libtest::cases("rskafka", "0.6.0", cache_dir, wanted, |cluster| {
        vec![
            ("TEST_INTEGRATION", "1".to_string()),
            ("TEST_BROKER_IMPL", "kafka".to_string()),
            ("KAFKA_CONNECT", cluster.bootstrap()),
            ("KAFKA_SASL_CONNECT", first(&cluster.secured())),
        ]
    })?;
    Ok(vec![Part { nodes: 3, settings: &["auto.create.topics.enable=false"], cases }])
}

/// The first address of a list, because rskafka accepts only one.
fn first(addresses: &str) -> String {
    addresses.split(',').next().unwrap_or_default().to_string()
}
