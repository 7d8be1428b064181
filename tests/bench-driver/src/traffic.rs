//! Runs all workloads with traffic on one cluster: warms it up, then measures one partition count at a time.
//!
//! The cluster has one topic at a time, so a case does not pay for the partitions of another, and the disk
//! holds only that topic's records.
//!
//! The producers are those of the comparison, with their default `linger.ms`. Unlike there, a rate does not
//! wait for writeback, and a latency ends at the acknowledgement.

use super::Programs;
use super::clients::{Clients, Task};
use super::cluster::Cluster;
use super::machine::{back_page_cache, back_page_cache_of, settle, wait_until_quiet_for};
use super::options::Options;
use super::results::Results;
use super::sample::{Metric, Sample};
use super::steady::{self, ROUND_SECONDS, WarmUp};
use super::workloads::{Case, JAVA, Kind, Library, System, Traffic};
use std::num::NonZeroUsize;
use std::time::Duration;

const WARM_UP_PARTITIONS: u64 = 100;
/// The rate of the first round of a warm-up, in records per second.
const WARM_UP_RATE: u64 = 5000;
/// The partitions of the busy topic of `idle-partitions`.
const BUSY_PARTITIONS: u64 = 3;
/// The default runs on each side of `idle-partitions`, because single runs can differ by its whole target.
const IDLE_PARTITIONS_RUNS: usize = 3;
/// The duration of the writes before a catch-up read, as a multiple of the duration of a run.
const BACKLOG_FACTOR: u64 = 2;
/// The longest wait for an idle machine before a run. Three idle JVMs may never become idle enough.
pub(super) const QUIET_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest wait for the background work that follows the creation of a topic.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(30);
/// From this number of partitions on, brokers are still busy when a topic's first records are acknowledged.
const LARGE_TOPIC_PARTITIONS: u64 = 5000;

/// Starts a cluster and measures `cases`, which all have the same number of nodes.
pub(super) fn measure(
    system: System,
    cases: &[Case],
    options: &Options,
    programs: &Programs,
    clients: &mut Clients,
    results: &mut Results,
) -> Result<(), String> {
    let (implementation, mode) = system.launch();
    let cluster = Cluster::start_with(cases[0].nodes, implementation, mode, programs, |node| {
        // Without this, the files of a deleted topic would be deleted a minute later, during another run.
        node.set("log.segment.delete.delay.ms=1000");
        crate::broker::limit_connections(node);
    })?;
    let mut runner = Runner { system, cluster, options, programs, clients, results };
    runner.warm_up(cases)?;
    let mut cases = cases.to_vec();
    // `idle-partitions` is first among its partition count, because it also measures without that topic.
    cases.sort_by_key(|case| (case.partitions, case.workload.kind != Kind::IdlePartitions));
    let mut previous: Option<String> = None;
    for cases in cases.chunk_by(|one, other| one.partitions == other.partitions) {
        if let Some(topic) = previous {
            runner.delete(&topic)?;
        }
        let topic = format!("keyed{}", cases[0].partitions);
        runner.measure_topic(&topic, cases)?;
        previous = Some(topic);
    }
    Ok(())
}

struct Runner<'a> {
    system: System,
    cluster: Cluster,
    options: &'a Options,
    programs: &'a Programs,
    clients: &'a mut Clients,
    results: &'a mut Results,
}

impl Runner<'_> {
    /// Runs traffic until the JIT compilers of Kafka and of the Java client no longer raise the rate.
    fn warm_up(&mut self, cases: &[Case]) -> Result<(), String> {
        let uses = |wanted| cases.iter().any(|case| case.library() == Some(wanted));
        let java_is_cold = uses(Library::Java) && !self.clients.java_is_running();
        if self.options.quick {
            return Ok(());
        }
        let (topic, partitions) = ("warmup", WARM_UP_PARTITIONS);
        self.create(topic, partitions)?;
        let task = |library| {
            let traffic = Traffic { library, consumers: 1, ..JAVA };
            Task { traffic, topic, partitions, rate: 0, seconds: ROUND_SECONDS }
        };
        let round = task(if uses(Library::Java) { Library::Java } else { Library::Librdkafka });
        // A JIT compiler discards compiled code when it meets a new path, so the other loads come first.
        self.run(Task { rate: WARM_UP_RATE, ..round })?;
        if self.system == System::Kafka && uses(Library::Java) && uses(Library::Librdkafka) {
            self.run(task(Library::Librdkafka))?;
        }
        if java_is_cold || self.system == System::Kafka {
            let mut rates = Vec::new();
            while steady::state(&rates) == WarmUp::Rising {
                rates.push(self.run(round)?.metric(Metric::Megabytes).unwrap_or(0.0));
            }
            self.results.add_warm_up(self.system, &cases[0], Metric::Megabytes, &rates);
        }
        self.delete(topic)
    }

    /// Creates a topic and measures the cases with its partition count.
    fn measure_topic(&mut self, topic: &str, cases: &[Case]) -> Result<(), String> {
        let (partitions, seconds) = (cases[0].partitions, self.options.seconds());
        if cases[0].workload.kind == Kind::IdlePartitions {
            let busy = Task { traffic: JAVA, topic: "busy", partitions: BUSY_PARTITIONS, rate: 0, seconds };
            self.create(busy.topic, busy.partitions)?;
            self.measure_case(Case { partitions: 0, ..cases[0] }, busy, IDLE_PARTITIONS_RUNS)?;
            self.create(topic, partitions)?;
            self.measure_case(cases[0], busy, IDLE_PARTITIONS_RUNS)?;
            self.delete(busy.topic)?;
        } else {
            self.create(topic, partitions)?;
        }
        for case in cases {
            let Kind::Traffic(traffic) = case.workload.kind else { continue };
            if traffic.catch_up {
                self.run(Task {
                    traffic: JAVA,
                    topic,
                    partitions,
                    rate: 0,
                    seconds: seconds * BACKLOG_FACTOR,
                })?;
            }
            self.measure_case(*case, Task { traffic, topic, partitions, rate: case.rate, seconds }, 1)?;
        }
        Ok(())
    }

    /// Records the runs of a case. A failed run is an error only if a broker has exited.
    fn measure_case(&mut self, case: Case, task: Task, default_runs: usize) -> Result<(), String> {
        for _ in 0..self.options.pairs.map_or(default_runs, NonZeroUsize::get) {
            let outcome = self.isolate(task).and_then(|()| self.run(task));
            self.results.add(case, self.system, outcome);
            self.cluster.check()?;
        }
        Ok(())
    }

    /// Isolates the next run from the earlier ones.
    fn isolate(&self, task: Task) -> Result<(), String> {
        settle();
        if task.traffic.catch_up {
            let dir = self.programs.scratch.display().to_string();
            self.cluster.generate("evict", &[("dir", &dir)], self.programs)?;
        }
        wait_until_quiet_for(QUIET_TIMEOUT);
        match task.rate {
            _ if self.options.quick => {}
            0 => back_page_cache(&self.programs.scratch),
            // Up to three replicas write each record of 1 KiB, and the clients also need memory.
            rate => back_page_cache_of(&self.programs.scratch, (rate * (task.seconds + 1) * 4096) as usize),
        }
        Ok(())
    }

    fn run(&mut self, task: Task) -> Result<Sample, String> {
        self.clients.run(task, &self.cluster, self.programs)
    }

    fn create(&self, topic: &str, partitions: u64) -> Result<(), String> {
        self.cluster.create(topic, partitions, self.programs)?;
        if partitions >= LARGE_TOPIC_PARTITIONS {
            settle();
            wait_until_quiet_for(BACKGROUND_TIMEOUT);
        }
        Ok(())
    }

    fn delete(&self, topic: &str) -> Result<(), String> {
        self.cluster.delete(topic, self.programs)
    }
}
