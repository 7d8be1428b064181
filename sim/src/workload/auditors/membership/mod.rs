//! The members of a consumer group of KIP-848.
//!
//! A member sends heartbeats and commits, and releases partitions after a random delay. It also changes its
//! subscription, pauses beyond its session timeout, leaves or dies, and adds partitions and topics.

mod convergence;
mod heartbeats;
mod member;

pub(crate) use convergence::{begin_rebalance, converge};
pub(crate) use member::Member;

use super::{Client, Session};
use crate::random::Stream;
use crate::scenario::{Group, TopicSpec};
use crate::workload::topic_admin;

/// The number of partitions up to which members grow a topic.
const PARTITIONS_MAX: u64 = 7;

/// The topics of a member.
#[derive(Clone)]
struct Subscription {
    names: Vec<String>,
    /// Topics that the member subscribes to with a regular expression.
    matched: Vec<String>,
    assignor: Option<&'static str>,
}

impl Subscription {
    /// Each member chooses its own topics.
    fn sample(group: Group, stream: &mut Stream) -> Subscription {
        let mut choose = |chance| group.topics().into_iter().filter(|_| stream.chance(chance)).collect();
        let (names, matched) = (choose(600_000), choose(250_000));
        Subscription { names, matched, assignor: [None, Some("uniform"), Some("range")][stream.index(3)] }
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

/// Adds partitions to the group's first topic, or creates its last one.
async fn change_topics(client: &mut Client, group: Group) -> Option<()> {
    let mut session = Session::open(client).await?;
    let [growing, _, late] = group.topics();
    if session.topic(&late).is_none() && client.stream.chance(500_000) {
        let spec = TopicSpec { name: late, ..group.topic_specs(client.brokers()).pop()? };
        topic_admin::create(client, &mut session, &spec).await;
    } else {
        let partitions = client.stream.between(3, PARTITIONS_MAX) as i32;
        topic_admin::grow(client, &mut session, &growing, partitions).await;
    }
    Some(())
}
