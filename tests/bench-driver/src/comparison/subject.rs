//! The cluster of one system. It runs only while it is measured, and has topics only then.

use super::rows::Row;
use crate::cluster::Cluster;
use crate::workloads::System;
use crate::{Outcome, Programs, device, tls};
use launcher::{Signal, free_port};

/// The measured topic.
pub(super) const TOPIC: &str = "live";

/// The settings that differ from the defaults, for both brokers. None affects the path of a record.
const SETTINGS: [&str; 3] = [
    // The files of a deleted topic are deleted before the next run.
    "log.segment.delete.delay.ms=500",
    "log.initial.task.delay.ms=1000",
    // The controller does not fence a broker that was suspended.
    "broker.session.timeout.ms=3600000",
];

pub(super) struct Subject {
    pub(super) system: System,
    pub(super) cluster: Cluster,
    tls_port: u16,
}

impl Subject {
    /// Starts a cluster, and suspends it. Only a single node can have TLS.
    pub(super) fn start(
        system: System,
        nodes: usize,
        has_tls: bool,
        programs: &Programs,
    ) -> Result<Subject, String> {
        let ((implementation, mode), tls_port) = (system.launch(), free_port());
        let cluster = Cluster::start_with(nodes, implementation, mode, programs, |node| {
            SETTINGS.iter().for_each(|setting| node.set(setting));
            if has_tls {
                crate::broker::add_tls_listener(node, tls_port, &tls::keystore(&programs.scratch));
            }
        })?;
        cluster.signal(Signal::STOP)?;
        Ok(Subject { system, cluster, tls_port })
    }

    /// Resumes the cluster and creates [`TOPIC`] for `work`. Then it deletes the topic and suspends the
    /// cluster. After an error, the cluster cannot be used again.
    pub(super) fn with_topic<T>(
        &mut self,
        row: &Row,
        programs: &Programs,
        work: impl FnOnce(&Subject) -> Result<T, String>,
    ) -> Result<T, String> {
        self.cluster.resume(programs)?;
        let outcome = self.cluster.create_indexed(TOPIC, row.partitions, programs).and_then(|()| work(self));
        // The exit of a broker explains more than the client's error.
        let result =
            self.cluster.check().and(outcome).map_err(|why| format!("{}: {why}", self.system.label()))?;
        self.cluster.delete(TOPIC, programs)?;
        self.cluster.signal(Signal::STOP)?;
        device::write_out(&programs.scratch)?;
        Ok(result)
    }

    pub(super) fn recreate_topic(&self, row: &Row, programs: &Programs) -> Outcome {
        self.cluster.delete(TOPIC, programs)?;
        self.cluster.create_indexed(TOPIC, row.partitions, programs)
    }

    /// The value of `bootstrap.servers` for a row.
    pub(super) fn bootstrap(&self, row: &Row) -> String {
        if row.traffic.tls { format!("127.0.0.1:{}", self.tls_port) } else { self.cluster.bootstrap() }
    }
}
