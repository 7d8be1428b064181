//! Members that the harness runs in a healthy cluster, until their assignments cover their subscriptions.

use super::super::{Client, Session};
use super::{Group, Member, Subscription, change_topics};
use crate::checkers::audits::Observation;
use crate::checkers::membership::{Observed, Partitions};
use crate::workload::coordinators;

/// Interval between the heartbeats of a member.
const INTERVAL_MS: u64 = 200;

/// Lets three members join one after the other, and returns them before they have released anything.
pub(crate) async fn begin_rebalance(client: &mut Client, group: Group) -> Vec<Member> {
    let mut members = Vec::new();
    for n in 1..=3 {
        let id = format!("{}-{}-{n}", client.name, group.id());
        let instance = (n == 1).then(|| id.clone());
        members.push(Member::new(group, id, instance, Subscription::sample(group, &mut client.stream)));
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

/// Runs the members until the group is stable, and reports its offsets. With `makes_changes`, the group must
/// also become stable after a topic has changed, and after a member has died. The error says what is missing.
pub(crate) async fn converge(
    client: &mut Client,
    group: Group,
    mut members: Vec<Member>,
    makes_changes: bool,
) -> Result<(), String> {
    settle(client, group, &mut members).await?;
    if makes_changes {
        change_topics(client, group).await;
        settle(client, group, &mut members).await?;
        members.pop();
        settle(client, group, &mut members).await?;
    }
    for member in &mut members {
        member.leave(client, false).await;
    }
    while report_offsets(client, group).await.is_none() {
        if client.over() {
            return Err("it does not return its offsets".into());
        }
        client.rest_ms(INTERVAL_MS).await;
    }
    Ok(())
}

async fn settle(client: &mut Client, group: Group, members: &mut [Member]) -> Result<(), String> {
    let mut why = "no broker responds".to_owned();
    while !client.over() {
        let mut failed = None;
        for member in &mut *members {
            member.release();
            if !member.heartbeat(client).await {
                failed = Some(format!("the heartbeats of {} fail", member.id()));
            }
        }
        if let Some(all) = partitions(client, group).await {
            let Some(defect) = failed.or_else(|| defect(members, &all)) else { return Ok(()) };
            why = defect;
        }
        client.rest_ms(INTERVAL_MS).await;
    }
    Err(why)
}

/// Describes a partition that does not have exactly one owner among its subscribers.
fn defect(members: &[Member], all: &Partitions) -> Option<String> {
    all.iter().chain(members.iter().flat_map(|member| &member.owned)).find_map(|partition| {
        let is_subscriber = |member: &Member| member.subscription.includes(&partition.0);
        let owners: Vec<&Member> = members.iter().filter(|member| member.owned.contains(partition)).collect();
        let is_settled = match owners[..] {
            [] => !members.iter().any(is_subscriber),
            [owner] => is_subscriber(owner) && owner.assigned.contains(partition) && all.contains(partition),
            _ => false,
        };
        let owners: Vec<&str> = owners.into_iter().map(Member::id).collect();
        (!is_settled).then(|| format!("{partition:?} has the owners {owners:?}"))
    })
}

/// The partitions of the group's topics.
async fn partitions(client: &mut Client, group: Group) -> Option<Partitions> {
    let metadata = Session::open(client).await?.refresh(client).await.ok()?;
    let mut all = Partitions::new();
    for topic in metadata.topics {
        let Some(name) = topic.name.filter(|name| group.topics().contains(name)) else { continue };
        all.extend(topic.partitions.iter().map(|partition| (name.clone(), partition.partition_index)));
    }
    Some(all)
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
