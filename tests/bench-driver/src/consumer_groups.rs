//! Measures consumer groups of KIP-848 on three nodes: a member joins a large group, and a coordinator is
//! killed.
//!
//! `tests/bench/java/ConsumerGroups.java` describes the load. The group is stable when the members' rebalance
//! listeners hold all partitions, in shares that differ by at most one.

use super::groups::{Benchmark, Case, Runs};
use super::options::Options;
use super::report::Line;
use super::targets::{self, Limit};
use super::{Outcome, Programs};

const MEMBERS: u64 = 100;
const PARTITIONS: u64 = 1000;
/// The joins of one run.
const JOINS: u64 = 10;
/// The default number of kills, because the client's backoff makes single runs differ widely.
const KILLS: usize = 3;
/// With the default of 5 s, the wait for the next heartbeats would hide any difference between the brokers.
const HEARTBEAT_MS: u64 = 500;

/// Measures the group if it is selected, and writes its results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    if !options.selects_consumer_groups() {
        return Ok(());
    }
    let (partitions, members) = (PARTITIONS / options.divisor(), MEMBERS / options.divisor());
    let size = format!("--partitions {partitions} --members {members} --joins {JOINS}");
    let benchmark = Benchmark {
        title: "consumer groups",
        name: "consumer-groups",
        source: "ConsumerGroups.java",
        settings: vec![
            format!("group.consumer.heartbeat.interval.ms={HEARTBEAT_MS}"),
            format!("group.consumer.min.heartbeat.interval.ms={HEARTBEAT_MS}"),
            "group.consumer.assignment.interval.ms=0".to_string(),
        ],
        load: Case {
            name: "join",
            arguments: format!("--topic joins {size} --heartbeat-ms {HEARTBEAT_MS}"),
            runs: 1,
            field: "stable_ms",
            label: "until stable, ms",
        },
        kill: Case {
            name: "coordinator killed",
            arguments: "--topic kills --partitions 1".to_string(),
            runs: KILLS,
            field: "resumed_ms",
            label: "until a commit succeeds, ms",
        },
        verdicts,
    };
    benchmark.measure(options, programs)
}

fn verdicts(ours: &Runs, theirs: &Runs) -> Vec<Line> {
    let (ratio, resumed) = (|field| ours.ratio(theirs, field), ours.resumed_seconds());
    vec![
        targets::line("join", "time until stable over Kafka's", Limit::AtMost(1.0), ratio("stable_ms")),
        targets::line("join", "broker CPU over Kafka's", Limit::AtMost(0.33), ratio("broker_cpu")),
        targets::line("coordinator killed", "seconds until a commit succeeds", Limit::AtMost(1.0), resumed),
    ]
}
