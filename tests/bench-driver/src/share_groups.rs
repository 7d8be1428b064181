//! Measures share groups on three nodes: ten members accept the records of one partition, and a share
//! coordinator is killed.
//!
//! `tests/bench/java/ShareGroups.java` describes the load.

use super::clients::spawn_java;
use super::cluster::Cluster;
use super::options::Options;
use super::report::{self, Line};
use super::run::Measured;
use super::sample::{Sample, Spread};
use super::targets::{self, Limit};
use super::workloads::System;
use super::{Programs, page};
use crate::{Outcome, cargo};
use std::num::NonZeroUsize;

const PAGE: &str = "docs/benchmarks/share-groups.md";

const NODES: usize = 3;
const MEMBERS: u64 = 10;
const RECORDS: u64 = 3_000_000;
/// The default number of runs of each case.
const RUNS: usize = 3;

/// The runs on one system.
#[derive(Default)]
struct Runs {
    queues: Vec<Sample>,
    kills: Vec<Sample>,
}

/// Measures the group if it is selected, and writes its page.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_share_groups() {
        return Ok(());
    }
    let ours = runs(System::Tidemark, options, programs)?;
    let theirs = options.measures(System::Kafka).then(|| runs(System::Kafka, options, programs));
    let theirs = theirs.transpose()?.unwrap_or_default();
    let tables = tables(&ours, &theirs);
    tables.iter().for_each(|table| print!("\n{}", report::aligned(table)));
    if options.publishes_rows() && !theirs.queues.is_empty() {
        let setup = programs.setup.of_verdicts(&Measured { kafka: theirs.queues, ..Measured::default() });
        let tables = tables.map(|table| report::markdown(&table)).join("\n");
        page::record_section(&cargo::root(), PAGE, &format!("Setup: {setup}.\n\n{tables}"))?;
        println!("Updated {PAGE}.");
    }
    Ok(())
}

fn runs(system: System, options: &Options, programs: &Programs) -> Result<Runs, String> {
    println!("\n── share groups, {} ──", system.label());
    let (implementation, mode) = system.launch();
    let mut cluster = Cluster::launch(NODES, implementation, mode, programs, |node| {
        node.set(&format!("offsets.topic.replication.factor={NODES}"));
        node.set(&format!("share.coordinator.state.topic.replication.factor={NODES}"));
        node.set("share.coordinator.state.topic.min.isr=2");
    })?;
    let mut java = spawn_java("ShareGroups.java", programs)?;
    let common = format!("--brokers {} --records {}", cluster.bootstrap(), RECORDS / options.divisor());
    let queue = format!("{common} --members {MEMBERS}");
    if !options.quick {
        // Warms up the JIT compilers of the client and of Kafka.
        java.run(&queue, &cluster)?;
    }
    let (mut runs, count) = (Runs::default(), options.pairs.map_or(RUNS, NonZeroUsize::get));
    for _ in 0..count {
        runs.queues.push(java.run(&queue, &cluster)?);
    }
    for _ in 0..count {
        let pids = cluster.pids().iter().map(u32::to_string).collect::<Vec<_>>().join(",");
        let kill = java.run(&format!("{common} --kill {pids}"), &cluster)?;
        cluster.restart_victim(&kill, true)?;
        cluster.check()?;
        runs.kills.push(kill);
    }
    Ok(runs)
}

fn spread(samples: &[Sample], field: &str) -> Option<Spread> {
    Spread::of_values(samples.iter().filter_map(|sample| sample.0[field].as_f64()).collect())
}

/// The verdicts, and the figures of both systems.
fn tables(ours: &Runs, theirs: &Runs) -> [Vec<Line>; 2] {
    let rate = |runs: &Runs| spread(&runs.queues, "accepted_per_second").map(|it| it.median);
    let ratio = rate(ours).zip(rate(theirs)).map(|(ours, theirs)| ours / theirs);
    let resumed = spread(&ours.kills, "resumed_ms").map(|it| it.median / 1000.0);
    let verdicts = vec![
        targets::HEAD.iter().map(|column| column.to_string()).collect(),
        targets::line("queue", "acknowledged records/s over Kafka's", Limit::AtLeast(1.5), ratio),
        targets::line(
            "coordinator killed",
            "seconds until an acknowledgement succeeds",
            Limit::AtMost(1.0),
            resumed,
        ),
    ];
    let (queues, kills) = ([&ours.queues, &theirs.queues], [&ours.kills, &theirs.kills]);
    let mut figures = vec![["case", "metric", "Tidemark", "Apache Kafka"].map(str::to_string).to_vec()];
    for (case, label, field, samples) in [
        ("queue", "acknowledged records/s", "accepted_per_second", queues),
        ("queue", "duration of a run, s", "seconds", queues),
        ("queue", "broker CPU in a run, s", "broker_cpu", queues),
        ("queue", "client CPU in a run, s", "client_cpu", queues),
        ("queue", "CPU of other processes in a run, s", "other_cpu", queues),
        ("coordinator killed", "until an acknowledgement succeeds, ms", "resumed_ms", kills),
    ] {
        let [ours, theirs] = samples.map(|runs| spread(runs, field).map_or("–".to_string(), report::spread));
        figures.push(vec![case.to_string(), label.to_string(), ours, theirs]);
    }
    [verdicts, figures]
}
