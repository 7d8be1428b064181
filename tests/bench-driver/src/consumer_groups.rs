//! Measures consumer groups of KIP-848 on three nodes: a member joins a large group, and a coordinator is
//! killed.
//!
//! `tests/bench/java/ConsumerGroups.java` describes the load.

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

const PAGE: &str = "docs/benchmarks/consumer-groups.md";

const NODES: usize = 3;
const MEMBERS: u64 = 100;
const PARTITIONS: u64 = 1000;
/// The joins of one run.
const JOINS: u64 = 10;
/// The default number of kills, because the client's backoff makes single runs differ widely.
const KILLS: usize = 3;
/// With the default of 5 s, the wait for the next heartbeats would hide any difference between the brokers.
const HEARTBEAT_MS: u64 = 500;

/// The runs on one system.
#[derive(Default)]
struct Runs {
    joins: Vec<Sample>,
    kills: Vec<Sample>,
}

/// Measures the group if it is selected, and writes its page.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_consumer_groups() {
        return Ok(());
    }
    let ours = runs(System::Tidemark, options, programs)?;
    let theirs = programs.kafka.as_ref().map(|_| runs(System::Kafka, options, programs)).transpose()?;
    let theirs = theirs.unwrap_or_default();
    let tables = tables(&ours, &theirs);
    tables.iter().for_each(|table| print!("\n{}", report::aligned(table)));
    if options.publishes_rows() && programs.kafka.is_some() {
        let setup = programs.setup.of_verdicts(&Measured { kafka: theirs.joins, ..Measured::default() });
        let tables = tables.map(|table| report::markdown(&table)).join("\n");
        page::record_section(&cargo::root(), PAGE, &format!("Setup: {setup}.\n\n{tables}"))?;
        println!("Updated {PAGE}.");
    }
    Ok(())
}

fn runs(system: System, options: &Options, programs: &Programs) -> Result<Runs, String> {
    println!("\n── consumer groups, {} ──", system.label());
    let (implementation, mode) = system.launch();
    let mut cluster = Cluster::launch(NODES, implementation, mode, programs, |node| {
        node.set(&format!("offsets.topic.replication.factor={NODES}"));
        node.set(&format!("group.consumer.heartbeat.interval.ms={HEARTBEAT_MS}"));
        node.set(&format!("group.consumer.min.heartbeat.interval.ms={HEARTBEAT_MS}"));
        node.set("group.consumer.assignment.interval.ms=0");
    })?;
    let mut java = spawn_java("ConsumerGroups.java", programs)?;
    let (brokers, divisor) = (cluster.bootstrap(), options.divisor());
    let join = format!(
        "--brokers {brokers} --topic joins --partitions {} --members {} --joins {JOINS} --heartbeat-ms {HEARTBEAT_MS}",
        PARTITIONS / divisor,
        MEMBERS / divisor,
    );
    if !options.quick {
        // Warms up the JIT compilers of the client and of Kafka.
        java.run(&join, &cluster)?;
    }
    let mut runs = Runs::default();
    for _ in 0..options.pairs.map_or(1, NonZeroUsize::get) {
        runs.joins.push(java.run(&join, &cluster)?);
    }
    for _ in 0..options.pairs.map_or(KILLS, NonZeroUsize::get) {
        let pids = cluster.pids().iter().map(u32::to_string).collect::<Vec<_>>().join(",");
        let kill =
            java.run(&format!("--brokers {brokers} --topic kills --partitions 1 --kill {pids}"), &cluster)?;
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
    let ratio = |field| Some(spread(&ours.joins, field)?.median / spread(&theirs.joins, field)?.median);
    let resumed = spread(&ours.kills, "resumed_ms").map(|it| it.median / 1000.0);
    let verdicts = vec![
        targets::HEAD.iter().map(|column| column.to_string()).collect(),
        targets::line("join", "time until stable over Kafka's", Limit::AtMost(1.0), ratio("stable_ms")),
        targets::line("join", "broker CPU over Kafka's", Limit::AtMost(0.33), ratio("broker_cpu")),
        targets::line("coordinator killed", "seconds until a commit succeeds", Limit::AtMost(1.0), resumed),
    ];
    let (joins, kills) = ([&ours.joins, &theirs.joins], [&ours.kills, &theirs.kills]);
    let mut figures = vec![["case", "metric", "Tidemark", "Apache Kafka"].map(str::to_string).to_vec()];
    for (case, label, field, samples) in [
        ("join", "until stable, ms", "stable_ms", joins),
        ("join", "duration of a run, s", "seconds", joins),
        ("join", "broker CPU in a run, s", "broker_cpu", joins),
        ("join", "client CPU in a run, s", "client_cpu", joins),
        ("join", "CPU of other processes in a run, s", "other_cpu", joins),
        ("coordinator killed", "until a commit succeeds, ms", "resumed_ms", kills),
    ] {
        let [ours, theirs] = samples.map(|runs| spread(runs, field).map_or("–".to_string(), report::spread));
        figures.push(vec![case.to_string(), label.to_string(), ours, theirs]);
    }
    [verdicts, figures]
}
