//! Replaces the key and the certificate of each node while the faults continue, and checks that the node
//! presents the new certificate on all of its listeners.
//!
//! A restart would load the new keystore too. A rotation therefore counts only if one process has presented
//! both certificates, and is repeated otherwise.

use crate::cluster::Cluster;
use crate::fabric::HostId;
use crate::host::Host;
use crate::interrupt::Interrupt;
use crate::security::{Security, TLS_PORTS};
use crate::tools::run;
use std::path::Path;
use std::time::{Duration, Instant};

/// Timeout for the rotation on one node, which faults may interrupt several times.
const TIMEOUT: Duration = Duration::from_secs(180);

/// Timeout for one handshake, in seconds.
const PROBE_SECONDS: &str = "3";

/// The pause after a node has not presented the expected certificate.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Waits for `delay`, and rotates one node after the other. Returns a line for the report for each.
pub fn rotate_all(
    cluster: &Cluster,
    security: &Security,
    delay: Duration,
    interrupt: &Interrupt,
) -> Result<Vec<String>, String> {
    let began = Instant::now();
    interrupt.pause(delay);
    let mut lines = Vec::new();
    for id in cluster.ids() {
        if rotate(cluster, security, id, interrupt)? {
            let seconds = began.elapsed().as_secs();
            lines.push(format!(
                "node {id} presented a new certificate on all listeners at {seconds} s, without a restart"
            ));
        }
    }
    Ok(lines)
}

/// Returns false if another failure has ended the run.
fn rotate(cluster: &Cluster, security: &Security, id: HostId, interrupt: &Interrupt) -> Result<bool, String> {
    let (host, deadline) = (cluster.node(id).host.clone(), Instant::now() + TIMEOUT);
    let mut certificate = security.certificate(&host)?;
    let mut previous_process = None;
    while !interrupt.is_finished() {
        if Instant::now() > deadline {
            return Err(format!(
                "node {id} did not present a new certificate within {} s",
                TIMEOUT.as_secs()
            ));
        }
        let process = cluster.node(id).pid();
        let presents = |port: &u16| presents(cluster, security, &host, *port, &certificate);
        if process.is_none() || !TLS_PORTS.iter().all(presents) || cluster.node(id).pid() != process {
            interrupt.pause(RETRY_INTERVAL);
        } else if process == previous_process {
            return Ok(true);
        } else {
            (certificate, previous_process) = (security.issue(&host)?, process);
        }
    }
    Ok(false)
}

/// Whether a handshake from the clients' host succeeds with this certificate.
fn presents(cluster: &Cluster, security: &Security, host: &Host, port: u16, certificate: &str) -> bool {
    let mut probe = cluster.command(Path::new("timeout"));
    probe.args([PROBE_SECONDS, "openssl", "s_client", "-verify_return_error", "-CAfile"]).arg(security.ca());
    probe.args(["-connect", &format!("{}:{port}", host.address)]);
    run(&mut probe).is_ok_and(|output| output.contains(certificate))
}
