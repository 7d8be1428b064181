//! Configures Apache Kafka for comparison, in combined mode and with its default settings.

use super::broker::NodeConfig;
use launcher::{Kafka, settings};
use std::path::Path;

/// Formats an empty node under `dir` and returns the command that starts it.
pub(super) fn node(
    kafka: &Kafka,
    dir: &Path,
    config: &NodeConfig,
    flush: &str,
) -> Result<Vec<String>, String> {
    let mut settings = config.settings();
    settings.extend([
        format!("advertised.listeners=PLAINTEXT://127.0.0.1:{}", config.port),
        "inter.broker.listener.name=PLAINTEXT".to_string(),
        format!("log.dirs={}", dir.join("data").display()),
        "offsets.topic.replication.factor=1".to_string(),
        format!("log.flush.interval.messages={flush}"),
    ]);
    let properties = dir.join("server.properties");
    settings::write(&properties, &settings)?;
    kafka.format(&properties)?;
    Ok(kafka.server(&properties))
}
