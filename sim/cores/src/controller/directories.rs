//! Log directories that go offline, return and get replicas, each with the check of its effect. A broker
//! always keeps the directory of its first registration, and a new incarnation has no other.

use super::Node;
use super::elections::{is_available, is_incomplete};
use crate::check::{Checked, Required};
use controller::{AssignDirectories, BrokerHeartbeat, BrokerRegistration, ClusterImage};
use model::{BrokerId, DirectoryId, Uuid};

/// The number of directories that a broker may have beside its first.
pub(super) const ADDITIONAL: usize = 2;

fn directory(id: i32, disk: usize) -> DirectoryId {
    DirectoryId(Uuid::from_random_bits(id as u64, 1000 + disk as u64))
}

pub(super) fn take_offline(node: &mut Node, id: i32, disk: usize, want_shutdown: bool) -> Checked {
    let (before, offline_directories) = (node.image().clone(), vec![directory(id, disk)]);
    let request = BrokerHeartbeat { offline_directories, want_shutdown, ..node.heartbeat_of(id) };
    super::brokers::heartbeat(node, request)?;
    ensure!(!node.image().broker(BrokerId(id)).required()?.directories.contains(&directory(id, disk)));
    check_offline_replicas(&before, node, BrokerId(id))
}

pub(super) fn amend(node: &mut Node, id: i32, online: [bool; ADDITIONAL]) -> Checked {
    let image = node.image().clone();
    let before = image.broker(BrokerId(id)).required()?.clone();
    let additional = (0..ADDITIONAL).filter(|disk| online[*disk]).map(|disk| directory(id, disk));
    let request = BrokerRegistration {
        id: before.id,
        cluster_id: super::node::cluster_id(),
        incarnation: before.incarnation,
        endpoints: before.endpoints.clone(),
        features: before.features.clone(),
        rack: before.rack.clone(),
        directories: before.directories[..1].iter().copied().chain(additional).collect(),
        previous_epoch: None,
    };
    node.append(node.controller.register_broker(&request, node.end(), true).required()?)?;
    let expected = controller::Broker { directories: request.directories, ..(*before).clone() };
    ensure_eq!(**node.image().broker(before.id).required()?, expected);
    for key in node.image().partitions_eligible_on(before.id) {
        let it = node.image().partition(key).required()?;
        let has_returned =
            !before.has_online(it.directory(before.id)) && is_available(node.image(), it, before.id);
        ensure!(!has_returned || !it.isr.is_empty(), "a returned replica does not lead {it:?}");
    }
    check_offline_replicas(&image, node, before.id)
}

pub(super) fn place(node: &mut Node, name: &str, id: i32, disk: usize) -> Checked {
    let Some(topic) = node.image().topic_named(name).cloned() else { return Ok(()) };
    let (broker, before) = (BrokerId(id), node.image().clone());
    let directories = topic.partitions.keys().map(|index| (topic.key(*index), directory(id, disk))).collect();
    let request = AssignDirectories { broker, epoch: node.epoch_of(id), directories };
    for (key, outcome) in node.append(node.controller.assign_directories(&request).required()?)? {
        let (old, new) = (before.partition(key).required()?, node.image().partition(key).required()?);
        ensure_eq!(outcome.is_ok(), old.is_replica(broker));
        // The last heartbeat may have reported an additional directory, from which a replica can move.
        let may_have_moved = (0..ADDITIONAL).any(|disk| old.directory(broker) == Some(directory(id, disk)));
        if is_incomplete(&before, old, broker) && (!may_have_moved || old == new) {
            ensure_eq!(old, new, "an assignment removes the mark of an incomplete replica");
        } else {
            ensure!(new.directory(broker).is_none_or(|it| it == directory(id, disk)), "{old:?}, {new:?}");
        }
    }
    check_offline_replicas(&before, node, broker)
}

/// A replica in an offline directory does not lead, and leaves the ISR of a leader when it goes offline.
///
/// Without the ELR feature, an offline replica can stay in the ISR of a leaderless partition. As in Kafka, an
/// election of another member keeps it there until the new leader removes it.
fn check_offline_replicas(before: &ClusterImage, node: &Node, id: BrokerId) -> Checked {
    for key in node.image().partitions_in_sync_on(id) {
        let (old, new) = (before.partition(key).required()?, node.image().partition(key).required()?);
        if is_incomplete(node.image(), new, id) {
            let has_stayed = old.isr.contains(&id) && is_incomplete(before, old, id);
            ensure!(new.leader != Some(id), "broker {id} leads: {new:?}");
            ensure!(new.leader.is_none() || has_stayed, "broker {id} is in sync: {new:?}");
        }
    }
    Ok(())
}
