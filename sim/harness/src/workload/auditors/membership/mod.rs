//! The members of the groups whose coordinator assigns through heartbeats.
//!
//! A member sends heartbeats and commits, and releases partitions after a random delay. It also changes its
//! subscription, pauses beyond its session timeout, leaves or dies, and adds partitions and topics.

mod classic;
mod convergence;
mod heartbeats;
mod member;
mod streams;
mod warmups;

pub(crate) use convergence::{begin_rebalance, converge};
pub(crate) use member::Member;

use super::{Client, Session};
use crate::workload::topic_admin;
use protocol::messages::metadata::MetadataResponse;
use sim_checkers::checkers::membership::Partitions;
use sim_runtime::random::Stream;
use sim_scenario::scenario::{Group, TopicSpec};

/// The number of partitions up to which members grow a topic.
const PARTITIONS_MAX: usize = 7;
/// The number of processes in which the members of the streams group run.
const PROCESSES: u64 = 3;

/// The topics of a member.
#[derive(Clone)]
pub(super) struct Subscription {
    names: Vec<String>,
    /// Topics that the member subscribes to with a regular expression.
    matched: Vec<String>,
    assignor: Option<&'static str>,
    /// The process of a member of the streams group. It never changes.
    process: String,
}

impl Subscription {
    /// A subscription to all of a group's topics.
    pub(super) fn all(group: Group) -> Subscription {
        let names = if group == Group::Streams { streams::task_topics() } else { group.topics().into() };
        Subscription { names, matched: Vec::new(), assignor: None, process: String::new() }
    }

    /// Each member chooses its own topics, except in the streams group.
    pub(super) fn sample(group: Group, stream: &mut Stream) -> Subscription {
        let all = Subscription::all(group);
        let mut choose =
            |chance| Vec::from_iter(group.topics().into_iter().filter(|_| stream.chance(chance)));
        let (names, matched) = (choose(600_000), choose(250_000));
        match group {
            Group::Streams => Subscription { process: format!("process{}", stream.below(PROCESSES)), ..all },
            Group::Share if names.len() < 2 => all,
            _ => Subscription {
                names,
                matched,
                assignor: [None, Some("uniform"), Some("range")][stream.index(3)],
                ..all
            },
        }
    }

    /// All topics, for a protocol without regular expressions.
    fn topics(&self) -> Vec<String> {
        self.names.iter().chain(self.matched.iter().filter(|it| !self.names.contains(it))).cloned().collect()
    }

    /// Empty if the member has no regular expression.
    fn regex(&self) -> String {
        self.matched.join("|").replace('-', ".")
    }

    fn includes(&self, topic: &String) -> bool {
        self.names.contains(topic) || self.matched.contains(topic)
    }
}

pub(super) async fn run(mut client: Client, group: Group, number: u32) {
    let instance = client.stream.chance(400_000).then(|| format!("instance-{number}"));
    for incarnation in 0.. {
        let (id, subscription) = (
            format!("{}-{number}-{incarnation}", client.name),
            Subscription::sample(group, &mut client.stream),
        );
        let mut member = Member::new(group, id, instance.clone(), subscription);
        if client.stream.chance(600_000) {
            member.prefer_classic();
        }
        act(&mut client, group, &mut member).await;
        if client.stream.chance(700_000) {
            let returns = client.stream.chance(700_000);
            member.leave(&mut client, returns).await;
            member.commit_stale(&mut client).await;
        }
        if client.over() {
            return;
        }
    }
}

/// Takes random steps until the member ends.
async fn act(client: &mut Client, group: Group, member: &mut Member) {
    while !client.over() {
        client.next_operation().await;
        match client.stream.below(100) {
            0..2 => return,
            // The group converts only when members come and go.
            97.. if group == Group::Mixed => return,
            60..66 => member.ignore_response(client).await,
            66..68 => member.try_future_epoch(client).await,
            2 => {
                let ms = client.stream.between(500, 5_000);
                client.rest_ms(ms).await;
                member.commit(client).await;
            }
            3..6 => member.subscribe(Subscription::sample(group, &mut client.stream)),
            6 => _ = change_topics(client, group).await,
            7..9 => member.disconnect(),
            9..14 => member.commit_stale(client).await,
            14..25 => member.commit(client).await,
            25..60 if member.owned != member.assigned => {
                member.commit(client).await;
                member.release();
                member.heartbeat(client).await;
            }
            _ => _ = member.heartbeat(client).await,
        }
    }
}

/// Adds a partition to the group's first topic, or creates its last one.
pub(super) async fn change_topics(client: &mut Client, group: Group) -> Option<()> {
    let mut session = Session::open(client).await?;
    let [growing, _, late] = group.topics();
    let all = partitions_in(session.refresh(client).await.ok()?, group);
    let count = all.iter().filter(|(topic, _)| *topic == growing).count();
    if group != Group::Streams && session.topic(&late).is_none() && client.stream.chance(500_000) {
        let spec = TopicSpec { name: late, ..group.topic_specs(client.brokers()).pop()? };
        topic_admin::create(client, &mut session, &spec).await;
    } else if count < PARTITIONS_MAX {
        topic_admin::grow(client, &mut session, &growing, count as i32 + 1).await;
    }
    Some(())
}

/// The partitions of the group's topics.
pub(super) async fn partitions(client: &mut Client, group: Group) -> Option<Partitions> {
    Some(partitions_in(Session::open(client).await?.refresh(client).await.ok()?, group))
}

fn partitions_in(metadata: MetadataResponse, group: Group) -> Partitions {
    let mut all = Partitions::new();
    for topic in metadata.topics {
        let Some(name) = topic.name.filter(|name| group.owns(name)) else { continue };
        all.extend(topic.partitions.iter().map(|partition| (name.clone(), partition.partition_index)));
    }
    all
}
