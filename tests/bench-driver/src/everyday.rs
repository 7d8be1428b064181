//! Measures ordinary loads whose results depend on the disk, on the local disk or on a model of a volume.
//!
//! A round measures the device and then each system. The systems take turns to be first, and the clusters of
//! the other systems are suspended.

mod background;
mod publish;
mod record;
pub(super) mod rows;
mod run;
mod subject;
mod table;
mod warm_up;

use super::clients::Clients;
use super::options::Options;
use super::volume::Volume;
use super::workloads::System;
use super::{Outcome, Programs, cargo, device, page, report_dir, summary};
use record::Record;
use rows::{Load, Row};
use run::Run;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Instant;
use subject::Subject;

/// The name of the group.
pub(super) const NAME: &str = "everyday";
const ROUNDS: usize = 3;
/// The order of the first round. Kafka is first, because it most often makes a row halve its rate.
const ORDER: [System; 5] =
    [System::Kafka, System::Tidemark, System::Baseline, System::NoFsync, System::KafkaFsync];

/// Measures the selected rows, and rewrites the report after each.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    let rows = options.everyday_rows();
    let is_available = |system: System| !system.is_kafka() || programs.kafka.is_some();
    let systems = Vec::from_iter(ORDER.into_iter().filter(|it| options.measures(*it) && is_available(*it)));
    if rows.is_empty() || systems.is_empty() {
        return Ok(());
    }
    let disk = if options.volume.is_selected { "volume" } else { "local" };
    let path = report_dir().join(format!("{NAME}-{disk}.md"));
    std::fs::create_dir_all(report_dir()).map_err(|why| format!("{}: {why}", path.display()))?;
    let rounds = options.pairs.map_or(ROUNDS, NonZeroUsize::get);
    let (clients, suspended, dirs, volumes) = Default::default();
    let mut runner = Runner { options, programs, systems, rounds, clients, suspended, dirs, volumes };
    let (mut records, mut failed, mut text) = (Vec::new(), Vec::new(), String::new());
    // Three nodes take seconds to resume, so their rows on one topic share each round.
    for rows in rows.chunk_by(|a, b| a.nodes > 1 && (a.nodes, a.partitions) == (b.nodes, b.partitions)) {
        let names = Vec::from_iter(rows.iter().map(Row::label)).join(" ");
        println!("\n── {names} ──");
        runner.provide_disks(rows[0].nodes)?;
        let (first, began) = (records.len(), Instant::now());
        records.extend(rows.iter().map(|row| Record::new(*row)));
        runner.complete(&mut records[first..])?;
        failed.extend((!records[first].failed.is_empty()).then_some(names));
        println!("took {} s", began.elapsed().as_secs());
        text = format!("{}\n\n{}", runner.setup(), table::markdown(&records));
        summary::write(&path, &text)?;
    }
    println!("\n{text}\nThe table is in {}.", path.display());
    if let Some(disk) = options.volume.published_name().filter(|_| options.publishes_everyday()) {
        publish::sections(&cargo::root(), disk, &runner.setup(), records)?;
    }
    if failed.is_empty() { Ok(()) } else { Err(format!("not measured: {}", failed.join(" "))) }
}

struct Runner<'a> {
    options: &'a Options,
    programs: &'a Programs,
    systems: Vec<System>,
    rounds: usize,
    clients: Clients,
    suspended: Vec<Subject>,
    /// The directory for each node's data. All systems use the same ones.
    dirs: Vec<PathBuf>,
    /// The last field, so that the brokers exit before their volumes are unmounted.
    volumes: Vec<Volume>,
}

impl Runner<'_> {
    fn setup(&self) -> String {
        let (setup, has) = (&self.programs.setup, |system| self.systems.contains(&system));
        let mut parts = vec![setup.machine.clone(), self.options.volume.description()];
        parts.extend([
            setup.peer(self.systems.iter().any(|it| it.is_kafka()), false),
            setup.commits(has(System::Baseline)),
        ]);
        parts.extend(self.options.settings.iter().map(|setting| format!("`{setting}`")));
        parts.extend(self.options.quick.then(|| "reduced loads without a warm-up".to_string()));
        format!("{}{}; rounds: {}.", page::SETUP, parts.join("; "), self.rounds)
    }

    /// Provides a directory for each node. The rows are in the order of their node counts.
    fn provide_disks(&mut self, nodes: usize) -> Outcome {
        while self.dirs.len() < nodes {
            self.suspended.clear();
            if self.options.volume.is_selected {
                let name = format!("bench-volume-{}-{}", std::process::id(), self.dirs.len() + 1);
                self.volumes.push(self.options.volume.mount(&cargo::target_dir().join(name))?);
            }
            self.dirs.push(self.volumes.last().map_or(&self.programs.scratch, |volume| &volume.path).clone());
        }
        Ok(())
    }

    /// Measures all rounds of rows that have the same nodes and partitions.
    fn complete(&mut self, records: &mut [Record]) -> Outcome {
        let mut order = self.systems.clone();
        for round in 0..self.rounds {
            for record in records.iter_mut() {
                record.limits.push(run::limits(record.row.load, &self.dirs[0], self.programs)?);
            }
            // A halved rate discards the row's runs, so a system can run more than once in a round.
            while let Some(&system) = order.iter().find(|it| records.iter().any(|of| of.lacks(**it, round))) {
                if let Err(why) = self.measure_system(system, round, records) {
                    println!("{} failed: {why}", system.label());
                    records.iter_mut().for_each(|record| record.failed.push(system));
                }
                self.dirs.iter().try_for_each(|dir| device::write_out(dir))?;
            }
            order.rotate_left(1);
        }
        Ok(())
    }

    /// Resumes or starts the system's cluster, and measures the runs that the round lacks.
    fn measure_system(&mut self, system: System, round: usize, records: &mut [Record]) -> Outcome {
        let (options, programs, row) = (self.options, self.programs, records[0].row);
        // A new Kafka node would measure its JIT compiler.
        let is_reused = system.is_kafka() || !row.has_new_node();
        let mut subject = match self.suspended.iter().position(|it| is_reused && it.system == system) {
            Some(at) => self.suspended.swap_remove(at).resume(programs)?,
            None => Subject::start(system, &self.dirs, &options.settings, programs)?,
        };
        let outcome = records.iter_mut().try_for_each(|record| {
            while record.lacks(system, round) {
                let clients = &mut self.clients;
                let mut run = Run {
                    row: record.current(),
                    subject: &mut subject,
                    clients,
                    options,
                    programs,
                    is_warm_up: false,
                };
                if round == 0 && record.row == row && record.halvings == 0 && !options.quick {
                    record.is_steady &= warm_up::before(&mut run)?;
                }
                let figures = run.measure(&record.limits[round])?;
                println!("{}, round {}, {}: {figures}", record.row.name, round + 1, system.label());
                if !record.add(system, figures)
                    && let Load::Latency { rate } = record.current().load
                {
                    println!("the run was short of CPU, so the row restarts at {rate} records a second");
                }
            }
            Ok(())
        });
        // The exit of a broker explains more than the client's error.
        subject.cluster.check().and(outcome)?;
        if is_reused {
            self.suspended.push(subject.suspend(programs)?);
        }
        Ok(())
    }
}
