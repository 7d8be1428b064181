//! Manually assigned consumers on raw Fetch requests. Each polls a few partitions from some starting offset,
//! then switches to others.

use super::session::Poll;
use super::{Client, EARLIEST, LATEST, Session};
use client::several::TopicPartition;
use client::single::{FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use protocol::messages::fetch::FetchRequest;
use sim_checkers::history::{Call, Reply};
use sim_scenario::scenario::StartAt;

/// The first Fetch version that lets consumers fetch from followers (KIP-392).
const ANY_REPLICA_FROM: i16 = 11;

pub(super) async fn run(mut client: Client, settings: ConsumerSettings) {
    while let Some(mut session) = Session::open(&mut client).await {
        while !client.over() {
            let limits = FetchLimits {
                max_wait_ms: settings.max_wait_ms as i32,
                min_bytes: client.stream.between(0, 1) as i32,
                max_bytes: client.stream.between(1, u64::from(settings.max_bytes.max(1))) as i32,
            };
            let Some(tps) = tps(&mut client, &session, settings.partitions) else {
                client.rest_ms(20).await;
                break;
            };
            if !assignment(&mut client, &mut session, tps, &settings, limits).await {
                break;
            }
        }
    }
}

/// A consumer's settings.
#[derive(Clone, Copy)]
pub(super) struct ConsumerSettings {
    pub(super) start: StartAt,
    pub(super) max_bytes: u32,
    pub(super) max_wait_ms: u32,
    pub(super) polls: u32,
    pub(super) partitions: u32,
    pub(super) any_replica: bool,
}

/// Picks up to `max_count` distinct partitions. Returns `None` if there are none or the session does not know
/// a topic.
fn tps(client: &mut Client, session: &Session, max_count: u32) -> Option<Vec<TopicPartition>> {
    let mut tps: Vec<TopicPartition> = Vec::new();
    for _ in 0..client.stream.between(1, u64::from(max_count.max(1))) {
        let (name, partition) = client.any_partition_led(session)?;
        let topic = session.topic(&name)?.clone();
        let tp = TopicPartition { topic, partition: PartitionIndex(partition) };
        if !tps.contains(&tp) {
            tps.push(tp);
        }
    }
    Some(tps)
}

/// Assigns partitions and polls them for a while. Returns false if the session must be reopened.
async fn assignment(
    client: &mut Client,
    session: &mut Session,
    tps: Vec<TopicPartition>,
    settings: &ConsumerSettings,
    limits: FetchLimits,
) -> bool {
    client.next_operation().await;
    let mut wanted = Vec::new();
    for tp in tps {
        let TopicPartition { topic, partition } = &tp;
        let Some(from) = position(client, session, topic, partition.0, settings.start).await else {
            // The request was rejected or the connection failed, so open a new session.
            client.rest_ms(50).await;
            return false;
        };
        let (topic, partition, in_epochs) = (topic.name.clone(), partition.0, false);
        let op = client.invoke(Call::Assign { topic, partition, from, in_epochs });
        client.ok(op, Reply::Done);
        wanted.push((tp, Offset(from)));
    }
    let mut elsewhere = if settings.any_replica { any_replica(client).await } else { None };
    let session = elsewhere.as_mut().unwrap_or(session);
    for _ in 0..client.stream.between(1, u64::from(settings.polls.max(1))) {
        client.next_operation().await;
        if client.over() {
            return true;
        }
        let polls = session.poll_many(client, &wanted, limits).await;
        let mut rejected = false;
        for ((_, from), poll) in wanted.iter_mut().zip(polls) {
            match poll {
                Poll::Read { next, .. } => *from = Offset(next),
                // A page-cache topic may have lost its tail. A new assignment picks a valid offset.
                Poll::OutOfRange | Poll::Refused => rejected = true,
                Poll::Broken => return false,
            }
        }
        if rejected {
            client.rest_ms(50).await;
            return client.brokers() == 1;
        }
        // Rotate the order, because the first partition in a request gets the byte budget.
        wanted.rotate_left(1);
    }
    true
}

/// A session with a random broker, which may not have a replica. Returns `None` if it cannot be opened or its
/// Fetch version predates KIP-392.
async fn any_replica(client: &mut Client) -> Option<Session> {
    let addr = *client.stream.pick(&client.context.brokers)?;
    let session = Session::open_at(client, addr).await?;
    (session.version::<FetchRequest>() >= ANY_REPLICA_FROM).then_some(session)
}

async fn position(
    client: &mut Client,
    session: &mut Session,
    topic: &Topic,
    partition: i32,
    start: StartAt,
) -> Option<i64> {
    let start = match start {
        StartAt::Any => [StartAt::Earliest, StartAt::Latest, StartAt::Random][client.stream.index(3)],
        start => start,
    };
    match start {
        StartAt::Earliest => session.offset(client, topic, partition, EARLIEST).await,
        StartAt::Latest => session.offset(client, topic, partition, LATEST).await,
        StartAt::Random | StartAt::Any => {
            let first = session.offset(client, topic, partition, EARLIEST).await?;
            let last = session.offset(client, topic, partition, LATEST).await?;
            let width = u64::try_from(last - first).unwrap_or(0);
            Some(first + client.stream.between(0, width) as i64)
        }
    }
}
