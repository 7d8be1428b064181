//! Supervises broker processes: starts, stops and restarts each one as an init system would.

mod corruption;
mod disks;

pub(super) use disks::FaultyDisks;

use crate::recorder::{MachineInspector, Recorder};
use model::BrokerId;
use model::time::{Duration, Instant};
use sim_checkers::checkers::Metadata;
use sim_checkers::history::Note;
use sim_checkers::oracle::data_dir::{Files, LOG_STARTS, replay};
use sim_checkers::oracle::metadata::{DIR as METADATA_DIR, records_at};
use sim_checkers::oracle::voters::{self, META_PROPERTIES};
use sim_checkers::time::START;
use sim_runtime::disk::{DiskControl, Rot, Snapshot};
use sim_runtime::runtime::{Boxed, NodeHandle, SimRuntime, World};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, watch};

/// Delay before restarting a process that exited by itself.
const RESTART_MS: u64 = 500;
/// Shutdown timeout, after which the process is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// The inputs of a broker process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerSpec {
    /// Broker ID.
    pub id: i32,
    /// Listen address.
    pub listen: SocketAddr,
    /// A further entry of `listeners`.
    pub extra_listener: Option<String>,
    /// Broker configs, with Kafka's keys.
    pub configs: BTreeMap<String, String>,
    /// How to format an empty data directory before startup; `None` leaves that to the broker.
    pub format: Option<Format>,
    /// The value of `--initial-controllers`, if the quorum is dynamic.
    pub initial_controllers: Option<String>,
    /// The file descriptor limit.
    pub descriptors_max: u64,
    /// If there are any, the process runs them and exits, and starts no broker.
    pub log_commands: Vec<LogCommand>,
}

/// A call of `tidemark log`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogCommand {
    /// `verify`, which fails if a log is corrupt.
    Verify,
    /// `salvage --execute --last-copy` for the log with this directory.
    Salvage(String),
    /// `salvage --execute --discard`.
    Discard(String),
}

/// How a data directory is formatted, as by `tidemark format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// For a node of a new cluster.
    New,
    /// For a node whose disk was replaced.
    Replacement,
}

/// The system under test: the main function of a broker process, which runs until it is stopped or exits.
pub type Main = fn(SimRuntime, BrokerSpec, Stop) -> Boxed<Result<(), String>>;
/// A [`Main`] that may be a closure.
pub type SharedMain = Arc<dyn Fn(SimRuntime, BrokerSpec, Stop) -> Boxed<Result<(), String>> + Send + Sync>;

/// Signals a process to shut down cleanly.
#[derive(Clone)]
pub struct Stop(watch::Receiver<bool>);

impl Stop {
    /// Completes when a shutdown is requested.
    pub async fn requested(&mut self) {
        if self.0.wait_for(|requested| *requested).await.is_err() {
            // The sender was dropped, so no shutdown will be requested.
            std::future::pending::<()>().await;
        }
    }
}

/// One broker and its machine.
#[derive(Clone)]
pub struct Broker {
    /// Broker ID.
    pub id: i32,
    /// Its machine.
    pub node: NodeHandle,
    /// The machine's disks. The first has the metadata log.
    pub(super) disks: Vec<DiskControl>,
    inner: Arc<Inner>,
}

struct Inner {
    world: World,
    recorder: Arc<Recorder>,
    spec: BrokerSpec,
    main: SharedMain,
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Default)]
struct State {
    /// Earliest start time, on the true clock; `None` keeps the broker down.
    up_at: Option<Instant>,
    /// Downtime after the shutdown that is in progress.
    down_ms: Option<u64>,
    /// Faults that count as healed at the next start.
    heals: Vec<String>,
    /// The disks that were replaced.
    wiped: BTreeSet<usize>,
    /// The disks that ignored fsyncs when power was lost.
    lied: BTreeSet<usize>,
    /// Whether the last process exited with an error, or had an offline directory.
    needs_operator: bool,
    faulty: FaultyDisks,
    /// The last corruption of a journal and its disk, unless the file was restored.
    corrupt_journal: Option<(usize, Rot)>,
    /// Configs that replace the scenario's.
    overrides: &'static [(&'static str, &'static str)],
    /// The consecutive processes that have exited with an error.
    failed_starts: u32,
    /// Whether the operator formats the disk as a replacement, even if the first one was not formatted.
    formats_replacement: bool,
    /// What the operator runs before the next start.
    log_commands: Vec<LogCommand>,
    /// Whether the last process was a broker.
    has_served: bool,
    stop: Option<watch::Sender<bool>>,
}

impl Broker {
    /// A broker on a machine of its own, not started yet.
    pub fn new(
        world: &World,
        recorder: &Arc<Recorder>,
        node: NodeHandle,
        spec: BrokerSpec,
        main: SharedMain,
    ) -> Broker {
        let (metadata_disk, records_disk, voters_disk) = (node.disk(), node.disk(), node.disk());
        let clock = node.clock();
        let inspector = MachineInspector {
            metadata: Arc::new(move || {
                replay(&files(&metadata_disk, is_metadata), &BTreeMap::new()).metadata
            }),
            metadata_records: Arc::new(move |offsets| {
                records_at(&files(&records_disk, |path| is_metadata(path) && path.ends_with(".log")), offsets)
            }),
            wall_ms: Arc::new(move || clock.latest_wall_ms()),
            voter_files: Arc::new(move || {
                voters::read(&files(&voters_disk, |path| {
                    path.starts_with(METADATA_DIR) || path == META_PROPERTIES
                }))
            }),
        };
        let id = spec.id;
        recorder.name_broker(node.id(), BrokerId(id), inspector);
        if recorder.has_checkers() {
            recorder.observe_broker(&node, BrokerId(id));
            recorder.with_records(|records| records.set_defaults(&spec.configs));
        }
        let inner = Inner {
            world: world.clone(),
            recorder: recorder.clone(),
            spec,
            main,
            state: Mutex::default(),
            changed: Notify::new(),
        };
        let broker = Broker { id, disks: node.disks(), node, inner: Arc::new(inner) };
        let supervised = broker.clone();
        world.spawn(async move { supervised.supervise().await });
        if broker.has_several_disks() {
            let operated = broker.clone();
            world.spawn(async move { operated.restart_when_repaired().await });
        }
        broker
    }

    /// The listen address.
    pub fn addr(&self) -> SocketAddr {
        self.inner.spec.listen
    }

    /// Starts the broker now, skipping any remaining downtime.
    pub fn start(&self) {
        self.lock().up_at = Some(START);
        self.inner.changed.notify_one();
    }

    /// Kills the process and restarts it after `down_ms`, which heals `fault`. If bit rot is enabled, flips a
    /// bit in between.
    pub fn kill(&self, down_ms: u64, fault: &str) {
        self.down(Some(down_ms), Some(fault));
        self.node.kill();
        self.corrupt_segment();
    }

    /// Cuts the power and restarts the broker after `down_ms`, which heals `fault`.
    pub fn power_loss(&self, down_ms: u64, fault: &str) {
        self.down(Some(down_ms), Some(fault));
        let (lying, honest): (Vec<_>, Vec<_>) =
            (0..self.disks.len()).partition(|it| self.disks[*it].params().lies);
        let before = Vec::from_iter(lying.iter().map(|disk| self.logs_on(*disk)));
        self.node.power_loss();
        for (disk, logs) in lying.into_iter().zip(before) {
            // A log that had left the disk may be back.
            self.report_lost(logs.zip(self.logs_on(disk)).map(|(before, after)| &before | &after), true);
            self.lock().lied.insert(disk);
        }
        honest.into_iter().for_each(|disk| self.corrupt_journal(disk));
    }

    /// Replaces the disks, as an operator would, that have ignored fsyncs if the broker has since needed one.
    fn replace_lying_disks(&self) {
        let mut state = self.lock();
        if std::mem::take(&mut state.needs_operator) {
            let disks = Vec::from_iter(std::mem::take(&mut state.lied));
            drop(state);
            self.wipe_disks(&disks);
        }
    }

    /// Cuts the power, wipes these disks and restarts the broker after `down_ms`, which heals `fault`.
    pub fn wipe(&self, disks: &[usize], down_ms: u64, fault: &str) {
        self.power_loss(down_ms, fault);
        self.wipe_disks(disks);
    }

    /// Follows the manual's "Replace a lost disk".
    pub(super) fn replace_disk(&self) {
        self.lock().formats_replacement = true;
        self.wipe(&[0], RESTART_MS, "replacement");
    }

    /// Runs a command while the node is down, before its next start.
    pub(super) fn run_before_start(&self, command: LogCommand) {
        self.inner.world.note(format!("the operator runs {command:?} on b{}", self.id));
        self.lock().log_commands.push(command);
    }

    /// Whether a process has exited with an error, or had an offline directory, since the last call.
    pub(super) fn take_failure(&self) -> bool {
        std::mem::take(&mut self.lock().needs_operator)
    }

    /// Replaces configs from the next start on.
    pub(super) fn override_configs(&self, overrides: &'static [(&'static str, &'static str)]) {
        self.lock().overrides = overrides;
    }

    /// Whether its last two processes have each exited with an error.
    pub(super) fn fails_to_start(&self) -> bool {
        self.lock().failed_starts >= 2
    }

    /// Kills the process, mounts these disks again and restarts the broker after `down_ms`, which heals
    /// `fault`.
    pub(super) fn remount(&self, disks: &[usize], keeps_page_cache: bool, down_ms: u64, fault: &str) {
        self.kill(down_ms, fault);
        disks.iter().for_each(|disk| self.disks[*disk].remount(keeps_page_cache));
        if !keeps_page_cache {
            self.inner.recorder.note(Note::PowerLost { broker: self.id });
        }
    }

    /// Cuts the power until `start` is called.
    pub fn power_off(&self) {
        self.down(None, None);
        self.node.power_loss();
    }

    /// Requests a shutdown and restarts the broker `down_ms` after it exits, which heals `fault`.
    pub fn stop(&self, down_ms: u64, fault: &str) {
        self.request_stop(Some(down_ms), Some(fault));
    }

    /// Shuts the process down without a restart and waits for it. Returns false if it had to be killed.
    pub async fn stopped(&self) -> bool {
        self.request_stop(None, None);
        let incarnation = self.node.incarnation();
        let limit = self.inner.world.now() + STOP_TIMEOUT;
        while self.node.is_up() && self.inner.world.now() < limit {
            self.inner.world.sleep(Duration::from_millis(10)).await;
        }
        let stopped = !self.node.is_up() && self.node.incarnation() == incarnation;
        self.node.kill();
        stopped
    }

    /// Runs the same program on another machine, without a supervisor.
    pub(super) fn boot_copy(&self, node: &NodeHandle, spec: BrokerSpec) {
        let (main, stop) = (self.inner.main.clone(), Stop(watch::channel(false).1));
        node.boot(move |runtime| async move { drop(main(runtime, spec, stop).await) });
    }

    /// The cluster metadata on its disk.
    pub(super) fn metadata(&self) -> Metadata {
        replay(&files(&self.disks[0], is_metadata), &BTreeMap::new()).metadata
    }

    /// The cluster metadata that would survive a power loss.
    pub(super) fn durable_metadata(&self) -> Metadata {
        replay(&files_in(&self.disks[0].durable(), is_metadata), &BTreeMap::new()).metadata
    }

    /// Schedules a downtime of `down_ms`, or until `start` if `None`.
    fn down(&self, down_ms: Option<u64>, fault: Option<&str>) {
        let now = self.inner.world.now();
        let mut state = self.lock();
        let until = down_ms.map(|ms| now + Duration::from_millis(ms));
        state.up_at = match (state.up_at, until) {
            (Some(planned), Some(until)) => Some(planned.max(until)),
            _ => None,
        };
        state.heals.extend(fault.map(str::to_string));
    }

    fn request_stop(&self, down_ms: Option<u64>, fault: Option<&str>) {
        let mut state = self.lock();
        state.heals.extend(fault.map(str::to_string));
        state.down_ms = down_ms;
        if down_ms.is_none() {
            state.up_at = None;
        }
        if let Some(stop) = &state.stop {
            // The process may have just exited.
            let _ = stop.send(true);
        }
        drop(state);
        let (broker, incarnation) = (self.clone(), self.node.incarnation());
        self.inner.world.spawn(async move {
            broker.inner.world.sleep(STOP_TIMEOUT).await;
            if broker.node.is_up() && broker.node.incarnation() == incarnation {
                broker
                    .inner
                    .recorder
                    .remark(format!("b{} did not shut down in time and was killed", broker.id));
                broker.node.kill();
            }
        });
    }

    /// Restarts the process whenever it is down and its downtime is over.
    async fn supervise(&self) {
        loop {
            self.node.ended().await;
            self.schedule_restart();
            loop {
                let (up_at, now) = (self.lock().up_at, self.inner.world.now());
                match up_at {
                    Some(at) if at <= now => break,
                    Some(at) => {
                        tokio::select! {
                            biased;
                            () = self.inner.changed.notified() => {}
                            () = self.inner.world.sleep_until(at.0) => {}
                        }
                    }
                    None => self.inner.changed.notified().await,
                }
            }
            self.boot();
        }
    }

    /// Schedules the restart of a process that has ended.
    fn schedule_restart(&self) {
        let now = self.inner.world.now();
        let verifies =
            self.inner.recorder.is_armed() && self.inner.recorder.conditions(|it| it.settings.verify_logs);
        let mut state = self.lock();
        state.stop = None;
        if std::mem::take(&mut state.has_served) && verifies && state.log_commands.is_empty() {
            state.log_commands.push(LogCommand::Verify);
        }
        let down_ms = state.down_ms.take().unwrap_or(RESTART_MS);
        // Keep `None` and future times, which were set by the fault that stopped the process.
        if state.up_at.is_some_and(|at| at <= now && self.node.incarnation() > 0) {
            state.up_at = Some(now + Duration::from_millis(down_ms));
        }
    }

    fn boot(&self) {
        self.restore_journal();
        self.replace_lying_disks();
        if self.inner.recorder.has_checkers() {
            self.check_files();
        }
        let (stop, stop_requested) = watch::channel(false);
        let heals = {
            let mut state = self.lock();
            // A stop that was requested while the broker was down does not concern this process.
            (state.stop, state.down_ms) = (Some(stop), None);
            std::mem::take(&mut state.heals)
        };
        let Inner { spec, main, recorder, .. } = &*self.inner;
        let (mut spec, main, broker) = (spec.clone(), main.clone(), self.clone());
        spec.configs.extend(self.lock().overrides.iter().map(|&(key, value)| (key.into(), value.into())));
        spec.log_commands = self.lock().log_commands.clone();
        // It has a process of its own, because its error is a result.
        let verifies = spec.log_commands.first() == Some(&LogCommand::Verify);
        spec.log_commands.truncate(if verifies { 1 } else { usize::MAX });
        self.lock().has_served = spec.log_commands.is_empty();
        spec.format = self.format(spec.format);
        self.mount_disks(spec.format.is_some());
        self.node.boot(move |runtime| async move {
            let commands = spec.log_commands.len();
            let result = main(runtime, spec, Stop(stop_requested)).await;
            // After a kill, the next process repeats them.
            broker.lock().log_commands.drain(..commands);
            if verifies {
                broker.lock().down_ms.get_or_insert(0);
                return broker.inner.recorder.verified(BrokerId(broker.id), result.err().as_deref());
            }
            let failed_starts = broker.lock().failed_starts;
            broker.lock().failed_starts = if result.is_err() { failed_starts + 1 } else { 0 };
            if let Err(why) = result {
                broker.inner.recorder.remark(format!("b{} exited with an error: {why}", broker.id));
                broker.lock().needs_operator = true;
            }
        });
        self.report_absent_disks();
        self.watch_for_closed_logs();
        for fault in heals {
            recorder.healed(&fault);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.inner.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The live contents of a disk's files whose paths match `wanted`.
fn files(disk: &DiskControl, wanted: impl Fn(&str) -> bool) -> Files {
    files_in(&disk.live(), wanted)
}

fn files_in(snapshot: &Snapshot, wanted: impl Fn(&str) -> bool) -> Files {
    let paths: Vec<String> = snapshot.files().map(|(path, _)| path.to_string_lossy().into_owned()).collect();
    let read = |path: String| {
        let bytes = snapshot.read(path.as_ref()).unwrap_or_default();
        (path, bytes)
    };
    paths.into_iter().filter(|path| wanted(path)).map(read).collect()
}

/// Whether a file is needed to read the cluster metadata.
fn is_metadata(path: &str) -> bool {
    path.starts_with(METADATA_DIR) || path == LOG_STARTS
}
