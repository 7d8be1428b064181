//! Fetches from several tiered partitions at once, at any offsets.

use crate::workload::auditors::{Client, EARLIEST, LATEST, Session, call};
use client::several::{self, TopicPartition};
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex, PartitionKey};
use protocol::messages::fetch::FetchResponse;
use sim_checkers::checkers::tiers::Observed;
use sim_checkers::checkers::tiers::remote_objects::{ALL_PARTITIONS, FETCHES};
use sim_checkers::oracle::bucket;

/// The timestamp with which ListOffsets asks for the last tiered offset, and the first version that has it.
const LATEST_TIERED: i64 = -5;
const LATEST_TIERED_FROM: i16 = 9;
/// The first Fetch version that followers serve.
const FOLLOWERS_FROM: i16 = 11;
/// The most partitions in one fetch.
const PARTITIONS_MAX: usize = 8;
/// The fetches within which a broker must have loaded the first segment of each partition.
const ATTEMPTS: u32 = 20;

type Wanted = Vec<(TopicPartition, Offset)>;

/// Some of the tiered partitions that the session's broker leads.
fn led(client: &mut Client, session: &Session) -> Vec<TopicPartition> {
    let names = client.recorder().conditions(|run| run.tiered_topics.clone());
    let topics = names.iter().filter_map(|name| session.topic(name));
    let mut all = Vec::from_iter(topics.flat_map(|topic| {
        let partition = |index| TopicPartition { topic: topic.clone(), partition: PartitionIndex(index) };
        session.led_here(&topic.name).into_iter().map(partition)
    }));
    client.stream.shuffle(&mut all);
    all.truncate(PARTITIONS_MAX);
    all
}

fn key(tp: &TopicPartition) -> PartitionKey {
    PartitionKey { topic: tp.topic.id, index: tp.partition }
}

async fn list(client: &Client, session: &mut Session, tp: &TopicPartition, target: i64) -> Option<i64> {
    let version_min = if target == LATEST_TIERED { LATEST_TIERED_FROM } else { 0 };
    let response =
        call(client, session, version_min, &single::list_offsets(&tp.topic, tp.partition, target)).await?;
    single::listed(&response).filter(|it| it.error_code == 0).map(|it| it.offset)
}

pub(super) async fn list_last_tiered(client: &mut Client, session: &mut Session) -> Option<()> {
    // A request names its topic, and the name of a recreated one may mean another topic by now.
    let tp = led(client, session)
        .pop()
        .filter(|tp| client.context.topics.iter().any(|it| it.name == tp.topic.name))?;
    let last = list(client, session, &tp, LATEST_TIERED).await.filter(|last| *last >= 0)?;
    client.recorder().tiers(Observed::LastTiered(key(&tp), Offset(last)));
    Some(())
}

/// Fetches from the leader or from another broker, which has other records on its disk.
pub(super) async fn fetch_anywhere(client: &mut Client, session: &mut Session) -> Option<()> {
    let mut wanted = Wanted::new();
    for tp in led(client, session) {
        let (start, end) =
            (list(client, session, &tp, EARLIEST).await?, list(client, session, &tp, LATEST).await?);
        if client.context.topics.iter().any(|topic| topic.name == tp.topic.name) {
            wanted.push((tp, Offset(start + client.stream.below(start.abs_diff(end) + 1) as i64)));
        }
    }
    let addr = *client
        .stream
        .pick(&client.context.brokers)
        .filter(|_| client.stream.below(2) == 0)
        .unwrap_or(&session.addr());
    let session = &mut Session::open_at(client, addr).await?;
    let limits = FetchLimits { max_wait_ms: 100, min_bytes: 1, max_bytes: 1 << client.stream.between(6, 16) };
    for _ in 0..client.stream.between(1, 4) {
        let mut request = several::fetch(&wanted, limits);
        request.isolation_level = client.random_flag().into();
        let response = call(client, session, FOLLOWERS_FROM, &request).await?;
        let violation = check(&mut wanted, &response, limits.max_bytes as u64).err();
        client.recorder().tiers(Observed::Compared(FETCHES, violation));
    }
    Some(())
}

/// Checks a response, and advances the offsets past its batches.
fn check(wanted: &mut Wanted, response: &FetchResponse, limit: u64) -> Result<(), String> {
    let mut sizes = Vec::new();
    for (tp, from) in wanted {
        let Some(data) = several::fetched(response, tp) else { continue };
        let name = format!("{}-{}: the fetch from offset {from}", tp.topic.name, tp.partition);
        let batches =
            bucket::batches(data.records.clone().into_bytes()).map_err(|why| format!("{name}: {why}"))?;
        *from = batches.last().map_or(*from, |(last, _)| last.end);
        sizes.extend(batches.iter().map(|(_, stored)| stored.len));
    }
    match sizes.iter().sum::<u64>() {
        bytes if bytes > limit && sizes.len() > 1 => {
            Err(format!("a fetch with the limit {limit} returned {bytes} bytes in {} batches", sizes.len()))
        }
        _ => Ok(()),
    }
}

/// Fetches the first records of a broker's tiered partitions, until one response has all of them.
pub(crate) async fn read_all_starts(mut client: Client) -> Option<()> {
    let (client, mut lacking) = (&mut client, None);
    let session = &mut Session::open(client).await?;
    let partitions = led(client, session);
    for _ in 0..ATTEMPTS {
        let mut wanted = Wanted::new();
        for tp in &partitions {
            let (start, end) =
                (list(client, session, tp, EARLIEST).await?, list(client, session, tp, LATEST).await?);
            wanted.extend((start < end).then(|| (tp.clone(), Offset(start))));
        }
        wanted.truncate(model::limits::limits().fetch_disk_reads);
        let mut request = several::fetch(&wanted, FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 });
        request.max_bytes = i32::MAX;
        request
            .topics
            .iter_mut()
            .flat_map(|it| &mut it.partitions)
            .for_each(|it| it.partition_max_bytes = 1 << 20);
        let response = call(client, session, 0, &request).await.filter(|_| wanted.len() > 1)?;
        lacking = None;
        for (tp, _) in &wanted {
            let data = several::fetched(&response, tp).filter(|data| data.error_code == 0)?;
            if data.records.clone().into_bytes().is_empty() {
                lacking = Some(format!(
                    "{ATTEMPTS} fetches have each left out a partition, the last one {}-{}",
                    tp.topic.name, tp.partition
                ));
            }
        }
        if lacking.is_none() {
            break;
        }
        client.rest_ms(500).await;
    }
    client.recorder().tiers(Observed::Compared(ALL_PARTITIONS, lacking));
    Some(())
}
