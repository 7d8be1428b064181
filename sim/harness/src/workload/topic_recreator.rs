//! Clients that commit offsets for a topic, delete it and recreate it under the same name. Offsets of the old
//! topic must never be returned for the new one, even after a coordinator change.
//!
//! Each client has its own group without members, and commits as a manually assigned consumer does.

use super::topic_admin::{Created, create, delete};
use super::zombie_committer::{Membership, commit};
use super::{Client, Session, coordinators, offset_monitor};
use model::TopicId;
use sim_scenario::scenario::TopicSpec;
use std::collections::BTreeSet;

/// Several partitions, so that a commit for the new topic rarely overwrites one for the old topic.
const PARTITIONS: i32 = 4;
/// Maximum number of topics created under one name.
const RECREATIONS_MAX: u64 = 5;
/// Maximum number of fetch and commit rounds per topic.
const ROUNDS_MAX: u64 = 4;

pub(super) async fn run(mut client: Client) {
    let non_member = Membership { group: client.name.clone(), member: String::new(), generation: -1 };
    let mut names = 0;
    while !client.over() {
        names += 1;
        let topic = TopicSpec::plain(&format!("{}-{names}", client.name), PARTITIONS, true);
        let mut old_ids = BTreeSet::new();
        for _ in 0..client.stream.between(1, RECREATIONS_MAX) {
            if !create_commit_delete(&mut client, &non_member, &topic, &mut old_ids).await {
                break;
            }
        }
    }
}

/// Creates a topic, commits offsets for it and deletes it. `old_ids` has the IDs of earlier topics with its
/// name. Returns false if the outcome is unknown; the name must then not be reused, because the creation or
/// deletion may still take effect.
async fn create_commit_delete(
    client: &mut Client,
    non_member: &Membership,
    topic: &TopicSpec,
    old_ids: &mut BTreeSet<TopicId>,
) -> bool {
    client.next_operation().await;
    let Some(mut session) = Session::open(client).await else { return false };
    if create(client, &mut session, topic).await != Created::Yes {
        return false;
    }
    let mut own = BTreeSet::new();
    for _ in 0..client.stream.between(1, ROUNDS_MAX) {
        client.next_operation().await;
        let Some(mut session) = coordinators::session(client, &non_member.group).await else { continue };
        // A coordinator that does not know the new topic yet correctly returns the old topic's offsets.
        let known = session.topic(&topic.name).map(|known| known.id);
        let Some(id) = known.filter(|id| !old_ids.contains(id)) else { continue };
        own.insert(id);
        offset_monitor::fetch_committed(client, &mut session, &non_member.group, std::slice::from_ref(topic))
            .await;
        commit(client, &mut session, non_member, topic).await;
    }
    // Without this topic's ID, the client could mistake it for the next one at a lagging coordinator.
    let knows_id = !own.is_empty();
    old_ids.append(&mut own);
    let Some(mut session) = Session::open(client).await else { return false };
    delete(client, &mut session, &topic.name).await;
    knows_id && !client.may_vanish(&topic.name)
}
