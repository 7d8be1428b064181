//! The harness's interface to the world: creates, boots and kills machines, and subscribes to their records.

use super::process::{Boxed, SimRuntime, SimTask, boxed};
use super::sleep::TrueSleep;
use super::state::{Locked, Machine};
use super::{EventQueue, MachineObserver, Process, ScheduledEvent, Scheduler, State};
use crate::clock::Clock;
use crate::disk::{DiskControl, DiskId, DiskParams, DiskState};
use crate::net::{Fabric, NetControl, NetParams};
use crate::random::Stream;
use crate::trace::{ProcessEvent, Record, RecordKind, TraceHash, TraceHasher};
use madsim::runtime::Handle;
use madsim::time::TimeHandle;
use model::time::{Duration, Instant};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::future::{Future, poll_fn};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;

/// A machine, numbered from 1 in the order of creation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeId(pub u32);

impl NodeId {
    /// No machine: the world itself.
    pub const WORLD: NodeId = NodeId(0);
}

/// The initial parameters of a world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorldParams {
    /// Its network.
    pub net: NetParams,
    /// The disk of every machine.
    pub disk: DiskParams,
    /// The initial time of a wall clock without skew, in milliseconds since the epoch.
    pub wall_start_ms: i64,
    /// Simulated seconds after which the seed fails; 0 means never.
    pub limit_s: u64,
}

impl Default for WorldParams {
    fn default() -> WorldParams {
        WorldParams {
            net: NetParams::default(),
            disk: DiskParams::default(),
            wall_start_ms: 1_767_225_600_000,
            limit_s: 0,
        }
    }
}

/// A simulated world. Cheap to clone; every clone is the same world.
#[derive(Clone)]
pub struct World {
    pub(crate) shared: Arc<Shared>,
}

/// Pump iterations between task counts. madsim keeps a stub of every spawned task until its tasks are
/// counted.
const PRUNE_ROUNDS: u64 = 1 << 16;

pub(crate) type Subscriber = Box<dyn FnMut(&Record) + Send>;

pub(crate) struct Shared {
    state: Mutex<State>,
    subscribers: Mutex<Vec<Subscriber>>,
    executor: Handle,
    /// The madsim node for harness tasks, which is never paused or killed.
    outside: madsim::runtime::NodeHandle,
    /// Tasks of the harness itself, to be stopped when the world ends.
    own_tasks: Mutex<Vec<madsim::task::AbortHandle>>,
}

impl Shared {
    pub(crate) fn lock(&self) -> Locked<'_> {
        // A poisoned lock means that a panic is already ending this seed. Let `Drop` code run during the
        // unwind.
        let guard = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        Locked { guard: Some(guard), shared: self }
    }

    /// Delivers pending records to the subscribers. Records that a subscriber causes are delivered after it
    /// returns.
    pub(super) fn notify_subscribers(&self) {
        let Ok(mut subscribers) = self.subscribers.try_lock() else { return };
        loop {
            let record = self.state.lock().unwrap_or_else(PoisonError::into_inner).records.pop_front();
            let Some(record) = record else { return };
            for subscriber in subscribers.iter_mut() {
                subscriber(&record);
            }
        }
    }
}

impl World {
    /// A world without machines. Must be called on a madsim runtime: `run_seed` does it.
    pub(crate) fn new(seed: u64, params: WorldParams) -> World {
        let executor = Handle::current();
        let outside = executor.get_node(madsim::plugin::node()).expect("the current madsim node exists");
        let state = State {
            seed,
            params,
            queue: EventQueue::new(TimeHandle::current()),
            net: Fabric::new(seed, params.net),
            buckets: BTreeMap::new(),
            machines: Vec::new(),
            by_name: BTreeMap::new(),
            by_ip: BTreeMap::new(),
            hasher: TraceHasher::default(),
            watch_wire: false,
            delays_tasks: false,
            records: VecDeque::new(),
            wakes: Vec::new(),
        };
        let shared = Shared {
            state: Mutex::new(state),
            subscribers: Mutex::new(Vec::new()),
            executor,
            outside,
            own_tasks: Mutex::new(Vec::new()),
        };
        let world = World { shared: Arc::new(shared) };
        let pumped = world.clone();
        world.spawn(async move { pumped.pump().await });
        world
    }

    /// The machine of this name, created when there is none. Its address is 10.0.0.n in order of creation.
    pub fn node(&self, name: &str) -> NodeHandle {
        let mut state = self.shared.lock();
        if let Some(id) = state.by_name.get(name) {
            return NodeHandle { world: self.clone(), id: *id };
        }
        let id = NodeId(state.machines.len() as u32 + 1);
        assert!(id.0 < 1 << 16, "more machines than addresses");
        let ip = IpAddr::V4(Ipv4Addr::new(10, 0, (id.0 >> 8) as u8, id.0 as u8));
        // Give each machine a random uptime, so that monotonic clocks have different origins.
        let up = Stream::new(state.seed, &format!("clock/{name}")).between(1_000_000_000, 1 << 50);
        let machine = Machine {
            name: name.to_owned(),
            ip,
            clock: Clock::new(Instant(up), state.params.wall_start_ms),
            disks: vec![DiskState::new(state.seed, name, state.params.disk)],
            incarnation: 0,
            alive: false,
            powered: false,
            power_cuts: 0,
            paused: false,
            scheduler: None,
            executor: None,
            exit_waiters: Vec::new(),
            observer: None,
            idle_observer: None,
        };
        state.machines.push(machine);
        state.by_name.insert(name.to_owned(), id);
        state.by_ip.insert(ip, id);
        drop(state);
        NodeHandle { world: self.clone(), id }
    }

    /// All machines, in order of creation.
    pub fn nodes(&self) -> Vec<NodeHandle> {
        let count = self.shared.lock().machines.len() as u32;
        (1..=count).map(|id| NodeHandle { world: self.clone(), id: NodeId(id) }).collect()
    }

    /// The seed.
    pub fn seed(&self) -> u64 {
        self.shared.lock().seed
    }

    /// The random stream with this name.
    pub fn stream(&self, name: &str) -> Stream {
        Stream::new(self.seed(), name)
    }

    /// True time.
    pub fn now(&self) -> Instant {
        Instant(self.now_nanos())
    }

    /// True time: nanoseconds since the world began.
    pub fn now_nanos(&self) -> u64 {
        self.shared.lock().queue.now()
    }

    /// Sleeps on the true clock.
    pub async fn sleep(&self, duration: Duration) {
        let at = self.now_nanos().saturating_add(u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX));
        self.sleep_until(at).await;
    }

    /// Sleeps until a true time, in nanoseconds since the world began.
    pub async fn sleep_until(&self, at_nanos: u64) {
        TrueSleep { shared: self.shared.clone(), at_nanos, key: None }.await;
    }

    /// Spawns a harness task. Faults never affect it, even if it was spawned during a broker's event. It is
    /// stopped when the world ends.
    pub fn spawn<F>(&self, future: F) -> SimTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let handle = self.shared.outside.spawn(boxed(future));
        let mut tasks = self.shared.own_tasks.lock().unwrap_or_else(PoisonError::into_inner);
        if tasks.len() == tasks.capacity() {
            tasks.retain(|task| !task.is_finished());
        }
        tasks.push(handle.abort_handle());
        SimTask::new(handle)
    }

    /// Passes each new record to `subscriber` immediately, outside the world's lock. The subscriber may call
    /// any method except `subscribe`, including `kill`.
    pub fn subscribe(&self, subscriber: impl FnMut(&Record) + Send + 'static) {
        let mut subscribers = self.shared.subscribers.try_lock().expect("a subscriber may not subscribe");
        subscribers.push(Box::new(subscriber));
    }

    /// Sets whether each segment's status becomes a record. Off by default: it is meant for timelines, and it
    /// changes the hash.
    pub fn watch_wire(&self, on: bool) {
        self.shared.lock().watch_wire = on;
    }

    /// Sets whether the machines' [schedulers](NodeHandle::set_scheduler) delay tasks. Off by default.
    pub fn delay_tasks(&self, on: bool) {
        self.shared.lock().delays_tasks = on;
    }

    /// Adds a harness note to the trace.
    pub fn note(&self, text: impl Into<String>) {
        self.shared.lock().record(NodeId::WORLD, RecordKind::Note(text.into()));
    }

    /// The hash over everything so far.
    pub fn hash(&self) -> TraceHash {
        self.shared.lock().hasher.value()
    }

    /// The network's controls.
    pub fn net(&self) -> NetControl {
        NetControl::new(self.clone())
    }

    /// Kills every process, stops every harness task, discards pending events, and lets madsim drop the
    /// blocked tasks. Otherwise a thread that runs many seeds would leak them.
    pub(crate) async fn end(&self) {
        for node in self.nodes() {
            node.kill();
        }
        let tasks =
            std::mem::take(&mut *self.shared.own_tasks.lock().unwrap_or_else(PoisonError::into_inner));
        for task in tasks {
            task.abort();
        }
        self.shared.subscribers.lock().unwrap_or_else(PoisonError::into_inner).clear();
        let items = self.shared.lock().queue.clear();
        drop(items);
        let connections = self.shared.lock().net_clear();
        drop(connections);
        madsim::time::sleep(Duration::from_millis(10)).await;
        let left = self.shared.executor.metrics().num_tasks();
        assert_eq!(
            left,
            0,
            "tasks outlived their process:\n{:?}",
            self.shared.executor.metrics().num_tasks_by_node()
        );
    }

    async fn pump(&self) {
        let mut rounds = 0u64;
        poll_fn::<(), _>(|cx| {
            rounds += 1;
            if rounds.is_multiple_of(PRUNE_ROUNDS) {
                self.shared.executor.metrics().num_tasks();
            }
            let mut state = self.shared.lock();
            while let Some(due) = state.queue.pop_due() {
                match due {
                    ScheduledEvent::Wake(waker) => state.wakes.push(waker),
                    ScheduledEvent::Net(due) => state.net_due(due),
                    ScheduledEvent::Disk(disk, op) => state.disk_due(disk, op),
                }
            }
            state.queue.sleep(cx.waker());
            Poll::Pending
        })
        .await;
    }
}

/// One machine of a world.
#[derive(Clone)]
pub struct NodeHandle {
    pub(crate) world: World,
    id: NodeId,
}

impl NodeHandle {
    /// Its number.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Its name.
    pub fn name(&self) -> String {
        self.world.shared.lock().machine(self.id).name.clone()
    }

    /// Its address.
    pub fn ip(&self) -> IpAddr {
        self.world.shared.lock().machine(self.id).ip
    }

    /// Sets the scheduler of the processes that start from now on.
    pub fn set_scheduler(&self, scheduler: Option<Scheduler>) {
        self.world.shared.lock().machine_mut(self.id).scheduler = scheduler;
    }

    /// Sets the machine's observer, which turns on the replay checks. Call it before the first boot.
    pub fn set_observer(&self, observer: impl MachineObserver + 'static) {
        self.world.shared.lock().machine_mut(self.id).observer = Some(Box::new(observer));
    }

    /// Starts a process: `main` gets its Runtime and the process exits when the future ends. Switches the
    /// machine on when it was off. Panics when a process is running: kill it first. Returns the incarnation,
    /// from 1.
    pub fn boot<F, Fut>(&self, main: F) -> u32
    where
        F: FnOnce(SimRuntime) -> Fut,
        Fut: Future<Output = ()> + Send + 'static,
    {
        let (process, spawner) = self.begin();
        let incarnation = process.incarnation;
        let main = boxed(main(SimRuntime::new(process.clone(), spawner.clone())));
        spawner.spawn(self.clone().run(process, main));
        incarnation
    }

    /// Boots an idle process and returns its runtime.
    pub fn boot_idle(&self) -> SimRuntime {
        let mut idle = None;
        self.boot(|runtime| {
            idle = Some(runtime);
            std::future::pending()
        });
        idle.expect("the process has booted")
    }

    /// Creates the machine's next process and returns it with the node on which its tasks run.
    fn begin(&self) -> (Process, madsim::runtime::NodeHandle) {
        let executor = &self.world.shared.executor;
        let mut state = self.world.shared.lock();
        let machine = state.machine_mut(self.id);
        assert!(!machine.alive, "{} is already running", machine.name);
        machine.incarnation += 1;
        machine.alive = true;
        machine.powered = true;
        let incarnation = machine.incarnation;
        let spawner = match machine.executor {
            // madsim needs `restart` after `kill`, or it leaves zombie tasks. (madsim's own sockets are not
            // used.)
            Some(id) => {
                executor.restart(id);
                executor.get_node(id).expect("madsim has a node for this machine")
            }
            None => {
                let spawner = executor.create_node().name(machine.name.clone()).build();
                machine.executor = Some(spawner.id());
                spawner
            }
        };
        state.record(self.id, RecordKind::Process(ProcessEvent::Booted));
        drop(state);
        (Process { shared: self.world.shared.clone(), node: self.id, incarnation }, spawner)
    }

    async fn run(self, process: Process, main: Boxed<()>) {
        main.await;
        if process.lives() {
            self.end(ProcessEvent::Exited);
        }
    }

    /// Kills the process as by SIGKILL: its connections are reset and the page cache survives. Does nothing
    /// if no process is running.
    pub fn kill(&self) {
        self.end(ProcessEvent::Killed);
    }

    /// Cuts the machine's power. The process dies without notifying its peers, and the seed decides which
    /// unsynced data is kept, dropped or torn. The page cache is lost even if the process had already died.
    pub fn power_loss(&self) {
        self.end(ProcessEvent::PowerLost);
    }

    /// Pauses the process. Its kernel keeps accepting connections and acknowledging data.
    pub fn pause(&self) {
        let mut state = self.world.shared.lock();
        let machine = state.machine_mut(self.id);
        if let (true, false, Some(id)) = (machine.alive, machine.paused, machine.executor) {
            machine.paused = true;
            state.record(self.id, RecordKind::Process(ProcessEvent::Paused));
            self.world.shared.executor.pause(id);
        }
    }

    /// Resumes a paused process.
    pub fn resume(&self) {
        let mut state = self.world.shared.lock();
        let machine = state.machine_mut(self.id);
        if let (true, true, Some(id)) = (machine.alive, machine.paused, machine.executor) {
            machine.paused = false;
            state.record(self.id, RecordKind::Process(ProcessEvent::Resumed));
            self.world.shared.executor.resume(id);
        }
    }

    /// Whether a process runs (a paused one included).
    pub fn is_up(&self) -> bool {
        self.world.shared.lock().machine(self.id).alive
    }

    /// Whether the process is paused.
    pub fn is_paused(&self) -> bool {
        self.world.shared.lock().machine(self.id).paused
    }

    /// Number of the latest process, from 1; 0 before the first boot.
    pub fn incarnation(&self) -> u32 {
        self.world.shared.lock().machine(self.id).incarnation
    }

    /// Completes when no process runs.
    pub async fn ended(&self) {
        poll_fn(|cx| {
            let mut state = self.world.shared.lock();
            let machine = state.machine_mut(self.id);
            if !machine.alive {
                return Poll::Ready(());
            }
            machine.exit_waiters.push(cx.waker().clone());
            Poll::Pending
        })
        .await;
    }

    /// The controls and contents of the disk that `Runtime::disk` returns.
    pub fn disk(&self) -> DiskControl {
        DiskControl::new(self.world.clone(), DiskId { node: self.id, index: 0 })
    }

    /// The clocks' controls.
    pub fn clock(&self) -> ClockControl {
        ClockControl { world: self.world.clone(), id: self.id }
    }

    /// Marks the process dead before killing it, because madsim drops its futures later, in random order, and
    /// their `Drop` code runs.
    fn end(&self, life: ProcessEvent) {
        let mut state = self.world.shared.lock();
        let machine = state.machine(self.id);
        let (alive, powered, executor) = (machine.alive, machine.powered, machine.executor);
        if !(alive || life == ProcessEvent::PowerLost && powered) {
            return;
        }
        state.end_process(self.id, life);
        drop(state);
        if let (true, Some(id)) = (alive, executor) {
            self.world.shared.executor.kill(id);
        }
    }
}

/// The controls of one machine's clocks.
pub struct ClockControl {
    world: World,
    id: NodeId,
}

impl ClockControl {
    /// From now on the machine's clocks run faster by this many parts per million (slower when negative).
    pub fn set_drift_ppm(&self, drift_ppm: i32) {
        let mut state = self.world.shared.lock();
        let now = state.queue.now();
        state.machine_mut(self.id).clock.set_drift(now, drift_ppm);
    }

    /// Moves the wall clock, either way.
    pub fn jump_wall_ms(&self, by_ms: i64) {
        let mut state = self.world.shared.lock();
        let now = state.queue.now();
        state.machine_mut(self.id).clock.jump_wall_at(now, by_ms);
    }

    /// The machine's wall clock, not counting small steps back.
    pub fn latest_wall_ms(&self) -> i64 {
        let state = self.world.shared.lock();
        state.machine(self.id).clock.latest_wall_ms(state.queue.now())
    }

    /// The machine's wall clock, in milliseconds since the epoch.
    pub fn wall_ms(&self) -> i64 {
        let state = self.world.shared.lock();
        state.machine(self.id).clock.wall_ms(state.queue.now())
    }

    /// The machine's monotonic clock.
    pub fn now(&self) -> Instant {
        let state = self.world.shared.lock();
        state.machine(self.id).clock.now(state.queue.now())
    }
}
