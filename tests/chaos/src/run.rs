//! The phases of a run.
//!
//! ```text
//! form the cluster ─▶ run clients under faults ─▶ heal: in sync within a minute ─▶ drain producers
//!     ─▶ read all topics ─▶ stop all nodes ─▶ compare replicas ─▶ merge histories ─▶ run the checkers
//! ```
//!
//! If a client fails after the faults, the topics are still read and compared, to show whether records were
//! lost. Any other failure skips the remaining phases, but the history so far is still checked.

use crate::arguments::Arguments;
use crate::clients::{self, Client, ClientTask, Library, Programs};
use crate::cluster::{Cluster, NewTopic};
use crate::event_log::now_ns;
use crate::fault::Fault;
use crate::gaps::{self, Gaps};
use crate::interrupt::Interrupt;
use crate::nemesis::{InjectedFault, Nemesis};
use crate::plan::{self, Plan, Step};
use crate::report::Report;
use crate::resources::RunResources;
use crate::security::Security;
use crate::tools::path_error;
use crate::topics::{self, Partition};
use crate::transactions::Workloads;
use crate::{history, replicas, rotation};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// The topics, and whether each one fsyncs. The page cache survives a kill, so neither may lose records.
const TOPICS: [(&str, bool); plan::TOPICS as usize] = [("durable", true), ("page-cache", false)];

/// Timeout for the cluster to form, and to recover after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for the clients to start.
const CLIENT_START_TIMEOUT: Duration = Duration::from_secs(60);

/// The size of the group that consumes the first topic.
const MEMBERS: usize = 3;

/// The interval between checks of the clients and nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// One run.
pub struct Run<'a> {
    arguments: &'a Arguments,
    interrupt: Interrupt,
    programs: Programs,
    /// The directory for the run's files.
    files: PathBuf,
    producers: Vec<Client>,
    watchers: Vec<Client>,
    transactions: Workloads,
    /// The history files of finished clients.
    histories: Vec<PathBuf>,
    injected: Vec<InjectedFault>,
    report: Report,
}

impl<'a> Run<'a> {
    /// Creates the run's directory, deleting any files from an earlier run with the same seed.
    pub fn new(arguments: &'a Arguments, interrupt: Interrupt, files: PathBuf) -> Result<Run<'a>, String> {
        if files.exists() {
            std::fs::remove_dir_all(&files).map_err(|why| path_error(&files, why))?;
        }
        std::fs::create_dir_all(&files).map_err(|why| path_error(&files, why))?;
        let programs = Programs {
            sources: arguments.sources.clone(),
            python: arguments.python.clone(),
            jars: arguments.jars.clone(),
            franz_go: arguments.franz_go.clone(),
        };
        let clients: Vec<String> = arguments.clients.iter().map(|library| library.to_string()).collect();
        let title = format!(
            "seed {}: {} nodes{}, {} partitions per topic, {} minutes of faults, {}, {} records/s per producer",
            arguments.seed,
            arguments.nodes,
            if arguments.secure { " with SASL_SSL and ACLs" } else { "" },
            arguments.partitions(),
            arguments.minutes,
            clients.join(", "),
            arguments.rate
        );
        println!("{title}");
        let omits_gaps = !gaps::are_measurable(arguments.rate, arguments.partitions());
        let report = Report { title, omits_gaps, ..Report::default() };
        let (producers, watchers, histories, injected) = Default::default();
        let transactions = Workloads::new(arguments);
        Ok(Run {
            arguments,
            interrupt,
            programs,
            files,
            producers,
            watchers,
            transactions,
            histories,
            injected,
            report,
        })
    }

    /// Runs all phases and returns the report.
    pub fn execute(mut self, resources: &RunResources) -> Result<Report, String> {
        let names: Vec<&str> = TOPICS.iter().map(|(name, _)| *name).collect();
        let Arguments { nodes, seed, binary, .. } = self.arguments;
        let security = self.arguments.secure.then(|| Security::new(&self.files)).transpose()?;
        let cluster = Cluster::new(resources, *nodes, *seed, binary, &names, &self.files, security)?;
        let mut failures: Vec<String> = self.phases(&cluster).err().into_iter().collect();
        let clients = self.producers.drain(..).chain(self.watchers.drain(..));
        self.histories.extend(clients.map(|client| client.history.clone()));
        for result in self.transactions.check() {
            result.map_or_else(|why| failures.push(why), |summary| self.report.transactions.push(summary));
        }
        failures.extend(self.check_history().err());
        if !failures.is_empty() {
            failures.extend(cluster.save_disks(&self.files).err());
            failures.push(format!("all files are kept in {}", self.files.display()));
            self.report.failure = Some(failures.join("\n"));
        }
        self.write()?;
        Ok(self.report)
    }

    fn phases(&mut self, cluster: &Cluster) -> Result<(), String> {
        self.form(cluster)?;
        self.start_clients(cluster)?;
        self.inject_faults(cluster)?;
        println!("healed: waiting until all replicas are in sync");
        cluster.start()?;
        self.wait_until_in_sync(cluster)?;
        let drained = self.drain();
        let finished = self.transactions.finish(&self.interrupt);
        let verified =
            self.interrupt.check().and_then(|()| self.read(cluster)).and_then(|()| self.compare(cluster));
        let mut failures: Vec<String> =
            [drained, finished, verified].into_iter().filter_map(Result::err).collect();
        failures.dedup();
        if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
    }

    fn form(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.start()?;
        // A broker that knows the topics then also knows the ACLs.
        if cluster.security.is_some() {
            cluster.create_acls(RECOVERY_TIMEOUT, &self.interrupt)?;
        }
        for (name, durable) in TOPICS {
            let topic = NewTopic { name, partitions: self.arguments.partitions(), durable };
            cluster.create(topic, RECOVERY_TIMEOUT, &self.interrupt)?;
        }
        self.transactions.create_topics(cluster, RECOVERY_TIMEOUT, &self.interrupt)?;
        self.wait_until_in_sync(cluster)
    }

    /// Waits until every partition has a leader and all of its replicas are in sync.
    fn wait_until_in_sync(&self, cluster: &Cluster) -> Result<(), String> {
        let expected = TOPICS.len() * self.arguments.partitions() as usize + self.transactions.partitions();
        let mut last_state = String::new();
        let settled = self.interrupt.until("every replica is in sync", RECOVERY_TIMEOUT, || {
            cluster.check()?;
            let partitions = cluster.partitions();
            std::thread::sleep(POLL_INTERVAL);
            last_state = partitions.as_deref().map_or_else(String::clone, topics::summary);
            // The internal topics also exist if a client has used a group or a transaction.
            let all_in_sync =
                |all: Vec<Partition>| all.len() >= expected && all.iter().all(Partition::is_healthy);
            Ok(partitions.is_ok_and(all_in_sync))
        });
        settled.map_err(|why| format!("the cluster did not recover: {why}: {last_state}"))
    }

    /// Starts a producer and a tailing consumer for each library and topic, and the group members.
    fn start_clients(&mut self, cluster: &Cluster) -> Result<(), String> {
        let libraries = self.arguments.clients.clone();
        let pairs = libraries.iter().flat_map(|library| TOPICS.map(|(topic, _)| (*library, topic)));
        for (at, (library, topic)) in pairs.enumerate() {
            let (partitions, number) = (self.arguments.partitions(), at + 1);
            let watch = ClientTask { library, mode: "watch", topic, partitions, number, rate: None };
            self.report.producers.push(format!("p{number}: {library}, {topic}"));
            let produce = ClientTask { mode: "produce", rate: Some(self.arguments.rate), ..watch.clone() };
            self.watchers.push(self.programs.start(cluster, &watch, &self.files)?);
            self.producers.push(self.programs.start(cluster, &produce, &self.files)?);
        }
        if libraries.contains(&Library::Java) {
            // Only the Java client exposes the group generation.
            for number in 1..=MEMBERS {
                let (topic, _) = TOPICS[0];
                let (library, partitions) = (Library::Java, self.arguments.partitions());
                let member = ClientTask { library, mode: "member", topic, partitions, number, rate: None };
                self.watchers.push(self.programs.start(cluster, &member, &self.files)?);
            }
        }
        self.transactions.start(&self.programs, cluster, &self.files)?;
        let has_begun = |client: &Client| client.history.metadata().is_ok_and(|file| file.len() > 0);
        let (producers, interrupt) = (&mut self.producers, &self.interrupt);
        interrupt.until("all producers have started", CLIENT_START_TIMEOUT, || {
            producers.iter_mut().try_for_each(Client::check)?;
            Ok(producers.iter().all(has_begun))
        })
    }

    /// Injects faults for the configured duration, and until the certificates are rotated. An unexpected exit
    /// of a node or client ends the run.
    fn inject_faults(&mut self, cluster: &Cluster) -> Result<(), String> {
        let (interrupt, Arguments { seed, nodes, .. }) = (self.interrupt.clone(), self.arguments);
        let nemesis = Nemesis { cluster, interrupt: &interrupt, began_ns: now_ns() };
        let duration = Duration::from_secs_f64(self.arguments.minutes * 60.0);
        let end = Instant::now() + duration;
        let mut outcome = Ok(());
        std::thread::scope(|scope| {
            let follow = |lane| {
                let (nemesis, plan) = (&nemesis, Plan::new(*seed, *nodes, lane));
                let full_disks = self.arguments.full_disks == "yes";
                let wanted = move |step: &Step| full_disks || !matches!(step.fault, Fault::DiskFull(_));
                scope.spawn(move || nemesis.follow(plan.filter(wanted)))
            };
            let lanes: Vec<_> = (0..plan::lanes(*nodes)).map(follow).collect();
            let rotation = cluster.security.as_ref().map(|security| {
                scope.spawn(|| rotation::rotate_all(cluster, security, duration / 2, &interrupt))
            });
            let is_rotating = || rotation.as_ref().is_some_and(|thread| !thread.is_finished());
            while outcome.is_ok() && !interrupt.is_finished() && (Instant::now() < end || is_rotating()) {
                std::thread::sleep(POLL_INTERVAL);
                let mut clients =
                    self.producers.iter_mut().chain(&mut self.watchers).chain(self.transactions.clients());
                outcome = cluster.check().and_then(|()| clients.try_for_each(Client::check));
            }
            interrupt.finish();
            match rotation.map(|thread| thread.join().expect("a panic aborts the process")).transpose() {
                Ok(lines) => self.report.rotations = lines.unwrap_or_default(),
                Err(why) => outcome = outcome.clone().and(Err(why)),
            }
            for lane in lanes {
                match lane.join().expect("a panic aborts the process") {
                    Ok(injected) => self.injected.extend(injected),
                    Err(why) => outcome = outcome.clone().and(Err(why)),
                }
            }
        });
        outcome.and_then(|()| interrupt.check())
    }

    /// Stops the producers once their outstanding records complete, then the tailing consumers.
    fn drain(&mut self) -> Result<(), String> {
        println!("draining producers");
        self.producers.iter_mut().for_each(Client::request_stop);
        let mut messages = Vec::new();
        for producer in &mut self.producers {
            let (errors, first) = clients::errors(&producer.finish(&self.interrupt)?)?;
            self.report.client_errors += errors;
            messages.extend(first.iter().map(|error| format!("{}: {error}", producer.name)));
        }
        self.watchers.iter_mut().for_each(Client::request_stop);
        for watcher in &mut self.watchers {
            watcher.finish(&self.interrupt)?;
        }
        match self.report.client_errors {
            0 => Ok(()),
            errors => Err(format!("idempotent producers reported {errors} errors:\n{}", messages.join("\n"))),
        }
    }

    /// Reads all topics with each library.
    fn read(&mut self, cluster: &Cluster) -> Result<(), String> {
        for (at, library) in self.arguments.clients.iter().enumerate() {
            let (library, partitions, number) = (*library, self.arguments.partitions(), at + 1);
            println!("reading all topics with {library}");
            cluster.events.round("read_all", number);
            for (topic, _) in TOPICS {
                let read = ClientTask { library, mode: "read", topic, partitions, number, rate: None };
                let mut reader = self.programs.start(cluster, &read, &self.files)?;
                self.histories.push(reader.history.clone());
                reader.finish_reading(&self.interrupt)?;
            }
            cluster.events.round("read_done", number);
        }
        Ok(())
    }

    /// Stops all nodes and compares their logs.
    fn compare(&mut self, cluster: &Cluster) -> Result<(), String> {
        println!("comparing replicas");
        self.wait_until_in_sync(cluster)?;
        let partitions = cluster.partitions()?;
        cluster.stop()?;
        // Skip the internal topics, because each replica is compacted independently.
        let is_test_topic = |partition: &&Partition| !partition.topic.starts_with("__");
        for partition in partitions.iter().filter(is_test_topic) {
            self.report.compared_bytes += replicas::compare(&cluster.directories(partition))?;
        }
        Ok(())
    }

    /// Merges the histories, measures the gaps and runs the checkers.
    fn check_history(&mut self) -> Result<(), String> {
        self.histories.push(self.files.join("nodes.jsonl"));
        let history = self.files.join("history.jsonl");
        let mut gaps = Gaps::new(&self.injected);
        let merged = history::merge(&self.histories, &history, |line| gaps.observe(line));
        self.report.faults = self.injected.drain(..).zip(gaps.longest()).collect();
        (self.report.acknowledged, self.report.unattributed_ns) = (gaps.acknowledged, gaps.unattributed_ns);
        merged?;
        println!("running the checkers");
        let checker = &self.arguments.checker;
        let output = Command::new(checker).arg("check-history").arg(&history).output();
        let output = output.map_err(|why| path_error(checker, why))?;
        self.report.checker_output = String::from_utf8_lossy(&output.stdout).into_owned();
        match (output.status.success(), self.report.acknowledged) {
            (true, 0) => Err("no record was acknowledged".to_string()),
            (true, _) => Ok(()),
            (false, _) => {
                Err(format!("the checkers failed: {}", String::from_utf8_lossy(&output.stderr).trim_end()))
            }
        }
    }

    /// Writes the report. After a successful run, deletes the other files.
    fn write(&self) -> Result<(), String> {
        if self.report.failure.is_none() {
            for entry in std::fs::read_dir(&self.files).map_err(|why| path_error(&self.files, why))?.flatten()
            {
                std::fs::remove_file(entry.path()).map_err(|why| path_error(&entry.path(), why))?;
            }
        }
        let path: &Path = &self.files.join("report.txt");
        let text = format!("{}\n{}", self.report, self.report.timeline());
        std::fs::write(path, text).map_err(|why| path_error(path, why))
    }
}
