//! Measures the repair of one of three nodes, whose journal has a changed bit after a power loss.

use super::files::{self, FramePart};
use super::{RECORD_BYTES, Size, Tables};
use crate::cluster::Cluster;
use crate::machine::{settle, wait_until_quiet};
use crate::restart::TOPIC_PARTITIONS;
use crate::run::generate;
use crate::targets::{self, Limit};
use crate::workloads::System;
use crate::{Outcome, Programs, scale};
use std::time::Instant;

const NODES: usize = 3;
/// The index of the node that loses power.
const VICTIM: usize = 2;
/// The value size of the records that only the journal has, and how often each partition gets one.
const SMALL_BYTES: u64 = 100;
const JOURNAL_ROUNDS: usize = 3;
const COPIED_METRIC: &str = "tidemark_topic_replication_bytes_in_total";
const PARTS: [(&str, FramePart); 2] = [("a record", FramePart::Record), ("an entry", FramePart::Entry)];

struct Repair {
    /// The time until all replicas are in sync.
    seconds: f64,
    copied_percent: f64,
}

pub(super) fn measure(size: Size, runs: usize, programs: &Programs, tables: &mut Tables) -> Outcome {
    let runs: Vec<Vec<Repair>> = (0..runs).map(|_| run(size, programs)).collect::<Result<_, _>>()?;
    for (at, (label, _)) in PARTS.into_iter().enumerate() {
        let case =
            format!("{} MB in {} partitions, a changed bit in {label}", size.megabytes, size.partitions);
        let seconds = tables.own_figure(&case, "until in sync, s", runs.iter().map(|run| run[at].seconds));
        let copied = runs.iter().map(|run| run[at].copied_percent);
        let copied = tables.own_figure(&case, "copied, % of the data", copied);
        tables.verdicts.extend([
            targets::line(&case, "seconds until all replicas are in sync", Limit::AtMost(30.0), seconds),
            targets::line(&case, "% of the data that is copied", Limit::Below(1.0), copied),
        ]);
    }
    Ok(())
}

/// Starts a cluster, and measures one repair for each of [`PARTS`].
fn run(size: Size, programs: &Programs) -> Result<Vec<Repair>, String> {
    println!("\n── a corrupt journal with {} partitions ──", size.partitions);
    let (implementation, mode) = System::Tidemark.launch();
    let mut cluster = Cluster::start_with(NODES, implementation, mode, programs, |node| {
        crate::broker::limit_open_files(node, scale::OPEN_FILES_MAX);
    })?;
    cluster.ready(size.partitions, NODES as u64, programs)?;
    let topics = size.partitions.div_ceil(TOPIC_PARTITIONS);
    let each = size.partitions / topics;
    let produce = |cluster: &Cluster, count: u64, bytes: u64| -> Outcome {
        for topic in 0..topics {
            let brokers = cluster.bootstrap();
            let words = format!(
                "produce --brokers {brokers} --topic ready-{topic} --partitions {each} --count {count} \
                 --size {bytes}"
            );
            generate(programs, &words.split(' ').map(str::to_string).collect::<Vec<_>>())?;
        }
        Ok(())
    };
    produce(&cluster, size.records() / topics, RECORD_BYTES)?;
    let dir = cluster.node(VICTIM).data();
    let mut repairs = Vec::new();
    for (_, part) in PARTS {
        // After a clean restart the first append of each log fsyncs its segment, and later ones use the
        // journal.
        cluster.node(VICTIM).terminate()?;
        restart(&mut cluster, programs)?;
        produce(&cluster, each, SMALL_BYTES)?;
        let fsynced = files::segment_sizes(&dir)?;
        (0..JOURNAL_ROUNDS).try_for_each(|_| produce(&cluster, each, SMALL_BYTES))?;
        cluster.node(VICTIM).ensure_killed();
        // These are acknowledged once the node has left every ISR.
        produce(&cluster, each, SMALL_BYTES)?;
        files::lose_power(&dir, &fsynced)?;
        files::corrupt_journal(&dir, part)?;
        settle();
        files::evict(&dir)?;
        wait_until_quiet();
        let seconds = restart(&mut cluster, programs)?;
        let copied = scale::metric_sum(cluster.node(VICTIM).addr(), COPIED_METRIC)?;
        let copied_percent = 100.0 * copied / fsynced.values().sum::<u64>() as f64;
        repairs.push(Repair { seconds, copied_percent });
    }
    Ok(repairs)
}

/// Starts the stopped node, and returns the seconds until all replicas are in sync.
fn restart(cluster: &mut Cluster, programs: &Programs) -> Result<f64, String> {
    let began = Instant::now();
    cluster.node(VICTIM).start()?;
    let rejoined = cluster.generate("rejoined", &[], programs);
    cluster.check()?;
    rejoined.map(|_| began.elapsed().as_secs_f64())
}
