//! Runs a row's load until the JIT compilers of Kafka and of the Java client are nearly idle.
//!
//! The records per CPU second cannot show that: at a fixed rate they are level while the cores are saturated.

use super::record::Figures;
use super::rows::{Load, Row, WARM_UP};
use super::run::Run;
use super::subject::Subject;
use crate::usage::{self, SECONDS_PER_TICK};
use crate::workloads::{Library, System};
use std::time::{Duration, Instant};

/// The duration of each run of a warm-up.
pub(super) const SECONDS: u64 = 3;
/// The share of a core below which the compiler threads of one JVM are nearly idle.
const COMPILER_LOAD_MAX: f64 = 0.1;
/// The timeout for a row's warm-up, and for each node of a new cluster.
const TIMEOUT: Duration = Duration::from_secs(50);

/// Warms up the JVMs of a run. Returns false after a timeout.
pub(super) fn before(run: &mut Run) -> Result<bool, String> {
    let mut run = Run { subject: run.subject, clients: run.clients, is_warm_up: true, ..*run };
    if run.subject.system.is_kafka() {
        let (row, mut is_warm) = (run.row, true);
        if std::mem::take(&mut run.subject.is_new) {
            run.row = Row { nodes: row.nodes, library: row.stock_library(), ..WARM_UP };
            is_warm = repeat(&mut run, TIMEOUT * row.nodes as u32)?;
            run.row = row;
        }
        // Background work runs alone before it runs beside the producer.
        if matches!(row.load, Load::Beside(_)) { Ok(is_warm) } else { repeat(&mut run, TIMEOUT) }
    } else if run.row.library == Library::Java && !run.clients.java_is_running() {
        // Another node takes the load, so that the measured one stays new.
        let mut other = Subject::start(System::NoFsync, &run.subject.dirs, &[], run.programs)?;
        repeat(&mut Run { subject: &mut other, ..run }, TIMEOUT)
    } else {
        Ok(true)
    }
}

fn repeat(run: &mut Run, timeout: Duration) -> Result<bool, String> {
    let ticks = |run: &Run| {
        let pids = run.subject.cluster.pids().into_iter().chain(run.clients.java_pid());
        Vec::from_iter(pids.map(usage::compiler_ticks))
    };
    let (began, mut is_warm) = (Instant::now(), false);
    while !is_warm && began.elapsed() < timeout {
        let before = ticks(run);
        run.measure(&Figures(Vec::new()))?;
        // The first run can start the Java client.
        is_warm = ticks(run).into_iter().zip(before.into_iter().chain([0])).all(|(after, before)| {
            after.saturating_sub(before) as f64 * SECONDS_PER_TICK < COMPILER_LOAD_MAX * SECONDS as f64
        });
    }
    println!("warm-up, {}: {} s", run.subject.system.label(), began.elapsed().as_secs());
    Ok(is_warm)
}
