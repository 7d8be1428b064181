//! The final check of consumer groups. Two new members must be able to join each group, share its partitions,
//! read them from the committed offsets to the end, and leave. All earlier members have stopped, some without
//! leaving the group. Then all of the group's offsets are fetched; those of deleted topics must have been
//! removed.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload::{
    Client, ClientContext, EARLIEST, LATEST, MemberProgress, Session, cluster, config, consumer_config,
    durable, fetch_all_committed, group_name,
};
use client::group::{Assignor, Change, GroupConfig, Member, Polled, TopicPartition};
use model::time::Duration;
use runtime::Runtime;
use sim_runtime::runtime::SimRuntime;
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec, Scenario};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Number of members that join each group.
const MEMBERS: usize = 2;
/// Interval between lookups of the log start offsets.
const STARTS_EVERY_MS: u64 = 2_000;
/// Timeout of one poll.
const POLL_MS: u64 = 200;
const LEAVE_MS: u64 = 2_000;

/// The groups that a scenario's clients are members of, or commit for.
///
/// Members read only durable topics. If the seed has drawn none, no member can subscribe and no group exists.
fn of(scenario: &Scenario) -> Vec<String> {
    if !scenario.topology.topics.iter().any(|topic| topic.durable) {
        return Vec::new();
    }
    let group = |client: &ClientSpec| match &client.kind {
        ClientKind::Member { group, .. } => Some(group_name(*group)),
        ClientKind::TopicRecreator => Some(client.name.clone()),
        _ => None,
    };
    let mut groups: Vec<String> = scenario.clients.iter().filter_map(group).collect();
    groups.sort();
    groups.dedup();
    groups
}

/// Whether the logs that groups read may start above offset 0.
fn deletes_records(scenario: &Scenario) -> bool {
    let mut configs = scenario.topology.topics.iter().flat_map(|topic| topic.configs.keys());
    configs.any(|key| key.starts_with("retention."))
        || scenario.extremes.first_offset > 0
        || scenario.clients.iter().any(|client| client.kind == ClientKind::Deleter)
        || scenario.has_administrator(AdminTask::DeleteRecords)
}

/// Progress shared between the members of one group.
#[derive(Default)]
struct GroupProgress {
    /// Each member's position in each of its partitions.
    next: [BTreeMap<TopicPartition, i64>; MEMBERS],
    /// The log start offsets. A member gets no record from a log that starts at its end.
    starts: BTreeMap<TopicPartition, i64>,
    /// Whether the members have read everything. It stays set when the first member leaves and its partitions
    /// move.
    done: bool,
}

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let Phase::ReadBack(round) = phase else { return Ok(()) };
    let (groups, deletes_records) = (of(&run.scenario), deletes_records(&run.scenario));
    let settled = run.as_process(move |context, runtime| async move {
        let settle = |group: String| {
            let (context, own) = (context.clone(), runtime.clone());
            runtime.spawn("settling", async move {
                let settled = settle_one(&context, &own, &group, round, deletes_records).await;
                settled.map_err(|why| format!("{group}: {why}"))
            })
        };
        for group in groups.into_iter().map(settle).collect::<Vec<_>>() {
            group.await.expect("the task is never aborted")?;
        }
        Ok(())
    });
    settled.await.map_err(|why: String| run.read_back_failed(round, &why))
}

async fn settle_one(
    context: &ClientContext,
    runtime: &SimRuntime,
    group: &str,
    round: Round,
    deletes_records: bool,
) -> Result<(), String> {
    let named = |n: usize| {
        let name = format!("settler-{round}-{group}-{n}");
        Client::of_harness(&name, context.clone(), runtime.clone())
    };
    let ends = list_offsets(&mut named(0), LATEST).await?;
    let progress = Arc::new(Mutex::new(GroupProgress::default()));
    let mut members = Vec::new();
    for n in 0..MEMBERS {
        let (client, group, ends, progress) =
            (named(n + 1), group.to_string(), ends.clone(), progress.clone());
        members
            .push(runtime.spawn("settler", async move { read(client, &group, n, &ends, &progress).await }));
    }
    let mut lister = deletes_records.then(|| named(MEMBERS + 2));
    while let Some(lister) = lister.as_mut().filter(|_| !is_done(&ends, &progress))
        && let Ok(starts) = list_offsets(lister, EARLIEST).await
    {
        progress.lock().unwrap_or_else(PoisonError::into_inner).starts = starts;
        lister.rest_ms(STARTS_EVERY_MS).await;
    }
    for member in members {
        member.await.map_err(|_| "a member was stopped")??;
    }
    let fetched = fetch_all_committed(&mut named(MEMBERS + 1), group).await;
    if fetched { Ok(()) } else { Err("cannot fetch the group's committed offsets".to_string()) }
}

/// The current start or end offsets of the partitions that groups read.
async fn list_offsets(client: &mut Client, timestamp: i64) -> Result<BTreeMap<TopicPartition, i64>, String> {
    let mut ends = BTreeMap::new();
    let mut session = Session::open(client).await.ok_or("cannot connect to any broker")?;
    for spec in durable(client) {
        for partition in 0..spec.partitions {
            let end = loop {
                if session.is_lost(&spec.name, partition) {
                    break None;
                }
                let why = || format!("cannot get the end offset of {}-{partition}", spec.name);
                session = session.with_leader(client, &spec.name, partition).await.ok_or_else(why)?;
                if let Some(topic) = session.topic(&spec.name).cloned()
                    && let Some(end) = session.offset(client, &topic, partition, timestamp).await
                {
                    break Some(end);
                }
                client.rest_ms(100).await;
                session = Session::open(client).await.ok_or_else(why)?;
            };
            ends.extend(end.map(|end| ((spec.name.clone(), partition), end)));
        }
    }
    Ok(ends)
}

/// Consumes as member `n` until the members have read everything between them.
async fn read(
    client: Client,
    group: &str,
    n: usize,
    ends: &BTreeMap<TopicPartition, i64>,
    progress: &Mutex<GroupProgress>,
) -> Result<(), String> {
    let group_config = GroupConfig {
        // `range` assigns several small topics to the same member, so it is only a fallback for when another
        // member supports nothing else.
        assignors: vec![Assignor::CooperativeSticky, Assignor::Range],
        session_timeout: Duration::from_secs(6),
        heartbeat_interval: Duration::from_millis(200),
        poll_interval_max: Duration::from_secs(6),
        ..config(&client, group)
    };
    let (security, isolation) = (client.security().await, Default::default());
    let member = Member::start_secured(
        client.runtime(),
        cluster(&client),
        security,
        consumer_config(),
        group_config,
        isolation,
    );
    let mut member = member.map_err(|error| error.to_string())?;
    let mut reading = MemberProgress::new(group);
    while !is_done(ends, progress) {
        if client.over() {
            let positions: Vec<_> =
                reading.next.iter().map(|((topic, at), next)| format!("{topic}-{at} at {next}")).collect();
            return Err(format!("{} timed out after reading {}", client.name(), positions.join(", ")));
        }
        match member.poll(client.after_ms(POLL_MS)).await {
            Ok(Polled::Records(records)) => reading.read(&client, records),
            Ok(Polled::Change(change)) => {
                if let Change::Revoked(_) = change {
                    reading.commit(&client, &mut member).await;
                }
                reading.change(&client, change);
            }
            Err(error) => {
                reading.fail(&client, &error);
                return Err(format!("{}: {error}", client.name()));
            }
        }
        progress.lock().unwrap_or_else(PoisonError::into_inner).next[n] = reading.next.clone();
    }
    reading.commit(&client, &mut member).await;
    member.leave(client.after_ms(LEAVE_MS)).await;
    Ok(())
}

/// Whether every partition has been read to its end by exactly one member, and every member has a partition.
fn is_done(ends: &BTreeMap<TopicPartition, i64>, progress: &Mutex<GroupProgress>) -> bool {
    let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
    let GroupProgress { next, starts, done } = &mut *progress;
    let shared = ends.len() < MEMBERS || next.iter().all(|positions| !positions.is_empty());
    let mut tps = ends.iter();
    *done |= shared
        && tps.all(|(tp, end)| {
            let mut readers = next.iter().filter_map(|positions| positions.get(tp));
            readers.next().is_some_and(|next| next >= end || starts.get(tp) >= Some(end))
                && readers.next().is_none()
        });
    *done
}
