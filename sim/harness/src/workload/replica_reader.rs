//! Reads every replica after the faults have healed. The model of the records checks the responses.

use super::transactions::consumer::{fetch, list_offset};
use super::unclean_elector::UNCLEAN;
use super::{Client, LATEST, Session, code};
use client::single::{FetchLimits, Topic};
use model::TopicId;
use protocol::messages::describe_corrupt_logs::{DescribeCorruptLogsRequest, obstacle};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::metadata::MetadataResponsePartition;
use sim_scenario::scenario::transactions::KEPT;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

const REQUEST_MS: u64 = 5_000;
/// The first Fetch version that followers serve.
const FOLLOWERS_FROM: i16 = 11;
/// The first DescribeLogDirs version that can list corrupt logs.
const TAGGED_FIELDS_FROM: i16 = 2;
/// The most replicas that one round reads.
const REPLICAS_MAX: usize = 600;

/// The replicas that have served their logs, by topic, partition and broker.
pub(crate) type Served = BTreeSet<(TopicId, i32, i32)>;

/// Why the replicas do not serve their logs yet.
pub(crate) struct Unserved {
    pub(crate) why: String,
    /// The partitions that have no leader, although all brokers are available.
    pub(crate) leaderless: Vec<(String, i32)>,
}

impl From<String> for Unserved {
    fn from(why: String) -> Unserved {
        Unserved { why, leaderless: Vec::new() }
    }
}

/// Returns all partitions once every broker is available, and each has a leader unless its replicas are lost.
pub(crate) async fn partitions(
    client: &mut Client,
) -> Result<Vec<(Topic, MetadataResponsePartition)>, Unserved> {
    let addr = *client.stream.pick(&client.context.brokers).expect("a cluster has a broker");
    let unavailable = || "a broker is not available".to_owned();
    let mut session = Session::open_at(client, addr).await.ok_or_else(unavailable)?;
    let metadata = session.refresh(client).await.ok().filter(|it| it.brokers.len() >= client.brokers());
    let mut all = Vec::new();
    for listed in metadata.ok_or_else(unavailable)?.topics {
        let topic = Topic { name: listed.name.unwrap_or_default(), id: TopicId(listed.topic_id) };
        let found =
            listed.partitions.into_iter().filter(|it| !session.is_lost(&topic.name, it.partition_index));
        all.extend(found.map(|partition| (topic.clone(), partition)));
    }
    let leaderless = all.iter().filter(|(_, it)| it.leader_id < 0);
    let leaderless = Vec::from_iter(leaderless.map(|(topic, it)| (topic.name.clone(), it.partition_index)));
    match leaderless.first() {
        Some((topic, index)) => Err(Unserved { why: format!("{topic}-{index} has no leader"), leaderless }),
        None => Ok(all),
    }
}

/// Reads the replicas that have not served their logs yet. A read may start a repair, so it tries them all.
pub(crate) async fn read_all(client: &mut Client, served: &mut Served) -> Result<(), Unserved> {
    let (mut all, mut sessions, mut result) = (partitions(client).await?, BTreeMap::new(), Ok(()));
    client.stream.shuffle(&mut all);
    for (topic, partition) in &all {
        let (index, mut end) = (partition.partition_index, None);
        for &broker in &partition.replica_nodes {
            if served.contains(&(topic.id, index, broker)) || served.len() >= REPLICAS_MAX {
                continue;
            }
            match read(client, &mut sessions, (topic, partition), broker, &mut end).await {
                Ok(()) => _ = served.insert((topic.id, index, broker)),
                Err(why) => {
                    sessions.clear();
                    result =
                        Err(format!("the replica of {}-{index} on broker {broker} {why}", topic.name).into());
                }
            }
        }
    }
    result
}

async fn session<'a>(
    client: &mut Client,
    open: &'a mut BTreeMap<i32, Session>,
    broker: i32,
) -> Result<&'a mut Session, String> {
    let vacant = match open.entry(broker) {
        Entry::Occupied(open) => return Ok(open.into_mut()),
        Entry::Vacant(vacant) => vacant,
    };
    let at = client.context.ids.iter().position(|id| *id == broker).ok_or("is on no broker")?;
    let mut session = Session::open_at(client, client.context.brokers[at]).await.ok_or("is unreachable")?;
    session.raise_version::<FetchRequest>(FOLLOWERS_FROM);
    Ok(vacant.insert(session))
}

/// `end` keeps the leader's end offset for the other replicas.
async fn read(
    client: &mut Client,
    sessions: &mut BTreeMap<i32, Session>,
    (topic, partition): (&Topic, &MetadataResponsePartition),
    broker: i32,
    end: &mut Option<i64>,
) -> Result<(), String> {
    let tp = (topic, partition.partition_index);
    if !partition.isr_nodes.contains(&broker) {
        return Err("is not in sync".into());
    }
    if end.is_none() {
        // In the topics of the transactional clients, every transaction must end.
        let leader = session(client, sessions, partition.leader_id).await?;
        *end = list_offset(client, leader, tp, LATEST, !topic.name.contains(KEPT)).await;
    }
    let (end, session) =
        (end.ok_or("has a leader that lists no offset")?, session(client, sessions, broker).await?);
    let max_bytes = 1 << client.stream.between(13, 20);
    // The first fetch returns the replica's own log start offset.
    let (mut next, mut limits) = (None, FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes });
    while next.is_none_or(|next| next < end) {
        let from = next.unwrap_or(end);
        let fetched = fetch(client, session, tp, from, true, limits).await;
        let fetched = fetched.map_err(|error| format!("returns {} at offset {from}", code(error as i16)))?;
        if next == Some(fetched.next) {
            return Err(format!(
                "returns nothing at offset {from}, with last stable offset {}",
                fetched.stable
            ));
        }
        next = Some(next.map_or(fetched.log_start, |_| fetched.next));
        // A follower learns the high watermark later than its leader.
        (limits.max_wait_ms, limits.min_bytes) = (2_000, 1);
    }
    Ok(())
}

/// Requests unclean elections. The next read shows the result.
pub(crate) async fn elect_uncleanly(mut client: Client, partitions: Vec<(String, i32)>) {
    let Some(mut session) = Session::open(&mut client).await else { return };
    session.raise_version::<ElectLeadersRequest>(1);
    for (topic, index) in partitions {
        let topic_partitions = Some(vec![TopicPartitions { topic, partitions: vec![index] }]);
        let request =
            ElectLeadersRequest { election_type: UNCLEAN, topic_partitions, timeout_ms: REQUEST_MS as i32 };
        let _ = session.call(&client, &request, REQUEST_MS).await;
    }
}

/// Whether `tidemark status` would advise to salvage the log with this directory.
pub(crate) async fn needs_salvage(mut client: Client, dir: String) -> bool {
    for addr in client.context.brokers.clone().iter() {
        let Some(mut session) = Session::open_at(&mut client, *addr).await else { continue };
        session.raise_version::<DescribeCorruptLogsRequest>(TAGGED_FIELDS_FROM);
        let response = session.call(&client, &DescribeCorruptLogsRequest::default(), REQUEST_MS).await;
        let mut logs = response.into_iter().flat_map(|it| it.corrupt_logs);
        if logs.any(|it| {
            it.obstacle == obstacle::NO_COPY && format!("{}-{}", it.topic, it.partition_index) == dir
        }) {
            return true;
        }
    }
    false
}
