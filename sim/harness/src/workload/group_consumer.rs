//! Consumer group members that use the client library's [`Member`] and restart it repeatedly.
//!
//! A member commits only what it has processed, one attempt at a time. With auto-commit, the library may
//! commit anything that earlier polls returned. At random times a member leaves its group, exits without
//! leaving, is paused beyond its session timeout, or stops polling while its heartbeats continue. After the
//! last two it first commits its old offsets, as a zombie would. Members read only durable topics.

use super::{Client, optional_fields};
use client::consumer::{ConsumeErrorKind, Consumed, ConsumerConfig, Progress, Reset};
use client::group::{
    Assignment, Assignor, Change, CommitError, GroupConfig, Member, MemberError, Offsets, Polled,
    TopicPartition,
};
use client::{ClusterConfig, Endpoint};
use model::time::Duration;
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::groups::Observed;
use sim_checkers::history::{COMPACTED, Call, Reply, Value, definite_of_commit};
use sim_scenario::scenario::{ClientKind, TopicSpec};
use std::collections::BTreeMap;

/// Timeout of one poll.
const POLL_MS: u64 = 500;
/// How long a commit may wait for a coordinator.
const COMMIT_MS: u64 = 1_000;
/// Timeout for leaving the group.
const LEAVE_MS: u64 = 2_000;

/// Recorded in place of the high watermark, which `Member` does not expose.
const UNKNOWN_HIGH_WATERMARK: i64 = -1;

/// A member's settings.
struct MemberSettings {
    group: GroupConfig,
    consumer: ConsumerConfig,
    commit_polls: u32,
    life_ms: u64,
}

/// The name of the group with this number.
pub(crate) fn group_name(number: u32) -> String {
    format!("g{number}")
}

pub(super) async fn run(mut client: Client, kind: &ClientKind) {
    let ClientKind::Member {
        group,
        cooperative,
        named,
        session_ms,
        poll_interval_ms,
        poll_records,
        commit_polls,
        life_ms,
    } = kind
    else {
        unreachable!("the client kind is not Member");
    };
    let assignors = match cooperative {
        true => vec![Assignor::CooperativeSticky],
        false => vec![Assignor::Range, Assignor::CooperativeSticky],
    };
    let settings = MemberSettings {
        group: GroupConfig {
            assignors,
            instance: named.then(|| client.name.clone()),
            session_timeout: Duration::from_millis(*session_ms),
            heartbeat_interval: Duration::from_millis((*session_ms / 4).max(1)),
            poll_interval_max: Duration::from_millis(*poll_interval_ms),
            auto_commit: (*commit_polls == 0).then_some(Duration::from_millis(500)),
            ..config(&client, &group_name(*group))
        },
        consumer: ConsumerConfig { poll_records_max: (*poll_records).max(1) as usize, ..consumer_config() },
        commit_polls: *commit_polls,
        life_ms: *life_ms,
    };
    while !client.over() && !settings.group.topics.is_empty() {
        run_incarnation(&mut client, &settings).await;
        client.rest_ms(200).await;
    }
}

/// The config of a member of `group` that subscribes to all durable topics.
pub(crate) fn config(client: &Client, group: &str) -> GroupConfig {
    let topics: Vec<String> = durable(client).into_iter().map(|topic| topic.name).collect();
    GroupConfig { auto_commit: None, ..GroupConfig::new(group, topics) }
}

/// See [`config`].
pub(crate) fn consumer_config() -> ConsumerConfig {
    ConsumerConfig { reset: Reset::Earliest, ..ConsumerConfig::default() }
}

/// The cluster config of a member.
pub(crate) fn cluster(client: &Client) -> ClusterConfig {
    let endpoint = |addr: &std::net::SocketAddr| Endpoint { host: addr.ip().to_string(), port: addr.port() };
    let bootstrap = client.context.brokers.iter().map(endpoint).collect();
    ClusterConfig {
        setup_timeout: Duration::from_secs(3),
        request_timeout: Duration::from_secs(5),
        create_topics: false,
        ..ClusterConfig::new(bootstrap, &client.name)
    }
}

/// The durable topics.
pub(crate) fn durable(client: &Client) -> Vec<TopicSpec> {
    client.context.topics.iter().filter(|topic| topic.durable).cloned().collect()
}

async fn run_incarnation(client: &mut Client, settings: &MemberSettings) {
    let (consumer, isolation) = optional_fields::member_config(client, settings.consumer.clone());
    let (security, group) = (client.security().await, settings.group.clone());
    let member =
        Member::start_secured(&client.runtime, cluster(client), security, consumer, group, isolation);
    let mut member = member.expect("the config is valid");
    let mut progress = MemberProgress::new(&settings.group.group);
    let mut polls = 0;
    let mut healthy_until = client.runtime.now() + settings.life(client);
    while !client.over() {
        if client.runtime.now() >= healthy_until {
            if settings.commit_polls == 0 {
                // Auto-commit may also run when the member leaves.
                progress.may_commit(client);
            }
            weighted!(client.stream, {
                2 => return member.leave(client.after_ms(LEAVE_MS)).await,
                2 => return,
                2 => pause_machine(client, settings.group.session_timeout).await,
                2 => hang(client, settings.group.poll_interval_max).await,
            });
            progress.commit(client, &mut member).await;
            healthy_until = client.runtime.now() + settings.life(client);
        }
        client.next_operation().await;
        if settings.commit_polls == 0 {
            progress.may_commit(client);
        }
        match member.poll(client.after_ms(POLL_MS)).await {
            Ok(Polled::Change(change)) => {
                if let (Change::Revoked(_), 1..) = (&change, settings.commit_polls) {
                    progress.commit(client, &mut member).await;
                }
                progress.change(client, change);
            }
            Ok(Polled::Records(records)) => {
                polls += u32::from(!records.is_empty());
                progress.read(client, records);
                if settings.commit_polls > 0 && polls >= settings.commit_polls {
                    polls = 0;
                    progress.commit(client, &mut member).await;
                }
            }
            Err(error) => return progress.fail(client, &error),
        }
    }
    if client.stream.chance(500_000) {
        if settings.commit_polls == 0 {
            progress.may_commit(client);
        }
        member.leave(client.after_ms(LEAVE_MS)).await;
    }
}

impl MemberSettings {
    fn life(&self, client: &mut Client) -> Duration {
        Duration::from_millis(client.stream.between(0, 2 * self.life_ms))
    }
}

/// Pauses the client's machine for 0.5 to 3 times the session timeout.
async fn pause_machine(client: &mut Client, session: Duration) {
    let world = client.context.world.clone();
    let own = world.nodes().into_iter().find(|node| node.name() == client.name);
    let own = own.expect("each client has a machine with its name");
    let duration = session * client.stream.between(5, 30) as u32 / 10;
    let (until, woken) = (world.clone(), own.clone());
    world.spawn(async move {
        until.sleep(duration).await;
        woken.resume();
    });
    own.pause();
    client.runtime.sleep_until(client.after_ms(1)).await;
}

/// Stops polling for a while. Heartbeats continue.
async fn hang(client: &mut Client, poll_interval: Duration) {
    let duration = poll_interval * client.stream.between(5, 20) as u32 / 10;
    client.runtime.sleep_until(client.runtime.now() + duration).await;
}

/// Whether a consumer at `position` gets this record next without a reset.
fn continues(record: &Consumed, position: i64) -> bool {
    record.offset == position || record.offset > position && record.topic.starts_with(COMPACTED)
}

/// Records a jump of a member's position. The library does not report `auto.offset.reset`, so a checker
/// decides whether deleted records explain the jump.
fn record_reset(client: &Client, partition: &TopicPartition, from: i64, to: i64) {
    let reset = Observed::PositionReset { partition: partition.clone(), from, to };
    client.observed(client.true_now(), Observation::ClassicGroup(reset));
    let (topic, partition) = partition.clone();
    let op = client.invoke(Call::Assign { topic, partition, from: to, in_epochs: false });
    client.ok(op, Reply::Done);
}

/// Tracks a member's assignment and positions, and records its operations in the history.
pub(crate) struct MemberProgress {
    group: String,
    generation: i32,
    /// The position in each assigned partition.
    pub(crate) next: BTreeMap<TopicPartition, i64>,
    /// Offsets that are processed but not committed.
    processed: Offsets,
    /// Offsets already recorded as possibly auto-committed.
    auto_committed: BTreeMap<TopicPartition, i64>,
}

impl MemberProgress {
    pub(crate) fn new(group: &str) -> MemberProgress {
        MemberProgress {
            group: group.to_string(),
            generation: -1,
            next: BTreeMap::new(),
            processed: Offsets::new(),
            auto_committed: BTreeMap::new(),
        }
    }

    /// Applies an assignment change.
    pub(crate) fn change(&mut self, client: &Client, change: Change) {
        match change {
            Change::Assigned(assignment) => self.assigned(client, assignment),
            Change::Revoked(removed) | Change::Lost(removed) => {
                for tp in &removed {
                    self.next.remove(tp);
                    self.processed.remove(tp);
                }
            }
        }
    }

    fn assigned(&mut self, client: &Client, Assignment { generation, kept, added }: Assignment) {
        self.generation = generation;
        let offset = |read: Option<Progress>| read.map_or(-1, |read| read.offset);
        let offsets = added.iter().map(|((topic, index), read)| (topic.clone(), *index, offset(*read)));
        let op = client.invoke(Call::FetchOffsets { group: self.group.clone(), generation });
        client.ok(op, Reply::Offsets { offsets: offsets.collect() });
        for ((topic, partition), read) in &added {
            let from = offset(*read).max(0);
            let (topic, partition) = (topic.clone(), *partition);
            let op = client.invoke(Call::Assign { topic: topic.clone(), partition, from, in_epochs: false });
            client.ok(op, Reply::Done);
            self.next.insert((topic, partition), from);
        }
        let partitions = kept.into_iter().chain(added.into_iter().map(|(tp, _)| tp)).collect();
        let op = client.invoke(Call::JoinGroup { group: self.group.clone(), generation, partitions });
        client.ok(op, Reply::Done);
    }

    /// Records and processes the result of a poll.
    pub(crate) fn read(&mut self, client: &Client, polled: Vec<Consumed>) {
        let mut by_partition: BTreeMap<TopicPartition, Vec<Consumed>> = BTreeMap::new();
        for record in polled {
            by_partition.entry((record.topic.clone(), record.partition)).or_default().push(record);
        }
        let runs = by_partition.values().flat_map(|all| all.chunk_by(|a, b| continues(b, a.offset + 1)));
        for polled in runs {
            let (topic, partition) = (polled[0].topic.clone(), polled[0].partition);
            let tp = (topic.clone(), partition);
            let mut from = self.next.get(&tp).copied().expect("the partition is assigned to this member");
            if !continues(&polled[0], from) {
                record_reset(client, &tp, from, polled[0].offset);
                from = polled[0].offset;
            }
            let op = client.invoke(Call::Fetch { topic, partition, from });
            let value = |record: &Consumed| {
                let value = Value::from_record(record.key.as_deref(), record.value.as_deref());
                let named = |why| format!("offset {}: {why}", record.offset);
                value.map(|value| (record.offset, value)).map_err(named)
            };
            let last = polled.last().expect("each entry has at least one record").progress();
            match polled.iter().map(value).collect() {
                Ok(records) => client
                    .ok(op, Reply::Fetched { high_watermark: UNKNOWN_HIGH_WATERMARK, log_start: 0, records }),
                Err(why) => client.ok(op, Reply::Corrupt { from, why }),
            }
            self.next.insert(tp.clone(), last.offset);
            self.processed.insert(tp, last);
        }
    }

    /// Makes one attempt to commit the processed offsets.
    pub(crate) async fn commit(&mut self, client: &Client, member: &mut Member) {
        if self.processed.is_empty() {
            return;
        }
        let offsets = self.processed.iter();
        let offsets = offsets.map(|((topic, index), read)| (topic.clone(), *index, read.offset)).collect();
        let op = client.invoke(self.commit_of(offsets));
        match member.commit_once(&self.processed, client.after_ms(COMMIT_MS)).await {
            Ok(()) => {
                self.processed.clear();
                client.ok(op, Reply::Done);
            }
            Err(error @ (CommitError::Rebalancing | CommitError::NotOwned | CommitError::Unsent)) => {
                client.fail(op, error.to_string());
            }
            Err(CommitError::Refused(code)) if definite_of_commit(code as i16) => {
                client.fail(op, super::code(code as i16));
            }
            Err(error) => client.info(op, error.to_string()),
        }
    }

    /// Records the offsets that auto-commit may commit from now on.
    fn may_commit(&mut self, client: &Client) {
        if self.auto_committed != self.next {
            self.auto_committed = self.next.clone();
            let offsets = self.next.iter().map(|((topic, index), next)| (topic.clone(), *index, *next));
            let op = client.invoke(self.commit_of(offsets.collect()));
            client.info(op, "the client commits by itself");
        }
    }

    fn commit_of(&self, offsets: Vec<(String, i32, i64)>) -> Call {
        Call::CommitOffsets { group: self.group.clone(), generation: self.generation, offsets }
    }

    /// Records a fatal error of the member.
    pub(crate) fn fail(&self, client: &Client, error: &MemberError) {
        let MemberError::Partition(error) = error else {
            let (group, generation) = (self.group.clone(), self.generation);
            let op = client.invoke(Call::JoinGroup { group, generation, partitions: Vec::new() });
            return client.info(op, error.to_string());
        };
        let (topic, partition, from) = (error.topic.clone(), error.partition, error.offset);
        let op = client.invoke(Call::Fetch { topic, partition, from });
        match &error.trouble {
            ConsumeErrorKind::Corrupt(why) => client.ok(op, Reply::Corrupt { from, why: why.clone() }),
            _ => client.info(op, error.to_string()),
        }
    }
}
