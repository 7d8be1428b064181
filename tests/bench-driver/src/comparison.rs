//! Compares Tidemark's defaults with Apache Kafka's, in long runs on the local disk.
//!
//! Each system has one cluster at a time, which the rows share. A row runs in pairs, and the systems take
//! turns to be first. Each pair is saved at once, so a later command can continue a row.

mod figures;
mod record;
pub(super) mod rows;
mod run;
mod subject;
mod tables;
mod verdicts;

use super::clients::Clients;
use super::options::Options;
use super::steady::{self, WarmUp};
use super::workloads::{Library, System};
use super::{Outcome, Programs, cargo, page, report, report_dir, summary, tls};
use record::{Record, Store};
use rows::{Kind, Row};
use std::num::NonZeroUsize;
use std::time::Instant;
use subject::Subject;

/// The name of the group, and of its section in the results.
pub(super) const NAME: &str = "comparison";
const PAIRS: usize = 3;
/// The rounds of warm-up for a JVM that has run the same kind of load before.
const SHORT_WARM_UP_ROUNDS: usize = 2;

/// Measures the selected rows, and writes the results.
pub(super) fn measure(options: &Options, programs: &Programs) -> Outcome {
    let rows = options.comparison_rows();
    if rows.is_empty() {
        return Ok(());
    }
    let is_available = |system: &System| !system.is_kafka() || programs.kafka.is_some();
    let systems: Vec<System> = options.compared_systems().into_iter().filter(is_available).collect();
    let publishes = options.publishes_comparison() && programs.kafka.is_some();
    let store = Store::new(&report_dir().join(NAME), publishes.then_some(&programs.setup.commit));
    let has_tls = rows.iter().any(|row| row.traffic.tls);
    if has_tls {
        tls::create(&programs.scratch)?;
    }
    let (clients, subjects, warm) = Default::default();
    let mut runner = Runner { options, programs, systems, has_tls, clients, subjects, warm };
    let (mut records, mut failed) = (Vec::new(), Vec::new());
    for row in rows {
        println!("\n── {} ──", row.label());
        let new = Record::new(row, options.seconds_or(row.seconds()), programs);
        let (mut record, began) = (store.resume(new), Instant::now());
        if let Err(why) = runner.complete(&mut record, &store) {
            println!("failed: {why}");
            failed.push(row.name);
            // The next row starts new clusters.
            runner.subjects.clear();
        }
        println!("{} took {} s", row.label(), began.elapsed().as_secs());
        records.push(record);
    }
    drop(runner);
    if publishes {
        records = store.longest_of_each_row(programs);
    }
    records.retain(|record| !record.pairs.is_empty());
    write(&records, publishes)?;
    if failed.is_empty() { Ok(()) } else { Err(format!("not measured: {}", failed.join(" "))) }
}

/// Prints the results and writes them to the report. With `publishes` and all rows, it updates the manual.
fn write(records: &[Record], publishes: bool) -> Outcome {
    if records.is_empty() {
        return Ok(());
    }
    let verdicts = verdicts::table(records);
    for table in tables::all(records, &System::ALL).iter().map(|(_, table)| table).chain([&verdicts]) {
        print!("\n{}", report::aligned(table));
    }
    let text = format!("{}\n{}", tables::section(records, &System::ALL), report::markdown(&verdicts));
    summary::write(&report_dir().join(format!("{NAME}.md")), &text)?;
    let is_missing = |name: &&str| records.iter().all(|record| record.row.name != *name);
    let missing: Vec<&str> = rows::ROWS.iter().map(|row| row.name).filter(is_missing).collect();
    if publishes && missing.is_empty() {
        tables::publish(&cargo::root(), records)?;
        println!("\nUpdated the section {NAME} of {}.", page::with_section(NAME));
    } else if publishes {
        println!("\nThe manual is updated when these rows are also measured: {}", missing.join(" "));
    }
    Ok(())
}

struct Runner<'a> {
    options: &'a Options,
    programs: &'a Programs,
    systems: Vec<System>,
    has_tls: bool,
    clients: Clients,
    /// The clusters of the last row, in the order of `systems`. They are suspended between runs.
    subjects: Vec<Subject>,
    /// The rows that those clusters have run.
    warm: Vec<Row>,
}

impl Runner<'_> {
    /// Measures and saves the pairs that the record lacks.
    fn complete(&mut self, record: &mut Record, store: &Store) -> Outcome {
        let (row, seconds, programs) = (record.row, record.seconds, self.programs);
        let pairs = record.pairs.len()..self.options.pairs.map_or(PAIRS, NonZeroUsize::get);
        if pairs.is_empty() {
            return Ok(());
        }
        self.start_clusters(row.nodes)?;
        if !self.options.quick {
            record.is_steady &= self.warm_up(&row)?;
        }
        for number in pairs {
            let mut pair = run::limits(&row, seconds, &mut self.clients, programs)?;
            for turn in 0..self.subjects.len() {
                let at = (number + turn) % self.subjects.len();
                let subject = &mut self.subjects[at];
                let sample = subject.with_topic(&row, programs, |subject| {
                    run::measure(&row, seconds, subject, &mut self.clients, programs)
                })?;
                println!(
                    "pair {}, {}: {}",
                    number + 1,
                    subject.system.label(),
                    tables::of_run(&row, &sample)
                );
                pair[subject.system.label()] = sample.0;
            }
            record.pairs.push(pair);
            store.save(record)?;
        }
        Ok(())
    }

    fn start_clusters(&mut self, nodes: usize) -> Outcome {
        if self.subjects.first().is_some_and(|subject| subject.cluster.pids().len() == nodes) {
            return Ok(());
        }
        self.subjects.clear();
        self.warm.clear();
        for system in &self.systems {
            self.subjects.push(Subject::start(*system, nodes, self.has_tls && nodes == 1, self.programs)?);
        }
        Ok(())
    }

    /// Runs the row's load until the JIT compilers of Kafka and of the Java client no longer lower the CPU
    /// time per record. Returns false if a warm-up reached its limit first.
    fn warm_up(&mut self, row: &Row) -> Result<bool, String> {
        let programs = self.programs;
        let paths = |row: &Row| (row.traffic.library, row.traffic.tls, row.traffic.end_to_end);
        let is_new = !self.warm.iter().any(|other| paths(other) == paths(row));
        let is_java = row.traffic.library == Library::Java;
        if is_new && is_java && row.kind == Kind::Rate {
            // The discarding broker has old API versions, which would make the JVM recompile during a pair.
            run::client_limit(row, 1, &mut self.clients, programs)?;
        }
        // The Java client warms up with Kafka, or else with the first system.
        let with_client = self.systems.iter().position(|system| *system == System::Kafka).unwrap_or(0);
        let mut is_steady = true;
        for (at, subject) in self.subjects.iter_mut().enumerate() {
            let has_jvm = subject.system.is_kafka() || (is_java && at == with_client);
            let is_done = |figures: &[f64]| match (has_jvm, is_new) {
                (true, true) => steady::state(figures) != WarmUp::Rising,
                (true, false) => figures.len() >= SHORT_WARM_UP_ROUNDS,
                (false, _) => figures.len() >= usize::from(is_new),
            };
            let mut figures = Vec::new();
            if is_done(&figures) {
                continue;
            }
            subject.with_topic(row, programs, |subject| {
                while !is_done(&figures) {
                    figures.push(run::warm_up_round(row, subject, &mut self.clients, programs)?);
                }
                Ok(())
            })?;
            is_steady &= steady::state(&figures) != WarmUp::LimitReached;
            let figures: Vec<String> = figures.into_iter().map(report::number).collect();
            println!("warm-up, {}: {} records per CPU second", subject.system.label(), figures.join(", "));
        }
        self.warm.push(*row);
        Ok(is_steady)
    }
}
