//! Runs the workloads with transactions on one cluster: the commit rate and latency, then the failover of the
//! transaction coordinator.
//!
//! The load comes from the Java client, because librdkafka lacks the second protocol of KIP-890.
//! `tests/bench/java/Transactions.java` describes the options and the output.
//!
//! The cluster has three nodes and three replicas, and runs no other workload. After each kill, the driver
//! restarts the node and waits until all replicas are in sync.

use super::Programs;
use super::clients::{Process, spawn_java};
use super::cluster::Cluster;
use super::machine::{back_page_cache, settle, wait_until_quiet_for};
use super::options::Options;
use super::results::Results;
use super::sample::{Metric, Sample};
use super::steady::{self, ROUND_SECONDS, WarmUp};
use super::traffic::QUIET_TIMEOUT;
use super::workloads::{Case, Kind, System};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;

/// The time that the producers run before a measurement, in which they connect.
const RAMP_SECONDS: u64 = 1;
/// The default number of kills, because the client's backoff makes single runs differ widely.
const KILLS: usize = 3;
/// The load of the warm-up.
const WARM_UP: Kind = Kind::Transactions(50);

/// The client program. One process serves all runs, so that its JIT compiler warms up only once.
#[derive(Default)]
pub(super) struct Client(Option<Process>);

/// Starts a cluster and measures `cases`, which all have transactions.
pub(super) fn measure(
    system: System,
    cases: &[Case],
    options: &Options,
    programs: &Programs,
    client: &mut Client,
    results: &mut Results,
) -> Result<(), String> {
    let ((implementation, mode), first) = (system.launch(), cases[0]);
    let mut cluster = Cluster::start_with(first.nodes, implementation, mode, programs, |_| {})?;
    for partitions in cases.iter().map(|case| case.partitions).collect::<BTreeSet<_>>() {
        cluster.create(&topic(partitions), partitions, programs)?;
    }
    if !options.quick {
        let mut rates = Vec::new();
        while steady::state(&rates) == WarmUp::Rising {
            let round = client.run(WARM_UP, first.partitions, ROUND_SECONDS, &cluster, programs)?;
            rates.push(round.metric(Metric::Commits).unwrap_or(0.0));
        }
        results.add_warm_up(system, &first, Metric::Commits, &rates);
    }
    // The kills are last in the table of workloads. They leave the leaders unbalanced and a broker cold.
    for case in cases {
        let kills = case.workload.kind == Kind::CoordinatorKilled;
        for _ in 0..options.pairs.map_or(if kills { KILLS } else { 1 }, NonZeroUsize::get) {
            settle();
            wait_until_quiet_for(QUIET_TIMEOUT);
            if !options.quick && !kills {
                back_page_cache(&programs.scratch);
            }
            let outcome =
                client.run(case.workload.kind, case.partitions, options.seconds(), &cluster, programs);
            results.add(*case, system, outcome.clone());
            if let (true, Ok(sample)) = (kills, &outcome) {
                cluster.recover(sample, true, programs)?;
            }
            cluster.check()?;
        }
    }
    Ok(())
}

impl Client {
    fn run(
        &mut self,
        kind: Kind,
        partitions: u64,
        seconds: u64,
        cluster: &Cluster,
        programs: &Programs,
    ) -> Result<Sample, String> {
        let load = match kind {
            Kind::Transactions(producers) => format!("--producers {producers} --seconds {seconds}"),
            _ => {
                format!("--kill {}", cluster.pids().iter().map(u32::to_string).collect::<Vec<_>>().join(","))
            }
        };
        let (brokers, topic) = (cluster.bootstrap(), topic(partitions));
        let options = format!(
            "--brokers {brokers} --topic {topic} --partitions {partitions} --ramp-seconds {RAMP_SECONDS} {load}"
        );
        // After a failure the process is dropped, and the next run starts another.
        let mut java = self.0.take().map_or_else(|| spawn_java("Transactions.java", programs), Ok)?;
        let sample = java.run(&options, cluster)?;
        self.0 = Some(java);
        Ok(sample)
    }
}

fn topic(partitions: u64) -> String {
    format!("transactions{partitions}")
}
