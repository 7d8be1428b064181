//! Members that the harness runs in a healthy cluster, until their assignments cover their subscriptions.

use super::super::administrators::describe_group;
use super::super::{Client, Session};
use super::heartbeats::rack_of;
use super::{Group, Member, Subscription, change_topics, partitions, partitions_in, streams};
use crate::workload::coordinators;
use futures_util::future::{join, join_all};
use runtime::Runtime;
use sim_checkers::checkers::admin::admin_responses::MEMBERS;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::membership::{Observed, Partitions};
use sim_scenario::scenario::AdminTask;

/// Interval between the heartbeats of a member.
const INTERVAL_MS: u64 = 200;

/// Lets three members join one after the other, and returns them before they have released anything.
pub(crate) async fn begin_rebalance(client: &mut Client, group: Group) -> Vec<Member> {
    let mut members = Vec::new();
    for n in 1..=3 {
        let id = format!("{}-{}-{n}", client.name, group.id());
        let instance = (n == 2).then(|| id.clone());
        members.push(Member::new(group, id, instance, Subscription::sample(group, &mut client.stream)));
        if n == 1 {
            members[0].prefer_classic();
        }
        for _ in 0..client.stream.between(1, 6) {
            for member in &mut members {
                member.heartbeat(client).await;
            }
            client.rest_ms(INTERVAL_MS).await;
        }
    }
    members.iter_mut().for_each(Member::disconnect);
    members
}

/// Runs the members until the group is stable, and reports its offsets. With `makes_changes`, the members at
/// first release nothing, and the group must also become stable after a topic has changed, after a member has
/// died, and after one has left. The error says what is missing.
pub(crate) async fn converge(
    client: &mut Client,
    group: Group,
    mut members: Vec<Member>,
    makes_changes: bool,
) -> Result<(), String> {
    if makes_changes && group != Group::Share {
        await_removals(client, &mut members).await?;
    }
    settle(client, group, &mut members).await?;
    if client.recorder().conditions(|run| run.administrators.contains(&AdminTask::Describe)) {
        compare_description(client, group, &members).await;
    }
    if makes_changes {
        change_topics(client, group).await;
        settle(client, group, &mut members).await?;
        members.pop();
        settle(client, group, &mut members).await?;
        members.remove(1).leave(client, false).await;
        settle(client, group, &mut members).await?;
    }
    for member in &mut members {
        member.leave(client, false).await;
    }
    while group != Group::Share && report_offsets(client, group).await.is_none() {
        if client.over() {
            return Err("it does not return its offsets".into());
        }
        client.rest_ms(INTERVAL_MS).await;
    }
    Ok(())
}

/// Compares the members that are still in the epoch of their last heartbeat with their descriptions.
async fn compare_description(client: &mut Client, group: Group, members: &[Member]) -> Option<()> {
    let description = describe_group(client, group).await.filter(|it| it.state == "Stable")?;
    for described in description.members {
        let member = members.iter().find(|it| it.id() == described.id && it.epoch == described.epoch);
        let Some(member) = member else { continue };
        let active = member.assigned.iter().filter(|it| !streams::is_replica(it)).cloned().collect();
        let (found, known) = ((described.assigned, described.rack), (active, rack_of(client, member.id())));
        client.compare(MEMBERS, &format!("the description of {}", member.id()), found, known);
    }
    Some(())
}

/// Sends heartbeats until the coordinator has removed each member that has partitions to release.
async fn await_removals(client: &mut Client, members: &mut [Member]) -> Result<(), String> {
    let mut late = Vec::from_iter(0..members.len());
    loop {
        for member in &mut *members {
            member.heartbeat(client).await;
        }
        late.retain(|at| streams::must_release(&members[*at]));
        let Some(first) = late.first() else { return Ok(()) };
        if client.over() {
            return Err(format!("{} stays beyond its rebalance timeout", members[*first].id()));
        }
        client.rest_ms(2 * INTERVAL_MS).await;
    }
}

/// Sends heartbeats until the group is stable. A round must be shorter than the session timeout on a slow
/// network too, so it reuses its connections, and its requests are concurrent and count toward the interval.
async fn settle(client: &mut Client, group: Group, members: &mut [Member]) -> Result<(), String> {
    let standbys = client.recorder().conditions(|run| run.config("group.streams.num.standby.replicas", 0));
    let mut why = "no broker responds".to_owned();
    let mut metadata = None;
    while !client.over() {
        let next_round = client.after_ms(INTERVAL_MS);
        let heartbeats = Vec::from_iter(members.iter_mut().map(|member| reconcile(client.fork(), member)));
        let (results, all) =
            join(join_all(heartbeats), refresh_partitions(client, group, &mut metadata)).await;
        let failed = results.into_iter().find_map(Result::err);
        if let Some(all) = all {
            let of_kind = || match group {
                Group::Streams => {
                    streams::defect(members, &all, standbys as usize, streams::has_zones(client))
                }
                Group::Share => idle_subscriber(members, &all),
                Group::Consumer | Group::Mixed => None,
            };
            let defect = failed.or_else(of_kind).or_else(|| wrong_owners(group, members, &all));
            let Some(defect) = defect.or_else(|| differing_epochs(members)) else { return Ok(()) };
            why = defect;
        }
        client.runtime.sleep_until(next_round).await;
    }
    Err(why)
}

/// Releases the member's revoked partitions, and sends a heartbeat.
async fn reconcile(mut client: Client, member: &mut Member) -> Result<(), String> {
    member.release();
    let has_succeeded = member.heartbeat(&mut client).await;
    if has_succeeded { Ok(()) } else { Err(format!("the heartbeats of {} fail", member.id())) }
}

/// Like [`partitions`], but keeps the connection in `kept` until a request fails.
async fn refresh_partitions(
    client: &mut Client,
    group: Group,
    kept: &mut Option<Session>,
) -> Option<Partitions> {
    let mut session = match kept.take() {
        Some(session) => session,
        None => Session::open(client).await?,
    };
    let metadata = session.refresh(client).await.ok()?;
    *kept = Some(session);
    Some(partitions_in(metadata, group))
}

/// Describes a partition that does not have exactly one owner among its subscribers. In a share group, it
/// may have several.
fn wrong_owners(group: Group, members: &[Member], all: &Partitions) -> Option<String> {
    all.iter()
        .chain(members.iter().flat_map(|member| &member.owned))
        .filter(|it| !streams::is_replica(it))
        .find_map(|partition| {
            let is_subscriber = |member: &Member| member.subscription.includes(&partition.0);
            let owners: Vec<&Member> =
                members.iter().filter(|member| member.owned.contains(partition)).collect();
            let is_settled = match owners[..] {
                [] => !members.iter().any(is_subscriber),
                [_, _, ..] if group != Group::Share => false,
                _ => {
                    all.contains(partition)
                        && owners.iter().all(|it| is_subscriber(it) && it.assigned.contains(partition))
                }
            };
            let owners: Vec<&str> = owners.into_iter().map(Member::id).collect();
            (!is_settled).then(|| format!("{partition:?} has the owners {owners:?}"))
        })
}

/// Describes a member of a share group that has no partition of a subscribed topic.
fn idle_subscriber(members: &[Member], all: &Partitions) -> Option<String> {
    all.iter().find_map(|(topic, _)| {
        let mut subscribers = members.iter().filter(|member| member.subscription.includes(topic));
        let idle = subscribers.find(|member| member.assigned.iter().all(|(name, _)| name != topic))?;
        Some(format!("{} has no partition of {topic}", idle.id()))
    })
}

fn differing_epochs(members: &[Member]) -> Option<String> {
    let epochs = Vec::from_iter(members.iter().map(|member| member.epoch));
    epochs.iter().any(|epoch| *epoch != epochs[0]).then(|| format!("its members have the epochs {epochs:?}"))
}

async fn report_offsets(client: &mut Client, group: Group) -> Option<()> {
    let (all, began) = (partitions(client, group).await?, client.true_now());
    let mut session = coordinators::session(client, group.id()).await?;
    let offsets = coordinators::fetch_all(client, &mut session, group.id()).await?;
    for partition in all {
        let found = offsets.iter().find(|(topic, index, _)| (topic, *index) == (&partition.0, partition.1));
        let fetched = Observed::Fetched { partition, offset: found.map_or(-1, |(.., offset)| *offset) };
        client.observed(began, Observation::Membership(client.name.clone(), fetched));
    }
    Some(())
}
