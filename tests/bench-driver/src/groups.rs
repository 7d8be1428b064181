//! What the benchmarks of consumer groups and share groups have in common. A Java program runs a load on
//! three nodes, first undisturbed and then while it kills a coordinator.
//!
//! The coordinators' topics have three replicas. Tidemark fsyncs them, and Kafka does not. The broker CPU is
//! that of all three nodes during a whole run.

use super::clients::spawn_java;
use super::cluster::Cluster;
use super::options::Options;
use super::report::{self, Line};
use super::run::Measured;
use super::sample::{Sample, Spread};
use super::summary::Group;
use super::workloads::System;
use super::{Outcome, Programs, targets};
use std::num::NonZeroUsize;

pub(super) const NODES: usize = 3;

/// The fields of every undisturbed run, each after its label.
const COSTS: [(&str, &str); 4] = [
    ("duration of a run, s", "seconds"),
    ("broker CPU in a run, s", "broker_cpu"),
    ("client CPU in a run, s", "client_cpu"),
    ("CPU of other processes in a run, s", "other_cpu"),
];

/// The benchmark of one kind of group.
pub(super) struct Benchmark {
    pub(super) title: &'static str,
    /// The name of its file in the report.
    pub(super) name: &'static str,
    /// The program in `tests/bench/java`.
    pub(super) source: &'static str,
    /// Broker settings, as `name=value`.
    pub(super) settings: Vec<String>,
    pub(super) load: Case,
    pub(super) kill: Case,
    /// The lines of the targets, from the runs of Tidemark and of Kafka.
    pub(super) verdicts: fn(&Runs, &Runs) -> Vec<Line>,
}

/// One kind of run.
pub(super) struct Case {
    pub(super) name: &'static str,
    /// The options of the program, other than `--brokers` and `--kill`.
    pub(super) arguments: String,
    /// The number of runs without `--pairs`.
    pub(super) runs: usize,
    /// The field of the program's output that has the result.
    pub(super) field: &'static str,
    /// The description of that field in the table.
    pub(super) label: &'static str,
}

/// The runs on one system.
#[derive(Default)]
pub(super) struct Runs {
    loads: Vec<Sample>,
    kills: Vec<Sample>,
}

impl Runs {
    /// The median of a field in the undisturbed runs, divided by that of `other`.
    pub(super) fn ratio(&self, other: &Runs, field: &str) -> Option<f64> {
        Some(spread(&self.loads, field)?.median / spread(&other.loads, field)?.median)
    }

    /// The median time from a kill until the client's next success.
    pub(super) fn resumed_seconds(&self) -> Option<f64> {
        Some(spread(&self.kills, "resumed_ms")?.median / 1000.0)
    }
}

impl Benchmark {
    /// Measures both systems, and writes the results.
    pub(super) fn measure(&self, options: &Options, programs: &Programs) -> Outcome {
        let ours = self.runs(System::Tidemark, options, programs)?;
        let theirs = programs.kafka.as_ref().map(|_| self.runs(System::Kafka, options, programs));
        let theirs = theirs.transpose()?.unwrap_or_default();
        let mut verdicts = (self.verdicts)(&ours, &theirs);
        verdicts.insert(0, targets::HEAD.iter().map(|column| column.to_string()).collect());
        let tables = [verdicts, self.figures(&ours, &theirs)];
        let setup = programs.setup.of_group(&Measured { kafka: theirs.loads, ..Measured::default() });
        Group { name: self.name, setup, tables: &tables }.report()
    }

    fn runs(&self, system: System, options: &Options, programs: &Programs) -> Result<Runs, String> {
        println!("\n── {}, {} ──", self.title, system.label());
        let (implementation, mode) = system.launch();
        let mut cluster = Cluster::launch(NODES, implementation, mode, programs, |node| {
            node.set(&format!("offsets.topic.replication.factor={NODES}"));
            self.settings.iter().for_each(|setting| node.set(setting));
        })?;
        let mut java = spawn_java(self.source, programs)?;
        let [load, kill] = [&self.load, &self.kill]
            .map(|case| format!("--brokers {} {}", cluster.bootstrap(), case.arguments));
        if !options.quick {
            // Warms up the JIT compilers of the client and of Kafka.
            java.run(&load, &cluster)?;
        }
        let mut runs = Runs::default();
        for _ in 0..options.pairs.map_or(self.load.runs, NonZeroUsize::get) {
            runs.loads.push(java.run(&load, &cluster)?);
        }
        for _ in 0..options.pairs.map_or(self.kill.runs, NonZeroUsize::get) {
            let pids = cluster.pids().iter().map(u32::to_string).collect::<Vec<_>>().join(",");
            let sample = java.run(&format!("{kill} --kill {pids}"), &cluster)?;
            cluster.restart_victim(&sample, true)?;
            cluster.check()?;
            runs.kills.push(sample);
        }
        Ok(runs)
    }

    fn figures(&self, ours: &Runs, theirs: &Runs) -> Vec<Line> {
        let line = |case: &Case, label: &str, field: &str, samples: [&[Sample]; 2]| {
            let [ours, theirs] =
                samples.map(|runs| spread(runs, field).map_or("–".to_string(), report::spread));
            vec![case.name.to_string(), label.to_string(), ours, theirs]
        };
        let mut lines = vec![["case", "metric", "Tidemark", "Apache Kafka"].map(str::to_string).to_vec()];
        for (label, field) in [(self.load.label, self.load.field)].into_iter().chain(COSTS) {
            lines.push(line(&self.load, label, field, [&ours.loads, &theirs.loads]));
        }
        lines.push(line(&self.kill, self.kill.label, self.kill.field, [&ours.kills, &theirs.kills]));
        lines
    }
}

fn spread(samples: &[Sample], field: &str) -> Option<Spread> {
    Spread::of_values(samples.iter().filter_map(|sample| sample.0[field].as_f64()).collect())
}
