//! Renewers: they commit for topics that they delete, and for others that they create under the same names. Nothing that was committed for
//! the one is of any use for the other, whoever coordinates the group by then.
//!
//! Each has a group of its own that nobody is in: it commits as those do who assign partitions to themselves.

use super::topic_admin::{Created, create, delete};
use super::zombie_committer::{Was, commit};
use super::{Client, Session, coordinators, offset_monitor};
use crate::scenario::TopicSpec;
use model::TopicId;
use std::collections::BTreeSet;

/// What is committed for one partition is seldom written over by what is for the next topic's.
const PARTITIONS: i32 = 4;
/// Topics of one name, at most.
const LIVES_MAX: u64 = 5;
/// How often the group is asked and commits in the time of each, at most.
const LOOKS_MAX: u64 = 4;

pub(super) async fn run(mut client: Client) {
    let nobody = Was { group: client.name.clone(), member: String::new(), generation: -1 };
    let mut names = 0;
    while !client.over() {
        names += 1;
        let topic = TopicSpec::plain(&format!("{}-{names}", client.name), PARTITIONS, true);
        let mut gone = BTreeSet::new();
        for _ in 0..client.stream.between(1, LIVES_MAX) {
            if !renew(&mut client, &nobody, &topic, &mut gone).await {
                break;
            }
        }
    }
}

/// Creates a topic, commits for it and deletes it. `gone`: what had its name before. False when nobody knows what has become of it: no other
/// one may have its name, as it may come or go yet.
async fn renew(client: &mut Client, nobody: &Was, topic: &TopicSpec, gone: &mut BTreeSet<TopicId>) -> bool {
    client.next_operation().await;
    let Some(mut session) = Session::open(client).await else { return false };
    if create(client, &mut session, topic).await != Created::Yes {
        return false;
    }
    let mut own = BTreeSet::new();
    for _ in 0..client.stream.between(1, LOOKS_MAX) {
        client.next_operation().await;
        let Some(mut session) = coordinators::session(client, &nobody.group).await else { continue };
        // A coordinator that has not heard of this one yet tells of the one before, rightly.
        let known = session.topic(&topic.name).map(|known| known.id);
        let Some(id) = known.filter(|id| !gone.contains(id)) else { continue };
        own.insert(id);
        offset_monitor::ask(client, &mut session, &nobody.group, std::slice::from_ref(topic)).await;
        commit(client, &mut session, nobody, topic).await;
    }
    gone.append(&mut own);
    let Some(mut session) = Session::open(client).await else { return false };
    delete(client, &mut session, &topic.name).await;
    !client.may_vanish(&topic.name)
}
