//! Starts clusters, and measures the paired rows on three nodes: replication, failover and idle cost.
//!
//! Every node is a broker and a controller. If a run leaves the cluster reusable, the Tidemark and Kafka
//! clusters both stay up and their runs alternate. Otherwise each run gets a new cluster.

use super::Programs;
use super::broker::{self, Implementation};
use super::machine::{back_page_cache, settle, wait_until_quiet};
use super::rows::{Load, Loss, Mode};
use super::run::{Measured, WARMUP, bounds, generate};
use super::sample::Sample;
use launcher::{Node, Signal, free_port};
use std::path::PathBuf;
use std::time::{Duration, Instant};

const NODES: usize = 3;
/// The maximum partitions per topic, because controllers limit the size of one request.
const TOPIC_PARTITIONS: u64 = 1000;
/// Time for a cluster to write snapshots and checkpoints after creating partitions, and for the JIT compiler
/// to finish.
const SETTLE_TIME: Duration = Duration::from_secs(15);
const DELETION_TIMEOUT: Duration = Duration::from_secs(300);
/// The time for resumed controllers to elect a leader, because their timeouts have expired.
const ELECTION_TIME: Duration = Duration::from_secs(4);
/// A record size above the default of `index.interval.bytes`.
const ABOVE_INDEX_INTERVAL: &str = "4200";

/// Measures one benchmark `pairs` times, alternating between Tidemark and Kafka.
pub(super) fn measure(
    load: Load,
    mode: Mode,
    programs: &Programs,
    pairs: usize,
    measured: &mut Measured,
) -> Result<(), String> {
    let (mut both, mut baseline) = (None, None);
    if matches!(load, Load::ControllerFailover | Load::Replicated { .. } | Load::LeaderLost(_)) {
        let kafka = programs
            .kafka
            .is_some()
            .then(|| Cluster::start(Implementation::Kafka, mode, programs))
            .transpose()?;
        let mut clusters = (Cluster::start(Implementation::Tidemark, mode, programs)?, kafka);
        if let Load::Replicated { .. } = load {
            let warm = Load::Replicated { size: 1024, count: WARMUP / 2, partitions: 3 };
            clusters.0.run_once(warm, 0, &[], programs)?;
            if let Some(kafka) = &mut clusters.1 {
                kafka.run_once(warm, 0, &[], programs)?;
            }
            if programs.baseline.is_some() {
                let cluster = baseline.insert(Cluster::start(Implementation::Baseline, mode, programs)?);
                cluster.run_once(warm, 0, &[], programs)?;
            }
        }
        both = Some(clusters);
    }
    for pair in 1..=pairs {
        eprint!("pair {pair} of {pairs}\r");
        bounds(load, mode, programs, measured)?;
        match &mut both {
            Some((tidemark, kafka)) => {
                let beside = kafka.as_ref().map_or(Vec::new(), Cluster::pids);
                measured.tidemark.push(tidemark.run_once(load, pair, &beside, programs)?);
                if let Some(baseline) = &mut baseline {
                    measured.baseline.push(baseline.run_once(load, pair, &beside, programs)?);
                }
                let beside = tidemark.pids();
                if let Some(kafka) = kafka {
                    measured.kafka.push(kafka.run_once(load, pair, &beside, programs)?);
                }
            }
            None => {
                measured.tidemark.push(run_on_new_cluster(Implementation::Tidemark, load, mode, programs)?);
                if programs.kafka.is_some() {
                    measured.kafka.push(run_on_new_cluster(Implementation::Kafka, load, mode, programs)?);
                }
            }
        }
    }
    eprintln!();
    Ok(())
}

/// Measures one run on a new cluster.
fn run_on_new_cluster(
    implementation: Implementation,
    load: Load,
    mode: Mode,
    programs: &Programs,
) -> Result<Sample, String> {
    let cluster = Cluster::start(implementation, mode, programs)?;
    match load {
        Load::LeadersMoved { partitions } => {
            cluster.ready(partitions, 2, programs)?;
            settle();
            wait_until_quiet();
            cluster.generate("moved", &[], programs)
        }
        Load::IdleCluster { partitions } => {
            cluster.ready(partitions, 1, programs)?;
            settle();
            std::thread::sleep(SETTLE_TIME);
            wait_until_quiet();
            cluster.generate("idle", &[("seconds", "10")], programs)
        }
        Load::Rejoin { partitions } => {
            let mut cluster = cluster;
            cluster.ready(partitions, 3, programs)?;
            settle();
            std::thread::sleep(SETTLE_TIME);
            wait_until_quiet();
            // The node is killed, so there is no controlled shutdown.
            cluster.nodes[NODES - 1].ensure_killed();
            cluster.nodes[NODES - 1].start()?;
            cluster.generate("rejoined", &[], programs)
        }
        _ => unreachable!("this load does not use a new cluster per run"),
    }
}

/// A cluster. Its first three nodes are also controllers.
pub(super) struct Cluster {
    nodes: Vec<Node>,
}

impl Drop for Cluster {
    /// Kills all nodes before it waits for any. Beside hundreds of busy brokers, each exit takes seconds.
    fn drop(&mut self) {
        self.nodes.iter_mut().for_each(Node::send_kill);
    }
}

impl Cluster {
    fn start(implementation: Implementation, mode: Mode, programs: &Programs) -> Result<Cluster, String> {
        Cluster::start_with(NODES, implementation, mode, programs, |_| {})
    }

    /// Starts `count` nodes after `configure` has changed each, and waits until all have joined.
    pub(super) fn start_with(
        count: usize,
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
        configure: impl Fn(&mut Node),
    ) -> Result<Cluster, String> {
        let cluster = Cluster::launch(count, implementation, mode, programs, configure)?;
        cluster.ready(0, 1, programs)?;
        Ok(cluster)
    }

    /// Like [`Cluster::start_with`], but waits only until the nodes listen, which needs no load generator.
    pub(super) fn launch(
        count: usize,
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
        configure: impl Fn(&mut Node),
    ) -> Result<Cluster, String> {
        Cluster::launch_in(&vec![programs.scratch.clone(); count], implementation, mode, programs, configure)
    }

    /// Like [`Cluster::launch`], with one node below each directory.
    pub(super) fn launch_in(
        dirs: &[PathBuf],
        implementation: Implementation,
        mode: Mode,
        programs: &Programs,
        configure: impl Fn(&mut Node),
    ) -> Result<Cluster, String> {
        let controllers: Vec<u16> = (0..dirs.len().min(NODES)).map(|_| free_port()).collect();
        let mut nodes = Vec::new();
        for (id, dir) in (1..).zip(dirs) {
            let mut node = broker::member(id, &controllers, dir, implementation, mode, programs)?;
            configure(&mut node);
            node.start()?;
            nodes.push(node);
        }
        let mut cluster = Cluster { nodes };
        cluster.nodes.iter_mut().try_for_each(Node::wait_until_listening)?;
        Ok(cluster)
    }

    /// Waits until all nodes have joined, and creates partitions.
    pub(super) fn ready(&self, partitions: u64, replicas: u64, programs: &Programs) -> Result<(), String> {
        let topics = partitions.div_ceil(TOPIC_PARTITIONS);
        let each = partitions.checked_div(topics).unwrap_or(1);
        let (topics, each, replicas) = (topics.to_string(), each.to_string(), replicas.to_string());
        let options = [("topics", &*topics), ("partitions", &*each), ("replicas", &*replicas)];
        self.generate("ready", &options, programs).map(drop)
    }

    /// Measures one run while the other cluster is idle. `beside` has that cluster's process IDs, which do
    /// not count as background load.
    fn run_once(
        &mut self,
        load: Load,
        pair: usize,
        beside: &[u32],
        programs: &Programs,
    ) -> Result<Sample, String> {
        settle();
        wait_until_quiet();
        let beside: Vec<String> = beside.iter().map(u32::to_string).collect();
        let (topic, beside) = (format!("pair-{pair}"), beside.join(","));
        let mut options = vec![("topic", &*topic), ("beside", &*beside)];
        match load {
            Load::Replicated { size, count, partitions } => {
                let [size, count, partitions] = [size, count, partitions].map(|number| number.to_string());
                back_page_cache(&programs.scratch);
                // Reuse one topic, because each new topic would get random leaders and is never deleted.
                options[0] = ("topic", "bench");
                options.extend([("size", &*size), ("count", &*count), ("partitions", &*partitions)]);
                self.generate("replicated", &options, programs)
            }
            Load::LeaderLost(loss) => {
                let program = programs.tidemark.display().to_string();
                options.extend(match loss {
                    Loss::Killed => vec![("signal", "KILL")],
                    Loss::Stopped => vec![("signal", "STOP"), ("client", &*program)],
                });
                let sample = self.generate("lost", &options, programs)?;
                self.recover(&sample, loss == Loss::Killed, programs)?;
                Ok(sample)
            }
            _ => {
                let sample = self.generate("failover", &options, programs)?;
                self.recover(&sample, true, programs)?;
                Ok(sample)
            }
        }
    }

    /// Restarts the node that the sample names as `victim` if the run killed it, and waits until all
    /// nodes have joined.
    pub(super) fn recover(
        &mut self,
        sample: &Sample,
        killed: bool,
        programs: &Programs,
    ) -> Result<(), String> {
        self.restart_victim(sample, killed)?;
        self.ready(0, 1, programs)
    }

    /// Like [`Cluster::recover`], but waits only until the node listens.
    pub(super) fn restart_victim(&mut self, sample: &Sample, killed: bool) -> Result<(), String> {
        let victim = sample.0["victim"].as_u64().ok_or("the result names no victim")? as usize;
        let node = &mut self.nodes[victim - 1];
        if killed {
            node.ensure_killed();
            node.start()?;
        }
        Ok(node.wait_until_listening()?)
    }

    pub(super) fn generate(
        &self,
        command: &str,
        options: &[(&str, &str)],
        programs: &Programs,
    ) -> Result<Sample, String> {
        let node = |(at, node): (usize, &Node)| format!("{}={}={}", at + 1, node.addr(), node.pid());
        let nodes: Vec<String> = self.nodes.iter().enumerate().map(node).collect();
        let mut words = vec![command.to_string(), "--nodes".to_string(), nodes.join(",")];
        for (name, value) in options {
            words.extend([format!("--{name}"), value.to_string()]);
        }
        generate(programs, &words)
    }

    /// Creates a topic, with three replicas if the cluster has enough nodes, and writes to each partition.
    pub(super) fn create(&self, topic: &str, partitions: u64, programs: &Programs) -> Result<(), String> {
        self.generate("create", &[("topic", topic), ("partitions", &partitions.to_string())], programs)
            .map(drop)
    }

    /// Creates a topic, and writes two batches to each partition, so that each has an index entry. Kafka's
    /// first write to a mapped index file makes the kernel read ahead, which is a cost of a new topic only.
    pub(super) fn create_indexed(
        &self,
        topic: &str,
        partitions: u64,
        programs: &Programs,
    ) -> Result<(), String> {
        self.create(topic, partitions, programs)?;
        let (brokers, partitions) = (self.bootstrap(), partitions.to_string());
        let mut options = vec![("brokers", &*brokers), ("topic", topic), ("size", ABOVE_INDEX_INTERVAL)];
        options.extend(["partitions", "warmup", "count"].map(|name| (name, &*partitions)));
        self.generate("produce", &options, programs).map(drop)
    }

    /// Whether a node has a partition of the topic, including one that is being deleted.
    pub(super) fn has_files_of(&self, topic: &str) -> bool {
        let prefix = format!("{topic}-");
        let mut entries =
            self.nodes.iter().flat_map(|node| std::fs::read_dir(node.data())).flatten().flatten();
        entries.any(|entry| entry.file_name().to_string_lossy().starts_with(&prefix))
    }

    /// Resumes the nodes after SIGSTOP, and waits until all replicas are in sync.
    pub(super) fn resume(&self, programs: &Programs) -> Result<(), String> {
        self.signal(Signal::CONT)?;
        if self.nodes.len() > 1 {
            std::thread::sleep(ELECTION_TIME);
            self.ready(0, 1, programs)?;
        }
        Ok(())
    }

    /// Returns an error if a node has exited.
    pub(super) fn check(&mut self) -> Result<(), String> {
        Ok(self.nodes.iter_mut().try_for_each(Node::check)?)
    }

    /// Deletes a topic, and waits until the brokers have deleted its files.
    pub(super) fn delete(&self, topic: &str, programs: &Programs) -> Result<(), String> {
        self.generate("delete", &[("topic", topic)], programs)?;
        let began = Instant::now();
        while self.has_files_of(topic) {
            if began.elapsed() > DELETION_TIMEOUT {
                return Err(format!("the brokers did not delete the files of topic {topic}"));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    pub(super) fn signal(&self, signal: Signal) -> Result<(), String> {
        Ok(self.nodes.iter().try_for_each(|node| node.signal(signal))?)
    }

    /// The log directory of the first node.
    pub(super) fn log_dir(&self) -> PathBuf {
        self.nodes[0].data()
    }

    pub(super) fn node(&mut self, index: usize) -> &mut Node {
        &mut self.nodes[index]
    }

    pub(super) fn controllers(&self) -> &[Node] {
        &self.nodes[..self.nodes.len().min(NODES)]
    }

    /// The value of `bootstrap.servers`.
    pub(super) fn bootstrap(&self) -> String {
        launcher::bootstrap(&self.nodes)
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        self.nodes.iter().map(Node::pid).collect()
    }
}
