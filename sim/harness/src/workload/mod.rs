//! The workload: real clients on simulated sockets that record their operations in the history.
//!
//! Each client has its own machine and random stream, and knows nothing about other clients or faults. Only
//! the idempotent producers and the transactional ones resend records. The others
//! record a send that may have been applied as unknown.

#[macro_use]
mod weighted;

mod auditors;
mod batches;
mod client_consumer;
mod config_admin;
mod coordinators;
mod duplicate_producer;
mod group_consumer;
mod hostile;
mod idempotent_producer;
mod lister;
pub(crate) mod majority;
mod odd_batches;
mod offset_monitor;
mod optional_fields;
mod probe;
mod raw_consumer;
mod raw_producer;
mod reassigner;
mod record_deleter;
pub(crate) mod replica_reader;
mod session;
mod stalled_client;
mod topic_admin;
mod topic_recreator;
pub(crate) mod transactions;
mod truncation_detector;
mod unclean_elector;
mod zombie_committer;

pub(crate) use auditors::{
    Facts, administrators, cluster_state, conformance, degraded, elect_preferred, group_with_members,
    membership, misplaced_leader, read_registry, security, settle_voters, share,
};
pub use batches::Batches;
pub(crate) use config_admin::describe_configs;
pub(crate) use coordinators::session as coordinator_session;
pub(crate) use group_consumer::{MemberProgress, cluster, config, consumer_config, durable, group_name};
pub(crate) use lister::topics;
pub(crate) use offset_monitor::fetch_all_committed;
pub(crate) use raw_producer::CLIENT_GRACE_PERIOD;
pub(crate) use reassigner::wait_for_reassignments;
pub(crate) use session::Poll;
pub use session::Session;
pub(crate) use topic_admin::{Created, create};
pub(crate) use unclean_elector::run_unclean_elections;

use crate::recorder::Recorder;
use client::Security;
use model::time::{Duration, Instant};
use runtime::Runtime;
use sim_checkers::history::{Call, Reply, Step, Value};
use sim_runtime::random::Stream;
use sim_runtime::runtime::{Boxed, SimRuntime, World};
use sim_scenario::ports::CONTROLLER_PORT;
use sim_scenario::scenario::security::{ADMIN, STATIC_PASSWORD, WORKLOAD, is_secured};
use sim_scenario::scenario::settings::RunSettings;
use sim_scenario::scenario::{ClientKind, ClientSpec, TopicSpec};
use std::net::SocketAddr;
use std::sync::Arc;

/// The timestamp with which ListOffsets asks for the end of a log.
pub const LATEST: i64 = -1;
/// The timestamp with which it asks for the start.
pub const EARLIEST: i64 = -2;
/// `ConfigResource.Type`.
const TOPIC_CONFIGS: i8 = 2;
const BROKER_CONFIGS: i8 = 4;

/// Number of random partitions that a client tries before it looks for another broker.
const PICKS_MAX: u32 = 16;

/// The context that all clients share.
#[derive(Clone)]
pub struct ClientContext {
    /// The world, for its true clock.
    pub world: World,
    /// The recorder of the history.
    pub recorder: Arc<Recorder>,
    /// Where the brokers listen.
    pub brokers: Arc<Vec<SocketAddr>>,
    /// The brokers' IDs.
    pub ids: Arc<Vec<i32>>,
    /// Topics that exist from the start.
    pub topics: Arc<Vec<TopicSpec>>,
    /// What the administrators act on.
    pub targets: Arc<administrators::Targets>,
    /// The shared cache of decoded batches.
    pub batches: Arc<Batches>,
    /// Brokers whose disks may be empty when they start.
    pub wiped: Arc<Vec<i32>>,
    /// When clients stop, on the true clock.
    pub until: Instant,
}

/// A running client.
pub struct Client {
    context: ClientContext,
    runtime: SimRuntime,
    name: String,
    /// The user as which it logs in to a secured cluster.
    user: &'static str,
    stream: Stream,
    gap_us: u64,
    burst: u32,
    /// Operations left in the current burst.
    burst_left: u64,
    operations_left: u64,
    quiet: QuietPeriod,
}

/// The true times between which a client begins no operation. The default is empty.
#[derive(Clone, Copy, Default)]
pub struct QuietPeriod {
    pub(crate) from: Instant,
    pub(crate) until: Instant,
}

/// Runs a client until its deadline. Boxed so that the clients are compiled only in this crate.
#[inline(never)]
pub fn run(spec: ClientSpec, context: ClientContext, runtime: SimRuntime, quiet: QuietPeriod) -> Boxed<()> {
    Box::pin(run_client(spec, context, runtime, quiet))
}

async fn run_client(spec: ClientSpec, context: ClientContext, runtime: SimRuntime, quiet: QuietPeriod) {
    let operations_left = spec.operations_max.unwrap_or(u64::MAX);
    let client = Client::of_harness(&spec.name, context, runtime);
    let client =
        Client { user: WORKLOAD, gap_us: spec.gap_us, burst: spec.burst, operations_left, quiet, ..client };
    match spec.kind {
        ClientKind::Producer { .. } => raw_producer::run(client, &spec.kind).await,
        ClientKind::Consumer { start, max_bytes, max_wait_ms, polls, partitions, any_replica } => {
            let settings = raw_consumer::ConsumerSettings {
                start,
                max_bytes,
                max_wait_ms,
                polls,
                partitions,
                any_replica,
            };
            raw_consumer::run(client, settings).await;
        }
        ClientKind::Reader { .. } => client_consumer::run(client, &spec.kind).await,
        ClientKind::TruncationDetector { max_bytes, polls } => {
            truncation_detector::run(client, max_bytes, polls).await
        }
        ClientKind::Member { .. } => group_consumer::run(client, &spec.kind).await,
        ClientKind::OffsetMonitor { groups } => offset_monitor::run(client, groups).await,
        ClientKind::ZombieCommitter => zombie_committer::run(client).await,
        ClientKind::TopicRecreator => topic_recreator::run(client).await,
        ClientKind::Writer { .. } => idempotent_producer::run(client, &spec.kind).await,
        ClientKind::DuplicateProducer { .. } => duplicate_producer::run(client, &spec.kind).await,
        ClientKind::Auditor { audit, number } => auditors::run(client, audit, number).await,
        ClientKind::Transactional(kind) => transactions::run(client, kind).await,
        ClientKind::Administrator(task) => administrators::run(client, task).await,
        ClientKind::Lister => lister::run(client).await,
        ClientKind::Deleter => record_deleter::run(client).await,
        ClientKind::ConfigAdmin => config_admin::run(client).await,
        ClientKind::Setter { topic, config, value, at_ms } => {
            config_admin::set_once(client, &topic, &config, value, at_ms).await;
        }
        ClientKind::Reassigner { cancels_percent } => reassigner::run(client, cancels_percent).await,
        ClientKind::Creator { topics, deletes_percent, grows_percent } => {
            topic_admin::run(client, topic_admin::CreatorSettings { topics, deletes_percent, grows_percent })
                .await;
        }
        ClientKind::Hostile { tricks } => hostile::run(client, &tricks).await,
        ClientKind::Staller { stall, connections, request_bytes, reconnects } => {
            stalled_client::run(client, stall, connections, request_bytes, reconnects).await;
        }
        ClientKind::Probe { number, value_bytes, limit_ms } => {
            probe::run(client, number, value_bytes, limit_ms).await
        }
    }
}

impl Client {
    /// Creates a client for the harness's own use, outside the workload.
    pub fn of_harness(name: &str, context: ClientContext, runtime: SimRuntime) -> Client {
        let stream = context.world.stream(&format!("client/{name}"));
        Client {
            context,
            runtime,
            name: name.into(),
            user: ADMIN,
            stream,
            gap_us: 0,
            burst: 1,
            burst_left: 0,
            operations_left: u64::MAX,
            quiet: QuietPeriod::default(),
        }
    }

    /// A copy with its own random stream, for concurrent requests.
    fn fork(&mut self) -> Client {
        let (context, runtime) = (self.context.clone(), self.runtime.clone());
        let stream = self.stream.fork("concurrent");
        Client { context, runtime, name: self.name.clone(), stream, ..*self }
    }

    /// The client's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The runtime of the client's process.
    pub fn runtime(&self) -> &SimRuntime {
        &self.runtime
    }

    /// How the client logs in: not at all, or in a secured cluster with PLAIN, which costs least.
    pub(crate) async fn security(&self) -> Security {
        if !self.recorder().conditions(|run| is_secured(&run.configs)) {
            return Security::default();
        }
        let properties = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "PLAIN"),
            ("sasl.username", self.user),
            ("sasl.password", STATIC_PASSWORD),
        ];
        let lookup =
            |key: &str| properties.iter().find(|(name, _)| *name == key).map(|(_, value)| value.to_string());
        Security::load(&self.runtime, &lookup).await.expect("the properties are valid")
    }

    /// Whether the client has reached its deadline or operation limit.
    pub fn over(&self) -> bool {
        self.operations_left == 0 || self.context.world.now() >= self.context.until
    }

    /// The instant `ms` milliseconds from now, on the client's clock.
    pub fn after_ms(&self, ms: u64) -> Instant {
        self.runtime.now() + Duration::from_millis(ms)
    }

    /// Sleeps for a random time between 0.5 and 1.5 times `ms`.
    pub async fn rest_ms(&mut self, ms: u64) {
        let us = self.stream.between(ms * 500, ms * 1500);
        self.runtime.sleep_until(self.runtime.now() + Duration::from_micros(us)).await;
    }

    /// Waits until the next operation is due: immediately within a burst, otherwise up to twice the mean gap.
    pub async fn next_operation(&mut self) {
        self.operations_left = self.operations_left.saturating_sub(1);
        if self.burst_left > 0 {
            self.burst_left -= 1;
            return;
        }
        self.burst_left = self.stream.between(0, u64::from(self.burst.max(1)) - 1);
        let gap_us = self.gap_us * (self.burst_left + 1);
        let gap = Duration::from_micros(self.stream.between(0, 2 * gap_us));
        self.runtime.sleep_until(self.runtime.now() + gap).await;
        if (self.quiet.from..self.quiet.until).contains(&self.true_now()) {
            self.sleep_until_true(self.quiet.until).await;
        }
    }

    async fn sleep_until_true(&self, time: Instant) {
        let left = time - self.true_now();
        self.runtime.sleep_until(self.runtime.now() + left).await;
    }

    fn settings(&self) -> RunSettings {
        self.recorder().conditions(|run| run.settings)
    }

    /// The ID of each node, with the address that its controller listener has if it is a controller.
    fn nodes(&self) -> Vec<(i32, SocketAddr)> {
        // The harness creates these machines first, and names them after their IDs.
        let count = self.settings().dedicated_controllers + self.brokers();
        let machines = self.context.world.nodes().into_iter();
        let nodes = machines.filter_map(|it| Some((it.name().strip_prefix('b')?.parse().ok()?, it.ip())));
        nodes.take(count).map(|(id, ip)| (id, SocketAddr::new(ip, CONTROLLER_PORT))).collect()
    }

    /// The number of brokers.
    pub fn brokers(&self) -> usize {
        self.context.brokers.len()
    }

    /// A random partition of the initial topics that the broker of `session` leads; `None` if none is found.
    pub fn any_partition_led(&mut self, session: &Session) -> Option<(String, i32)> {
        if self.brokers() > PICKS_MAX as usize {
            // With many brokers, most random picks would miss.
            let topics = self.context.topics.iter();
            let led: Vec<(&str, i32)> = topics
                .flat_map(|topic| session.led_here(&topic.name).into_iter().map(|led| (&*topic.name, led)))
                .collect();
            return self.stream.pick(&led).map(|(name, partition)| (name.to_string(), *partition));
        }
        for _ in 0..PICKS_MAX {
            let (topic, partition) = any_of(&self.context.topics, &mut self.stream)?;
            if self.brokers() == 1 || session.is_with_leader(topic, partition) {
                return Some((topic.to_string(), partition));
            }
        }
        None
    }

    /// A random partition of the initial topics.
    fn any_partition(&mut self) -> Option<(String, i32)> {
        let (topic, partition) = any_of(&self.context.topics, &mut self.stream)?;
        Some((topic.to_string(), partition))
    }

    /// The recorder of the history.
    pub fn recorder(&self) -> &Recorder {
        &self.context.recorder
    }

    /// Whether a requested deletion of the topic may still take effect.
    pub fn may_vanish(&self, topic: &str) -> bool {
        self.context.recorder.may_vanish(topic)
    }

    /// Records the start of an operation and returns its ID.
    pub fn invoke(&self, call: Call) -> u64 {
        self.context.recorder.invoke(&self.name, call)
    }

    /// Records that an operation succeeded.
    pub fn ok(&self, op: u64, reply: Reply) {
        self.context.recorder.finish(&self.name, op, Step::Ok { reply });
    }

    /// Records that an operation definitely had no effect.
    pub fn fail(&self, op: u64, error: impl Into<String>) {
        self.context.recorder.finish(&self.name, op, Step::Fail { error: error.into() });
    }

    /// Records that an operation's outcome is unknown.
    pub fn info(&self, op: u64, error: impl Into<String>) {
        self.context.recorder.finish(&self.name, op, Step::Info { error: error.into() });
    }
}

/// A random partition of these topics; `None` if there are no topics.
fn any_of<'a>(topics: &'a [TopicSpec], stream: &mut Stream) -> Option<(&'a str, i32)> {
    let topic = stream.pick(topics)?;
    let partition = stream.below(topic.partitions.max(1) as u64) as i32;
    Some((topic.name.as_str(), partition))
}

/// Formats an error code with its name.
pub fn code(number: i16) -> String {
    format!("{:?} ({number})", protocol::ErrorCode::from_code(number))
}

/// A record's value, padded with `filler` if it is shorter than `length`.
fn padded(value: Value, length: usize, filler: u8) -> Vec<u8> {
    let mut bytes = value.to_string().into_bytes();
    if bytes.len() < length {
        bytes.push(b' ');
        bytes.resize(length, filler);
    }
    bytes
}
