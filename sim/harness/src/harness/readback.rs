//! The read-back: reads every partition from its log start offset to its high watermark, once all brokers are
//! available.
//!
//! The main reader (`reader-1` in the first round) waits for the brokers. With many partitions, one reader
//! would exceed the time limit, so parallel readers (`reader-1.1` and so on) share the work, each using as
//! few leaders as possible.

use super::{Phase, PhaseFailed, PhaseResult, Round, Run};
use crate::workload::share::DEAD_LETTER_TOPIC;
use crate::workload::{
    Client, ClientContext, Created, EARLIEST, LATEST, Poll, Session, create, describe_configs, topics,
};
use client::single::FetchLimits;
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition, MetadataResponseTopic};
use runtime::Runtime;
use sim_checkers::history::{Call, Note, Reply};
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::transactions::KEPT;
use sim_scenario::scenario::{Group, RECREATED, TopicSpec};

const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };

/// Partitions per reader. With more than this, the read-back uses parallel readers.
const PARTITIONS_PER_READER: usize = 200;
/// Maximum number of parallel readers.
const READERS_MAX: usize = 50;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if let Phase::ReadBack(round) = phase { run.read_records(round).await } else { Ok(()) }
}

impl Run {
    pub(super) async fn read_records(&self, round: Round) -> PhaseResult {
        self.world.note(format!("starting read-back {round}"));
        self.recorder.note(Note::ReadAll { round: round as u32 });
        let read = self.as_process(move |context, runtime| read_topics(context, runtime, round));
        read.await.map_err(|why| self.read_back_failed(round, &why))?;
        self.recorder.note(Note::ReadDone { round: round as u32 });
        Ok(())
    }

    pub(super) fn read_back_failed(&self, round: Round, why: &str) -> PhaseFailed {
        self.stuck(format!("read-back {round} did not finish within {} s: {why}", self.limit().as_secs()))
    }
}

async fn read_topics(context: ClientContext, runtime: SimRuntime, round: Round) -> Result<(), String> {
    let reader = format!("reader-{round}");
    let mut client = Client::of_harness(&reader, context.clone(), runtime.clone());
    let (session, tps) = once_available(&mut client, round).await?;
    let session = read_configs(&mut client, session, round).await?;
    if tps.len() <= PARTITIONS_PER_READER {
        return read_partitions(&mut client, session, tps).await;
    }
    let mut readers = Vec::new();
    for (n, tps) in assign_to_readers(&session, tps).into_iter().enumerate() {
        let (name, context, reader_runtime) =
            (format!("{reader}.{}", n + 1), context.clone(), runtime.clone());
        readers.push(runtime.spawn("reader", async move {
            let mut client = Client::of_harness(&name, context, reader_runtime);
            let session = Session::open(&mut client).await.ok_or("cannot connect to any broker")?;
            read_partitions(&mut client, session, tps).await
        }));
    }
    for reader in readers {
        reader.await.map_err(|_| "a reader was stopped")??;
    }
    Ok(())
}

/// Divides the partitions among readers, keeping those with the same leader together.
fn assign_to_readers(session: &Session, tps: Vec<(String, i32)>) -> Vec<Vec<(String, i32)>> {
    let each = PARTITIONS_PER_READER.max(tps.len().div_ceil(READERS_MAX));
    let mut led: Vec<_> = tps
        .into_iter()
        .map(|(name, partition)| (session.leader(&name, partition), (name, partition)))
        .collect();
    led.sort();
    led.chunks(each).map(|led| led.iter().map(|(_, tp)| tp.clone()).collect()).collect()
}

/// Waits until all brokers are available and every replica is in sync, then returns the partitions to read.
async fn once_available(client: &mut Client, round: Round) -> Result<(Session, Vec<(String, i32)>), String> {
    let marker = marker(client, round).await?;
    let mut session = Session::open(client).await.ok_or("cannot connect to any broker")?;
    loop {
        let mut why = "cannot list the topics";
        let op = client.invoke(Call::Metadata);
        let listed = session.refresh(client).await;
        let partitions =
            |response: &MetadataResponse| response.topics.iter().map(|t| t.partitions.len()).sum();
        let many = listed.as_ref().map_or(0, partitions) > PARTITIONS_PER_READER;
        match listed {
            Ok(response) if response.brokers.len() < client.brokers() => {
                why = "a broker is not available";
                client.info(op, why);
            }
            Ok(response) if response.topics.iter().any(is_under_replicated) => {
                why = "a replica is not in sync";
                client.info(op, why);
            }
            Ok(response) if response.topics.iter().all(|t| t.error_code == 0) => {
                let mut topics = topics(&response);
                if marker.as_ref().is_none_or(|marker| topics.iter().any(|(name, _)| name == marker)) {
                    client.ok(op, Reply::Topics { topics: topics.clone() });
                    client.recorder().conditions(|run| topics.retain(|it| !run.user_topics.contains(&it.0)));
                    return Ok((session, tps(topics)));
                }
                client.info(op, "the broker does not know yet what was committed");
            }
            Ok(_) => client.info(op, "a topic has an error"),
            Err(e) => client.info(op, e.to_string()),
        }
        if many {
            // With many partitions, both the request and the catch-up are slow, so poll less often.
            client.rest_ms(1000).await;
        }
        session = reconnect(client, why).await?;
    }
}

/// Describes the configs of every reconfigured topic, on a broker with up-to-date metadata.
async fn read_configs(client: &mut Client, mut session: Session, round: Round) -> Result<Session, String> {
    let topics =
        client.recorder().reconfigured_topics().into_iter().filter(|topic| !client.may_vanish(topic));
    for topic in topics.collect::<Vec<_>>() {
        while !describe_configs(client, &mut session, &topic).await {
            client.rest_ms(100).await;
            (session, _) = once_available(client, round).await?;
        }
    }
    Ok(session)
}

/// Reads the partitions sequentially.
async fn read_partitions(
    client: &mut Client,
    mut session: Session,
    mut tps: Vec<(String, i32)>,
) -> Result<(), String> {
    while !tps.is_empty() {
        // Prefer partitions that the connected broker leads, to avoid reconnecting.
        let at = tps.iter().position(|(topic, partition)| session.is_with_leader(topic, *partition));
        let (topic, partition) = tps.remove(at.unwrap_or(0));
        session = read_partition(client, session, &topic, partition).await?;
    }
    Ok(())
}

pub(super) fn marker_name(round: Round) -> String {
    format!("read-{round}")
}

/// Creates a marker topic. A broker that lists it has applied all earlier acknowledged metadata. Returns
/// `None` with a single broker.
async fn marker(client: &mut Client, round: Round) -> Result<Option<String>, String> {
    if client.brokers() == 1 {
        return Ok(None);
    }
    let name = marker_name(round);
    loop {
        let why = "cannot create the marker topic";
        let mut session = Session::open(client).await.ok_or(why)?;
        match create(client, &mut session, &TopicSpec::plain(&name, 1, true)).await {
            Created::Yes | Created::Exists => return Ok(Some(name)),
            Created::No | Created::Broken => client.rest_ms(100).await,
        }
    }
}

/// Whether the topic has an under-replicated partition that has a leader.
fn is_under_replicated(topic: &MetadataResponseTopic) -> bool {
    let short = |partition: &MetadataResponsePartition| {
        partition.leader_id >= 0 && partition.isr_nodes.len() < partition.replica_nodes.len()
    };
    topic.partitions.iter().any(short)
}

fn tps(topics: Vec<(String, i32)>) -> Vec<(String, i32)> {
    let of =
        |(name, partitions): (String, i32)| (0..partitions).map(move |partition| (name.clone(), partition));
    // The topics with transactions and those of the share group have their own read-back.
    topics
        .into_iter()
        .filter(|(name, _)| !name.starts_with(RECREATED) && !name.contains(KEPT))
        .filter(|(name, _)| !Group::Share.owns(name) && name != DEAD_LETTER_TOPIC)
        .flat_map(of)
        .collect()
}

async fn read_partition(
    client: &mut Client,
    mut session: Session,
    name: &str,
    partition: i32,
) -> Result<Session, String> {
    let (mut next, mut end, mut moved) = (None, None, false);
    loop {
        let at = next.map_or("at all".to_string(), |n| format!("beyond offset {n}"));
        let why = format!("cannot read {name}-{partition} {at}");
        if session.is_lost(name, partition) {
            return Ok(session);
        }
        session = session.with_leader(client, name, partition).await.ok_or(why.clone())?;
        let Some(topic) = session.topic(name).cloned() else {
            if client.may_vanish(name) {
                return Ok(session);
            }
            session = reconnect(client, &why).await?;
            continue;
        };
        // A new leader's high watermark may lag, so get the end offset from ListOffsets, which fails until
        // the leader has caught up (KIP-207).
        if end.is_none() {
            end = session.offset(client, &topic, partition, LATEST).await;
        }
        if end.is_some() && next.is_none() {
            next = session.offset(client, &topic, partition, EARLIEST).await;
            if let Some(from) = next.filter(|_| moved) {
                let (topic, in_epochs) = (name.to_string(), false);
                let op = client.invoke(Call::Assign { topic, partition, from, in_epochs });
                client.ok(op, Reply::Done);
            }
        }
        let (Some(end), Some(from)) = (end, next) else {
            session = reconnect(client, &why).await?;
            continue;
        };
        match session.poll(client, &topic, partition, from, LIMITS).await {
            Poll::Read { next: after, high_watermark } => {
                if after >= end {
                    return Ok(session);
                }
                if after == from {
                    // No records below the high watermark: retry until the deadline.
                    session =
                        reconnect(client, &format!("{why}, its high watermark is {high_watermark}")).await?;
                }
                next = Some(after);
            }
            // The log start offset may have advanced, so look it up again.
            Poll::OutOfRange => {
                (next, moved) = (None, true);
                session = reconnect(client, &why).await?;
            }
            Poll::Refused | Poll::Broken => {
                next = Some(from);
                session = reconnect(client, &why).await?;
            }
        }
    }
}

/// Backs off briefly and opens a new session.
async fn reconnect(client: &mut Client, why: &str) -> Result<Session, String> {
    client.rest_ms(100).await;
    Session::open(client).await.ok_or_else(|| why.to_string())
}
