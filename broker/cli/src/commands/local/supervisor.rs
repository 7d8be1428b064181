//! Supervises the processes of `tidemark local`.
//!
//! ```text
//! start all ─▶ all are ready ─▶ Ctrl-C, SIGTERM, or all have failed ─▶ stop all ─▶ exit code
//!    └─ a node exits before that: the others are stopped
//! ```
//!
//! A node that exits is started again only on request, so that the user can watch the cluster run without it.

use super::control::{Call, Listener, NodeStatus, Request};
use super::layout::{Layout, NodePlan, check_free};
use super::node::{Node, NodeEvent};
use crate::arguments::{LOCAL_DATA, NODES_MAX};
use crate::console_url;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::signals::Signals;
use model::{ClusterId, CollectByInsert};
use runtime_tokio::TokioRuntime;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use tokio::sync::mpsc;
use tracing::{error, info, warn};

/// Capacity of the channels for node events and for requests.
const EVENTS_MAX: usize = 64;

/// A node, and its process if it has one.
struct Supervised {
    plan: NodePlan,
    process: Option<Node>,
    is_ready: bool,
    /// A subcommand has stopped or killed the node, so its exit is not a failure.
    is_exit_requested: bool,
    /// Why the node is not running, for the final error.
    failure: Option<String>,
}

/// The nodes of a cluster.
struct Supervisor {
    rt: TokioRuntime,
    layout: Layout,
    cluster: ClusterId,
    /// The URL of the first node's console.
    console: Option<String>,
    /// This program's path when it started. After a rebuild, the system reports the old file as deleted.
    program: PathBuf,
    nodes: BTreeMap<u16, Supervised>,
    events: mpsc::Sender<(u16, NodeEvent)>,
    calls: mpsc::Sender<Call>,
    /// The requests whose nodes have not reached the requested state.
    pending: Vec<Call>,
    listener: Option<Listener>,
    was_ready: bool,
    stopping: bool,
}

/// Starts the nodes, and supervises them until a signal stops them or all have failed.
pub async fn run(
    rt: TokioRuntime,
    layout: Layout,
    cluster: ClusterId,
    plans: Vec<NodePlan>,
) -> Result<(), Exit> {
    let mut signals = Signals::listen();
    let ((events, mut event_receiver), (calls, mut call_receiver)) =
        (mpsc::channel(EVENTS_MAX), mpsc::channel(EVENTS_MAX));
    let mut supervisor = Supervisor {
        rt,
        console: console_url(&layout.settings(&plans[0])?, (Ipv4Addr::LOCALHOST, plans[0].port).into()),
        layout,
        cluster,
        program: std::env::current_exe()
            .map_err(|why| Exit::Node(format!("cannot find this program: {why}")))?,
        nodes: plans.into_iter().map(|plan| (plan.id, Supervised::new(plan))).collect_by_insert(),
        events,
        calls,
        pending: Vec::new(),
        listener: None,
        was_ready: false,
        stopping: false,
    };
    if !Vec::from_iter(supervisor.nodes.keys().copied()).into_iter().all(|id| supervisor.start(id)) {
        supervisor.stop();
    }
    let mut is_aborted = false;
    while !supervisor.is_finished() {
        tokio::select! { biased;
            () = signals.next() => match supervisor.stopping {
                false => supervisor.stop(),
                true => {
                    is_aborted = true;
                    supervisor.processes().for_each(Node::abort);
                }
            },
            Some((id, event)) = event_receiver.recv() => match event {
                NodeEvent::Ready => supervisor.on_ready(id),
                NodeEvent::Exited(status) => supervisor.on_exit(id, status, is_aborted),
            },
            Some(call) = call_receiver.recv() => supervisor.on_call(call).await,
        }
        supervisor.respond();
    }
    let failures: Vec<&str> = supervisor.nodes.values().filter_map(|node| node.failure.as_deref()).collect();
    match failures.is_empty() {
        _ if is_aborted => Err(Exit::ShutdownInterrupted),
        true => Ok(()),
        false => Err(Exit::Node(failures.join("; "))),
    }
}

impl Supervisor {
    /// Whether no node is running, and the user is not expected to start one.
    fn is_finished(&self) -> bool {
        self.nodes.values().all(|node| node.process.is_none() && (self.stopping || !node.is_exit_requested))
    }

    /// Starts a node's process. Returns false if that fails.
    fn start(&mut self, id: u16) -> bool {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        let started = Node::start(&self.program, id, &node.plan.arguments, &node.plan.secrets, &self.events);
        node.failure = started.as_ref().err().map(|error| format!("cannot start node {id}: {error}"));
        (node.process, node.is_ready, node.is_exit_requested) = (started.ok(), false, false);
        node.process.is_some()
    }

    fn stop(&mut self) {
        self.stopping = true;
        self.processes().for_each(Node::stop);
    }

    fn processes(&mut self) -> impl Iterator<Item = &mut Node> {
        self.nodes.values_mut().filter_map(|node| node.process.as_mut())
    }

    fn on_ready(&mut self, id: u16) {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        node.is_ready = true;
        if self.was_ready {
            info!("{}", node.description());
        } else if self.nodes.values().all(|node| node.is_ready) && !self.stopping {
            self.on_cluster_ready();
        }
    }

    fn on_cluster_ready(&mut self) {
        self.was_ready = true;
        let addresses = Vec::from_iter(self.nodes.values().map(Supervised::address)).join(",");
        let usage = self.layout.security.as_ref().map(|files| files.write_client_files(&addresses));
        match Listener::start(&self.layout.data, self.calls.clone()) {
            Ok(listener) => self.listener = Some(listener),
            Err(error) => {
                warn!("the subcommands of `tidemark local` will not work: no control socket: {error}")
            }
        }
        self.nodes.values().for_each(|node| info!("{}", node.description()));
        info!("{} nodes are ready: connect to {addresses}; Ctrl-C stops them", self.nodes.len());
        self.console.iter().for_each(|url| info!("the console is at {url}"));
        match usage.transpose() {
            Ok(lines) => lines.iter().flatten().for_each(|line| eprintln_escaped!("{line}")),
            Err(error) => warn!("cannot write the admin's client properties: {error}"),
        }
    }

    fn on_exit(&mut self, id: u16, status: ExitStatus, is_aborted: bool) {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        let was_killed = node.process.take().is_some_and(|process| process.was_killed());
        node.is_ready = false;
        if is_aborted || self.stopping && status.success() {
            return;
        }
        let why = format!("node {id} exited ({status})");
        let is_expected = was_killed || node.is_exit_requested && status.success();
        node.failure = (!is_expected).then(|| why.clone());
        if self.stopping || self.was_ready && self.is_finished() {
            warn!("{why}");
        } else if self.was_ready {
            let is_default = self.layout.data == Path::new(LOCAL_DATA);
            let data =
                if is_default { String::new() } else { format!(" --data {}", self.layout.data.display()) };
            warn!("{why}: start it again with `tidemark local start {id}{data}`");
        } else {
            error!("{why} before the cluster was ready");
            self.stop();
        }
    }

    async fn on_call(&mut self, (request, respond): Call) {
        let request = match request {
            Request::Add => self.add().await.map(Request::Start).map_err(|exit| exit.to_string()),
            other => Ok(other),
        };
        match request.and_then(|request| self.perform(request).map(|()| request)) {
            Ok(request) => self.pending.push((request, respond)),
            Err(why) => drop(respond.send(Err(why))),
        }
    }

    /// Formats the directory of another broker, and returns its ID.
    async fn add(&mut self) -> Result<u16, Exit> {
        let id = self.nodes.keys().last().map_or(1, |last| last + 1);
        if self.stopping {
            return Err(Exit::Client("the cluster is stopping".to_owned()));
        }
        if id > NODES_MAX {
            return Err(Exit::Client(format!("a local cluster has at most {NODES_MAX} nodes")));
        }
        let plan = self.layout.plan(id, &Vec::from_iter(self.nodes.values().map(|node| node.plan.port)))?;
        // Check before the directory exists, because every later start would include the node.
        check_free(plan.port).and_then(|()| self.layout.settings(&plan))?;
        super::format(&self.rt, &self.layout, std::slice::from_ref(&plan), Some(self.cluster.clone()))
            .await?;
        self.nodes.insert(id, Supervised::new(plan));
        Ok(id)
    }

    fn perform(&mut self, request: Request) -> Result<(), String> {
        let (Request::Kill(id) | Request::Stop(id) | Request::Start(id)) = request else { return Ok(()) };
        let count = self.nodes.len();
        let node =
            self.nodes.get_mut(&id).ok_or(format!("node {id} does not exist: the nodes are 1 to {count}"))?;
        match (request, &mut node.process) {
            _ if self.stopping => return Err("the cluster is stopping".to_owned()),
            (Request::Start(_), None) => _ = self.start(id),
            (Request::Start(_), Some(_)) if node.is_exit_requested => {
                return Err(format!("node {id} is stopping"));
            }
            (Request::Kill(_), Some(process)) => {
                node.is_exit_requested = true;
                process.kill();
            }
            (Request::Stop(_), Some(process)) => {
                node.is_exit_requested = true;
                process.stop();
            }
            _ => {}
        }
        Ok(())
    }

    /// Responds to the requests whose nodes have reached the requested state, or cannot reach it.
    fn respond(&mut self) {
        for (request, respond) in std::mem::take(&mut self.pending) {
            let outcome = match request {
                Request::Status | Request::Add => Some(Ok(())),
                Request::Kill(id) | Request::Stop(id) => self.nodes[&id].process.is_none().then_some(Ok(())),
                Request::Start(id) => match &self.nodes[&id] {
                    Supervised { process: None, failure, .. } => {
                        let why = failure.clone().unwrap_or(format!("node {id} was stopped"));
                        Some(Err(format!("{why}: see the output of `tidemark local`")))
                    }
                    node => node.is_ready.then_some(Ok(())),
                },
            };
            let statuses = |()| self.nodes.values().map(Supervised::status).collect();
            match outcome {
                Some(outcome) => drop(respond.send(outcome.map(statuses))),
                None => self.pending.push((request, respond)),
            }
        }
    }
}

impl Supervised {
    fn new(plan: NodePlan) -> Supervised {
        Supervised { plan, process: None, is_ready: false, is_exit_requested: false, failure: None }
    }

    fn address(&self) -> String {
        format!("127.0.0.1:{}", self.plan.port)
    }

    fn description(&self) -> String {
        let pid = self.process.as_ref().map_or(0, Node::pid);
        format!("node {} has pid {pid} and listens on {}", self.plan.id, self.address())
    }

    fn status(&self) -> NodeStatus {
        let state = match self.process {
            None => "stopped",
            Some(_) if self.is_exit_requested => "stopping",
            Some(_) if self.is_ready => "running",
            Some(_) => "starting",
        };
        let pid = self.process.as_ref().map(Node::pid);
        NodeStatus { node: self.plan.id, state: state.to_owned(), pid, address: self.address() }
    }
}
