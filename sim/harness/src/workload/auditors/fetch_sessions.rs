//! An auditor that consumes through an incremental fetch session (KIP-227), with random waits and limits.
//!
//! It adds and forgets partitions, and names a partition only when its fetch offset has changed. It never
//! closes a session: it drops the connection, or leaves the connection open and unused.

use super::{
    Client, EARLIEST, FETCH_EPOCHS_FROM, LATEST, PartitionInEpoch, REQUEST_MS, Session, leader_epoch,
    list_offset,
};
use crate::workload::code;
use client::several::{self, TopicPartition};
use client::single::FetchLimits;
use model::{Offset, PartitionIndex, PartitionKey};
use protocol::messages::fetch::{FetchRequest, FetchResponse, ForgottenTopic};
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::fetch_sessions::{SessionFetch, SessionPartition};
use sim_checkers::history::{Call, Reply};

/// Maximum number of fetches on one connection.
const FETCHES_MAX: u64 = 60;
/// Maximum number of partitions in a session.
const PARTITIONS_MAX: usize = 4;

/// A partition of the session.
struct Tracked {
    tp: TopicPartition,
    epoch: i32,
    /// Whether the next request must name the partition.
    changed: bool,
    view: SessionPartition,
}

/// The client's side of a fetch session.
#[derive(Default)]
struct FetchSession {
    /// The session's ID and its next epoch. Both are 0 until the broker has created it.
    id: i32,
    epoch: i32,
    partitions: Vec<Tracked>,
    /// The partitions that the next request removes.
    forgotten: Vec<TopicPartition>,
    /// Whether every response has one batch at most, so that the partitions compete.
    is_slow: bool,
}

pub(super) async fn run(mut client: Client) {
    // The connection of an abandoned session.
    let mut _unused = None;
    while let Some(mut session) = Session::open(&mut client).await {
        let mut fetches = FetchSession { is_slow: client.stream.chance(300_000), ..FetchSession::default() };
        for _ in 0..client.stream.between(1, FETCHES_MAX) {
            client.next_operation().await;
            if client.over() || fetches.step(&mut client, &mut session).await.is_none() {
                break;
            }
        }
        if client.stream.chance(300_000) {
            _unused = Some(session);
        }
    }
}

impl FetchSession {
    /// Changes the session's partitions at random and fetches once. Returns `None` if the session ends.
    async fn step(&mut self, client: &mut Client, session: &mut Session) -> Option<()> {
        if self.partitions.is_empty()
            || self.partitions.len() < PARTITIONS_MAX && client.stream.chance(200_000)
        {
            self.add(client, session).await?;
        } else if self.partitions.len() > 1 && client.stream.chance(100_000) {
            let at = client.stream.index(self.partitions.len());
            self.forgotten.push(self.partitions.remove(at).tp);
        }
        let at = client.stream.index(self.partitions.len());
        let Tracked { tp, epoch, view, .. } = &mut self.partitions[at];
        let led = PartitionInEpoch { topic: &tp.topic, partition: tp.partition.0, epoch: *epoch };
        if client.stream.chance(500_000) {
            let earliest = list_offset(client, session, led, EARLIEST).await;
            let latest = list_offset(client, session, led, LATEST).await;
            view.listed = earliest.zip(latest).map(|(earliest, latest)| (earliest.offset, latest.offset));
            if view.listed.is_none() {
                let current =
                    leader_epoch(&session.refresh(client).await.ok()?, &led.topic.name, led.partition);
                view.stale_epoch = current.is_some_and(|current| current > *epoch);
            }
        }
        self.fetch(client, session).await
    }

    /// Adds a random partition that the broker leads, near its end.
    async fn add(&mut self, client: &mut Client, session: &mut Session) -> Option<()> {
        let metadata = session.refresh(client).await.ok()?;
        let (name, partition) = client.any_partition_led(session)?;
        let tp =
            TopicPartition { topic: session.topic(&name)?.clone(), partition: PartitionIndex(partition) };
        if self.partitions.iter().any(|tracked| tracked.tp == tp) {
            return Some(());
        }
        let epoch = leader_epoch(&metadata, &name, partition)?;
        let led = PartitionInEpoch { topic: &tp.topic, partition, epoch };
        let earliest = list_offset(client, session, led, EARLIEST).await?.offset;
        let latest = list_offset(client, session, led, LATEST).await?.offset;
        let from = earliest.max(latest - client.stream.below(50) as i64);
        let op = client.invoke(Call::Assign { topic: name.clone(), partition, from, in_epochs: false });
        client.ok(op, Reply::Done);
        let view = SessionPartition { tp: (name, partition), from, next: from, ..Default::default() };
        self.partitions.push(Tracked { tp, epoch, changed: true, view });
        Some(())
    }

    fn request(&mut self, limits: FetchLimits) -> FetchRequest {
        let mut request = several::fetch(&[], limits);
        (request.session_id, request.session_epoch) = (self.id, self.epoch);
        for Tracked { tp, epoch, view, .. } in
            self.partitions.iter().filter(|tracked| tracked.changed || self.id == 0)
        {
            let mut topic = several::fetch(&[(tp.clone(), Offset(view.from))], limits).topics.remove(0);
            topic.partitions[0].current_leader_epoch = *epoch;
            request.topics.push(topic);
        }
        let forget = |TopicPartition { topic, partition }| ForgottenTopic {
            topic: topic.name,
            topic_id: topic.id.0,
            partitions: vec![partition.0],
        };
        request.forgotten_topics_data =
            self.forgotten.drain(..).filter(|_| self.id != 0).map(forget).collect();
        request
    }

    async fn fetch(&mut self, client: &mut Client, session: &mut Session) -> Option<()> {
        let limits = FetchLimits {
            max_wait_ms: [0, 20, 200, 200, 1_000, 5_000][client.stream.index(6)],
            min_bytes: [0, 1, 1, 1, 2_000, 100_000][client.stream.index(6)],
            max_bytes: if self.is_slow { 1 } else { [1, 4_000, 1 << 20, 1 << 20][client.stream.index(4)] },
        };
        let (request, began) = (self.request(limits), client.true_now());
        if limits.min_bytes == 1 {
            let awaited = |Tracked { tp, view, .. }: &Tracked| {
                (PartitionKey { topic: tp.topic.id, index: tp.partition }, Offset(view.from))
            };
            client.observed(began, Observation::FetchSent(self.partitions.iter().map(awaited).collect()));
        }
        let invoke = |Tracked { view, .. }: &Tracked| {
            client.invoke(Call::Fetch { topic: view.tp.0.clone(), partition: view.tp.1, from: view.from })
        };
        let ops: Vec<u64> = self.partitions.iter().map(invoke).collect();
        let version = session.version::<FetchRequest>().max(FETCH_EPOCHS_FROM);
        let deadline = client.after_ms(REQUEST_MS + limits.max_wait_ms as u64);
        let response = match session.connection.call(version, &request, deadline).await {
            Ok(response) if response.error_code == 0 => response,
            failed => {
                let why = failed.map_or_else(|error| error.to_string(), |response| code(response.error_code));
                ops.into_iter().for_each(|op| client.info(op, &why));
                // A fetch without a response has waited for too long, unless a fault delayed it.
                if client.runtime().now() >= deadline {
                    let max_wait_ms = limits.max_wait_ms as u64;
                    client.observed(
                        began,
                        Observation::Fetched(SessionFetch { max_wait_ms, ..Default::default() }),
                    );
                }
                return None;
            }
        };
        let mut fetch = SessionFetch {
            max_wait_ms: limits.max_wait_ms as u64,
            min_bytes: limits.min_bytes.min(limits.max_bytes) as usize,
            unrequested: response.responses.iter().map(|topic| topic.partitions.len()).sum(),
            ..SessionFetch::default()
        };
        for (tracked, op) in self.partitions.iter_mut().zip(ops) {
            tracked.apply(client, op, &response, &mut fetch);
        }
        let has_failed = fetch.partitions.iter().any(|view| view.failed);
        client.observed(began, Observation::Fetched(fetch));
        (self.id, self.epoch) =
            (response.session_id, if response.session_id == 0 { 0 } else { self.epoch + 1 });
        (!has_failed).then_some(())
    }
}

impl Tracked {
    /// Records the partition's part of a response, and adds the partition to `fetch`.
    fn apply(&mut self, client: &Client, op: u64, response: &FetchResponse, fetch: &mut SessionFetch) {
        let view = &mut self.view;
        let data = several::fetched(response, &self.tp);
        fetch.unrequested -= usize::from(data.is_some());
        match data {
            None => client.info(op, "unchanged"),
            Some(data) if data.error_code != 0 => {
                view.failed = true;
                client.info(op, code(data.error_code));
            }
            Some(data) => {
                let (log_start, high_watermark) = (data.log_start_offset, data.high_watermark);
                (view.log_start, view.high_watermark) = (log_start, high_watermark);
                fetch.bytes += data.records.len();
                match client.context.batches.read_from(view.from, data) {
                    Ok((records, next)) => {
                        view.next = next;
                        client.ok(op, Reply::Fetched { high_watermark, log_start, records });
                    }
                    Err(why) => {
                        view.failed = true;
                        client.ok(op, Reply::Corrupt { from: view.from, why });
                    }
                }
            }
        }
        let is_passed_over = view.next == view.from && view.from < view.high_watermark;
        view.passed_over = if is_passed_over && response.session_id != 0 { view.passed_over + 1 } else { 0 };
        fetch.partitions.push(view.clone());
        self.changed = view.next != view.from;
        (view.from, view.listed) = (view.next, None);
    }
}
