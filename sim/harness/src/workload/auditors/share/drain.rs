//! Members that the harness runs in a healthy cluster, until the share group has consumed all records.

use super::super::Client;
use super::super::membership::{Member, Subscription, partitions};
use super::consumer::Consumer;
use super::topics::{self, Log};
use super::{GROUP, admin, dead_letters, report};
use crate::workload::topic_admin;
use sim_checkers::checkers::membership::Partition;
use sim_checkers::checkers::share::Observed;
use sim_scenario::scenario::TopicSpec;
use sim_scenario::scenario::settings::DeadLetters;
use std::collections::BTreeMap;

const BACKOFF_MS: u64 = 200;
/// The number of requests of [`leave_in_flight`].
const STEPS: u32 = 40;
/// The maximum distance of a reset from the end of the log.
const RESET_OFFSETS_MAX: u64 = 20;

type Logs = BTreeMap<Partition, Log>;

/// Creates the group's last topic, and gives each partition a start offset before it has records.
pub(crate) async fn start(client: &mut Client) -> Result<(), String> {
    let mut topics = GROUP.topic_specs(client.brokers());
    let [.., name] = GROUP.topics();
    let late = TopicSpec { name, ..topics[0].clone() };
    topic_admin::ensure_created(client, &late).await.ok_or("its last topic cannot be created")?;
    topics.push(late);
    let all = topics.iter().flat_map(|topic| (0..topic.partitions).map(|index| (topic.name.clone(), index)));
    let logs = all.map(|partition| (partition, Log { values: BTreeMap::new(), end: 0 })).collect();
    accept_all(client, "first", &logs).await
}

/// Produces and consumes at random, so that the stored state has accepted and released records.
pub(crate) async fn leave_in_flight(client: &mut Client) {
    let all = partitions(client, GROUP).await.unwrap_or_default();
    let mut consumer = Consumer::new(client.name.clone());
    for _ in 0..STEPS {
        consumer.step(client, &all).await;
    }
    consumer.disconnect(client);
}

/// Accepts all records, while an idle member keeps its sessions and lets its locks expire. With `resets`, it
/// then resets start offsets and accepts those records again. Each of the two passes has the client's whole
/// time limit. The error says what is missing.
pub(crate) async fn drain(client: &mut Client, resets: bool) -> Result<(), String> {
    let time_limit = client.context.until - client.true_now();
    let logs = loop {
        match read_logs(client).await {
            Some(logs) => break logs,
            None => back_off(client, "its topics cannot be read, or have an open transaction").await?,
        }
    };
    let mut idle = Consumer::new(format!("{}-idle", client.name));
    idle.accept_and_fetch(client, &logs.keys().cloned().collect()).await;
    accept_all(client, "first", &logs).await?;
    if resets {
        client.context.until = client.true_now() + time_limit;
        reset(client, &logs).await?;
        accept_all(client, "second", &logs).await?;
    }
    idle.disconnect(client);
    Ok(())
}

async fn read_logs(client: &mut Client) -> Option<Logs> {
    let mut logs = Logs::new();
    for partition in partitions(client, GROUP).await? {
        logs.insert(partition.clone(), topics::read(client, &partition).await?);
    }
    Some(logs)
}

async fn accept_all(client: &mut Client, name: &str, logs: &Logs) -> Result<(), String> {
    let id = format!("{}-{name}", client.name);
    let mut consumer = Consumer::new(id.clone());
    let mut member = Member::new(GROUP, id, None, Subscription::all(GROUP));
    let (mut offsets, mut coordinator) = (BTreeMap::new(), None);
    loop {
        member.heartbeat(client).await;
        if consumer.accept_and_fetch(client, member.assignment()).await {
            if client.over() {
                return Err("its member still receives records at the deadline".into());
            }
            continue;
        }
        offsets = admin::describe(client, &mut coordinator).await.unwrap_or(offsets);
        let is_behind = |(it, log): &(&Partition, &Log)| {
            offsets.get(*it).is_none_or(|(start, lag)| *start < log.end || *lag != 0)
        };
        let Some((partition, Log { end, .. })) = logs.iter().find(is_behind) else { break };
        let found = offsets.get(partition);
        back_off(client, &format!("{partition:?} ends at {end}, but has the start offset and lag {found:?}"))
            .await?;
    }
    for (partition, Log { values, end }) in logs {
        let drained = Observed::Drained { partition: partition.clone(), log: values.clone(), end: *end };
        report(client, client.true_now(), drained);
    }
    consumer.close(client).await;
    member.leave(client, false).await;
    report_dead_letters(client).await
}

async fn report_dead_letters(client: &mut Client) -> Result<(), String> {
    let mode = client.settings().share_dead_letters;
    if mode == DeadLetters::None {
        return Ok(());
    }
    let letters = loop {
        match dead_letters::read(client, mode).await {
            Some(letters) => break letters,
            None => back_off(client, "its dead-letter topic cannot be read").await?,
        }
    };
    report(client, client.true_now(), letters);
    Ok(())
}

/// Moves the start offset of one partition back, and deletes the state of another topic.
async fn reset(client: &mut Client, logs: &Logs) -> Result<(), String> {
    let [deleted, altered, _] = GROUP.topics();
    let altered = (altered, 0);
    let end = logs.get(&altered).map_or(0, |log| log.end);
    let offset = (end - client.stream.between(1, RESET_OFFSETS_MAX) as i64).max(0);
    while admin::reset(client, GROUP.id(), &altered, offset).await.is_none() {
        back_off(client, "its start offsets cannot be reset").await?;
    }
    report(client, client.true_now(), Observed::Reset(altered, offset));
    while admin::delete(client, &deleted).await.is_none() {
        back_off(client, "its start offsets cannot be deleted").await?;
    }
    for (partition, log) in logs.iter().filter(|((topic, _), _)| *topic == deleted) {
        let start = if client.settings().share_starts_at_latest() { log.end } else { 0 };
        report(client, client.true_now(), Observed::Reset(partition.clone(), start));
    }
    Ok(())
}

/// Waits before the next attempt, or fails with `why` at the client's deadline.
async fn back_off(client: &mut Client, why: &str) -> Result<(), String> {
    client.rest_ms(BACKOFF_MS).await;
    if client.over() { Err(why.into()) } else { Ok(()) }
}
