//! Runs the integration tests of the rdkafka crate, the Rust binding for librdkafka.

use crate::cluster::kafka_version;
use crate::libtest;
use crate::suite::{Part, Suite};
use std::path::Path;

pub(crate) const SUITE: Suite = Suite { name: "rust-rdkafka", version: "rdkafka 0.39.0", prepare };

fn prepare(cache_dir: &Path) -> Result<Vec<Part>, String> {
    // Every test binary repeats the tests of the shared helpers.
    let wanted = |test: &str| !test.starts_with("utils::");
    let cases = libtest::cases("rdkafka", "0.39.0", cache_dir, wanted, |cluster| {
        vec![("KAFKA_HOST", cluster.bootstrap()), ("KAFKA_VERSION", kafka_version())]
    })?;
    Ok(vec![Part { nodes: 1, settings: &["num.partitions=3"], cases }])
}
