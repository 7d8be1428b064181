//! The nodes and their network: tracks active faults, finds leaders, and applies and heals link faults.

use crate::disk::Disk;
use crate::event_log::EventLog;
use crate::fabric::HostId;
use crate::fault::Target;
use crate::fault_locks::{FaultGuard, FaultLocks};
use crate::host::Host;
use crate::interrupt::Interrupt;
use crate::link::Condition;
use crate::node::{CLIENT_PORT, Node};
use crate::resources::RunResources;
use crate::security::{ADMIN, CLIENT, CLIENT_ACLS, Security};
use crate::switch::Switch;
use crate::tools::run;
use crate::topics::{Partition, parse};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The host that runs the clients and tools.
pub const CLIENTS: HostId = 200;

/// The replication factor and `min.insync.replicas` of every topic.
const REPLICATION: (u32, u32) = (3, 2);

/// The links that a fault affects, and their condition.
type LinkFault = (Vec<(HostId, HostId)>, Condition);

/// A topic to create.
#[derive(Clone, Copy)]
pub struct NewTopic<'a> {
    pub name: &'a str,
    pub partitions: u32,
    /// Whether the brokers fsync a record before they acknowledge it.
    pub durable: bool,
}

/// The cluster under test.
pub struct Cluster {
    nodes: BTreeMap<HostId, Mutex<Node>>,
    clients: Host,
    addresses: BTreeMap<HostId, String>,
    binary: PathBuf,
    topics: Vec<String>,
    switch: Switch,
    /// The history of actions on the nodes.
    pub events: EventLog,
    /// Set in a run with `--secure`.
    pub security: Option<Security>,
    fault_locks: FaultLocks,
    /// The last fault number, and the active link faults by number.
    link_faults: Mutex<(u64, BTreeMap<u64, LinkFault>)>,
}

impl Cluster {
    /// Creates the hosts and their network, and formats the nodes without starting them.
    pub fn new(
        resources: &RunResources,
        nodes: u8,
        seed: u64,
        binary: &Path,
        topics: &[&str],
        files: &Path,
        security: Option<Security>,
    ) -> Result<Cluster, String> {
        // Derive a distinct subnet from the process ID. Namespaces already isolate runs, so this only helps
        // to distinguish their logs.
        let pid = std::process::id();
        let network = [10, (pid >> 8) as u8, pid as u8];
        let mut hosts = Vec::new();
        let mut devices = BTreeMap::new();
        for id in (1..=nodes).chain([CLIENTS]) {
            let (host, device) = Host::new(resources, network, id)?;
            devices.insert(id, device);
            hosts.push(host);
        }
        let switch = Switch::start(network, devices, seed);
        let clients = hosts.pop().expect("the last host is for the clients");
        let mut formatted = BTreeMap::new();
        for host in &hosts {
            let disk = Disk::new(&resources.directory(), host.id)?;
            formatted.insert(
                host.id,
                Mutex::new(Node::new(host, &hosts, disk, binary, files, security.as_ref())?),
            );
        }
        let address = |host: &Host| (host.id, format!("{}:{CLIENT_PORT}", host.address));
        Ok(Cluster {
            nodes: formatted,
            clients,
            addresses: hosts.iter().map(address).collect(),
            binary: binary.to_owned(),
            topics: topics.iter().map(|topic| topic.to_string()).collect(),
            switch,
            events: EventLog::new(&files.join("nodes.jsonl"))?,
            security,
            fault_locks: FaultLocks::default(),
            link_faults: Mutex::default(),
        })
    }

    /// The nodes' ids.
    pub fn ids(&self) -> impl Iterator<Item = HostId> + '_ {
        self.nodes.keys().copied()
    }

    /// Locks a node, waiting while another thread uses it.
    pub fn node(&self, id: HostId) -> MutexGuard<'_, Node> {
        lock(&self.nodes[&id])
    }

    /// Returns an error if a node has exited unexpectedly. A locked node is checked by the thread that holds
    /// it.
    pub fn check(&self) -> Result<(), String> {
        self.nodes.values().filter_map(|node| node.try_lock().ok()).try_for_each(|mut node| node.check())
    }

    /// A command on the clients' host.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = self.clients.command(program);
        command.envs(self.security.iter().flat_map(Security::client_environment));
        command
    }

    /// A client command of the binary. In a secured cluster it logs in as `user`.
    fn tool(&self, user: &str, words: &[&str]) -> Command {
        let mut command = self.command(&self.binary);
        command.args(words).args(["-b", &self.bootstrap()]);
        if let Some(security) = &self.security {
            command.arg("--command-config").arg(security.properties(user));
        }
        command
    }

    /// Runs `command` until it succeeds.
    fn retry(
        &self,
        what: &str,
        mut command: Command,
        timeout: Duration,
        interrupt: &Interrupt,
    ) -> Result<(), String> {
        let mut result = Ok(String::new());
        let succeeded = interrupt.until(what, timeout, || {
            self.check()?;
            result = run(&mut command);
            Ok(result.is_ok())
        });
        succeeded.map_err(|why| format!("{why}: {result:?}"))
    }

    /// Creates the ACLs of the stock clients, and checks that they may do nothing more.
    pub fn create_acls(&self, timeout: Duration, interrupt: &Interrupt) -> Result<(), String> {
        for options in CLIENT_ACLS {
            let mut add = self.tool(ADMIN, &["acls", "add", CLIENT]);
            add.args(options.split(' '));
            self.retry("creating ACLs", add, timeout, interrupt)?;
        }
        match run(&mut self.tool(CLIENT, &["topics", "create", "forbidden"])) {
            Err(why) if why.to_lowercase().contains("authoriz") => Ok(()),
            other => Err(format!("creating a topic without an ACL was not denied: {other:?}")),
        }
    }

    /// Kills all running nodes and saves their disk images in `directory`.
    pub fn save_disks(&self, directory: &Path) -> Result<(), String> {
        for id in self.ids() {
            let mut node = self.node(id);
            if node.pid().is_some() {
                let _ = node.kill(&self.events);
            }
            node.disk.save(directory)?;
        }
        Ok(())
    }

    /// The bootstrap addresses of all nodes, those without an active fault first.
    pub fn bootstrap(&self) -> String {
        let mut ids: Vec<HostId> = self.ids().collect();
        ids.sort_by_key(|id| self.fault_locks.is_locked(*id));
        ids.iter().map(|id| self.addresses[id].as_str()).collect::<Vec<_>>().join(",")
    }

    /// Starts the nodes that are down and waits until all serve requests.
    pub fn start(&self) -> Result<(), String> {
        for id in self.ids() {
            let mut node = self.node(id);
            if node.pid().is_none() {
                node.start(&self.events)?;
            }
        }
        self.ids().try_for_each(|id| self.node(id).wait_until_serving())
    }

    /// Shuts down all nodes cleanly.
    pub fn stop(&self) -> Result<(), String> {
        self.ids().try_for_each(|id| self.node(id).stop(&self.events))
    }

    /// Creates a topic and records that in the history.
    pub fn create(&self, topic: NewTopic, timeout: Duration, interrupt: &Interrupt) -> Result<(), String> {
        let (replicas, min_insync) = REPLICATION;
        let call = json!({"create_topic": {
            "topic": topic.name, "partitions": topic.partitions, "durable": topic.durable,
            "replicas": replicas, "min_insync": min_insync,
        }});
        let number = self.events.invoke(&call);
        self.create_unrecorded(topic, timeout, interrupt)?;
        self.events.done(number);
        Ok(())
    }

    /// Creates a topic, retrying up to `timeout` until enough brokers have registered with the controller.
    pub fn create_unrecorded(
        &self,
        topic: NewTopic,
        timeout: Duration,
        interrupt: &Interrupt,
    ) -> Result<(), String> {
        let (replicas, min_insync) = REPLICATION;
        let mut create = self.tool(ADMIN, &["topics", "create", topic.name, "--if-not-exists"]);
        create.args(["--partitions", &topic.partitions.to_string()]);
        create.args(["--replication-factor", &replicas.to_string()]);
        let flush = if topic.durable { 1 } else { i64::MAX };
        create.args(["--set", &format!("min.insync.replicas={min_insync}")]);
        create.args(["--set", &format!("flush.messages={flush}")]);
        self.retry(&format!("creating {}", topic.name), create, timeout, interrupt)
    }

    /// Describes all partitions.
    pub fn partitions(&self) -> Result<Vec<Partition>, String> {
        parse(&run(&mut self.tool(ADMIN, &["topics", "describe"]))?)
    }

    /// Resolves a fault target to a node and its role. Falls back to node 1 if the target is unknown.
    pub fn resolve_target(&self, target: Target, partitions: &[Partition]) -> (HostId, Target) {
        let found = match target {
            Target::Node(id) => Some(id),
            Target::Controller => self.controller(),
            Target::Leader { topic, partition } => {
                let name = &self.topics[topic as usize % self.topics.len()];
                let found = partitions.iter().find(|info| info.topic == *name && info.index == partition);
                found.and_then(|info| info.leader)
            }
        };
        match found {
            Some(id) => (id, target),
            None => (1, Target::Node(1)),
        }
    }

    /// The quorum leader, according to the nodes' `quorum-state` files.
    fn controller(&self) -> Option<HostId> {
        let states = self.nodes.values().filter_map(|node| {
            let path = lock(node).disk.data().join("__cluster_metadata-0").join("quorum-state");
            let state: serde_json::Value = serde_json::from_slice(&std::fs::read(path).ok()?).ok()?;
            let leader = state["leaderId"].as_i64().and_then(|id| HostId::try_from(id).ok())?;
            Some((state["leaderEpoch"].as_i64()?, leader))
        });
        states.max().map(|(_, leader)| leader)
    }

    /// Locks this node for a fault, or the next free node if it already has one.
    pub fn lock_for_fault(&self, node: HostId) -> FaultGuard<'_> {
        self.fault_locks.lock_first_free(self.ids().filter(|id| *id >= node).chain(self.ids()))
    }

    /// Like [`Cluster::lock_for_fault`], for exactly this node. Returns None if it already has a fault.
    pub fn try_lock_for_fault(&self, node: HostId) -> Option<FaultGuard<'_>> {
        self.fault_locks.try_lock_node(node)
    }

    /// The links in both directions between a node and the other nodes, and optionally the clients.
    pub fn links_of(&self, node: HostId, with_clients: bool) -> Vec<(HostId, HostId)> {
        let others = self.ids().chain(with_clients.then_some(CLIENTS)).filter(|id| *id != node);
        others.flat_map(|other| [(node, other), (other, node)]).collect()
    }

    /// Applies a fault to links. Returns a number to pass to [`Cluster::heal_links`].
    pub fn fault_links(&self, links: Vec<(HostId, HostId)>, condition: Condition) -> u64 {
        let mut link_faults = lock(&self.link_faults);
        link_faults.0 += 1;
        let number = link_faults.0;
        link_faults.1.insert(number, (links.clone(), condition));
        self.apply(&link_faults.1, &links);
        number
    }

    /// Removes one link fault and leaves the others active.
    pub fn heal_links(&self, number: u64) {
        let mut link_faults = lock(&self.link_faults);
        let (links, _) = link_faults.1.remove(&number).expect("a link fault is removed only once");
        self.apply(&link_faults.1, &links);
    }

    /// Sets each link to the combined condition of all its active faults.
    fn apply(&self, link_faults: &BTreeMap<u64, LinkFault>, links: &[(HostId, HostId)]) {
        for link in links {
            let own = link_faults.values().filter(|(links, _)| links.contains(link));
            let condition = own.fold(Condition::default(), |sum, (_, condition)| sum.and(condition));
            self.switch.set(link.0, link.1, condition);
        }
    }

    /// The directories of a partition's replicas.
    pub fn directories(&self, partition: &Partition) -> Vec<PathBuf> {
        let name = format!("{}-{}", partition.topic, partition.index);
        partition.replicas.iter().map(|id| self.node(*id).disk.data().join(&name)).collect()
    }
}

/// Locks a mutex. A panic aborts the process, so no lock is ever poisoned.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a panic aborts the process")
}
