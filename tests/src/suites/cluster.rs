//! The cluster under test: Apache Kafka or Tidemark, with the same node count and settings.

use std::fmt;
use tidemark_tests::{Peers, root};

/// The broker implementation under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Implementation {
    Kafka,
    Tidemark,
}

impl fmt::Display for Implementation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Implementation::Kafka => "Apache Kafka",
            Implementation::Tidemark => "Tidemark",
        })
    }
}

impl Implementation {
    /// Starts a cluster. `{id}` in a setting is replaced by the node ID.
    pub(crate) fn start(self, nodes: usize, settings: &[&str]) -> Result<Peers, String> {
        match self {
            Implementation::Kafka => Peers::start(nodes, settings).ok_or(format!("cannot start {self}")),
            Implementation::Tidemark => Ok(Peers::start_tidemark(nodes, settings)),
        }
    }
}

/// The version of Apache Kafka and its tools.
pub(crate) fn kafka_version() -> String {
    let pom = std::fs::read_to_string(root().join("tests/kafka-tools/pom.xml")).expect("reading pom.xml");
    // The first version is the project's own.
    let last = pom.rsplit("<version>").next().and_then(|rest| rest.split('<').next());
    last.expect("the dependencies have versions").to_string()
}
