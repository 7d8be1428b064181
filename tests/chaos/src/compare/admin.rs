//! Administers a cluster and reads its logs, through `tests/chaos/clients/compare/admin.go`.
//!
//! Both brokers get the same requests. Each command is a new process, which retries for two minutes.

use super::cluster::NodeId;
use crate::tools::run;
use std::path::Path;
use std::process::Command;
use std::str::FromStr;

/// The administrator of one cluster.
pub struct Admin<'a> {
    /// The compiled Go program.
    pub program: &'a Path,
    /// The addresses of all brokers.
    pub bootstrap: String,
}

impl Admin<'_> {
    /// Waits until every broker lists these topics, and a leader and a full ISR for every partition.
    pub fn wait_until_in_sync(&self, topics: &[String]) -> Result<(), String> {
        self.command::<String>(&["wait"], topics).map(drop)
    }

    /// Creates the offsets topic if necessary, and elects the preferred leader of every partition.
    pub fn balance(&self) -> Result<(), String> {
        self.command::<String>(&["balance"], &[]).map(drop)
    }

    /// The active controller.
    pub fn controller(&self) -> Result<NodeId, String> {
        self.command(&["controller"], &[])?.pop().ok_or_else(|| "no active controller".to_string())
    }

    /// The leaders of the topics' partitions.
    pub fn leaders(&self, topics: &[String]) -> Result<Vec<NodeId>, String> {
        self.command(&["leaders"], topics)
    }

    /// For each prefix, the name of a group that this node coordinates.
    pub fn groups(&self, coordinator: NodeId, prefixes: &[String]) -> Result<Vec<String>, String> {
        self.command(&["groups", &coordinator.to_string()], prefixes)
    }

    /// Creates topics with one partition on these replicas, and `min.insync.replicas=2`.
    pub fn create(&self, replicas: &[NodeId], topics: &[String]) -> Result<(), String> {
        let replicas: Vec<String> = replicas.iter().map(NodeId::to_string).collect();
        self.command::<String>(&["create", &replicas.join(",")], topics)?;
        self.wait_until_in_sync(topics)
    }

    /// Moves the topics' partitions to these replicas, and waits until every broker lists them as in sync.
    pub fn reassign(&self, replicas: &[NodeId], topics: &[String]) -> Result<(), String> {
        let replicas = Vec::from_iter(replicas.iter().map(NodeId::to_string)).join(",");
        self.command::<String>(&["reassign", &replicas], topics)?;
        self.command::<String>(&["placed", &replicas], topics).map(drop)
    }

    /// Deletes topics.
    pub fn delete(&self, topics: &[String]) -> Result<(), String> {
        self.command::<String>(&["delete"], topics).map(drop)
    }

    /// The numbers of all records in a topic, from offset 0 to the high watermark.
    pub fn read(&self, topic: &str) -> Result<Vec<usize>, String> {
        self.command(&["read", topic], &[])
    }

    /// Runs a command and parses each word of its output.
    fn command<T: FromStr>(&self, words: &[&str], names: &[String]) -> Result<Vec<T>, String> {
        let output =
            run(Command::new(self.program).args(["admin", &self.bootstrap]).args(words).args(names))?;
        let parse = |word: &str| word.parse().map_err(|_| format!("{words:?} printed {word:?}"));
        output.split_whitespace().map(parse).collect()
    }
}
