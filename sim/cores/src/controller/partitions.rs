//! The requests that create topics or change their partitions, each with the check of its effect.

use super::elections::{completes, is_available, without};
use super::images::{allows_unclean_election, min_isr};
use super::{ByBroker, NAMES, Node, Step, apply};
use crate::check::{Checked, Required};
use controller::*;
use model::{BrokerId, DirectoryId, LeaderEpoch, PartitionEpoch, PartitionIndex, TopicId};

/// The epoch in an AlterPartition request that is out of date.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Stale {
    Partition,
    Leader,
    Member,
}

impl Stale {
    pub(super) const ALL: &[Stale] = &[Stale::Partition, Stale::Leader, Stale::Member];
}

/// The leader of a topic's first partition requests an ISR of itself and the replicas in `isr`. With
/// `checks_errors`, it first sends invalid variants of the request.
pub(super) fn alter(
    node: &mut Node,
    name: &str,
    isr: ByBroker<bool>,
    stale: Option<Stale>,
    checks_errors: bool,
) -> Checked {
    let Some(topic) = node.image().topic_named(name).cloned() else { return Ok(()) };
    let key = topic.key(PartitionIndex(0));
    let before = topic.partition(key.index).required()?.clone();
    let Some(leader) = before.leader else { return Ok(()) };
    let requested = before.replicas.iter().filter(|id| **id == leader || isr[id.0 as usize]);
    let lag = |epoch| i32::from(stale == Some(epoch));
    let mut isr: Vec<_> =
        requested.map(|id| (*id, node.image().broker(*id).map(|broker| broker.epoch))).collect();
    if let Some((_, Some(epoch))) = isr.last_mut() {
        epoch.0 -= i64::from(lag(Stale::Member));
    }
    let version = before.partition_epoch.0 - lag(Stale::Partition);
    let partition = AlterPartition {
        key,
        leader_epoch: LeaderEpoch(before.leader_epoch.0 - lag(Stale::Leader)),
        partition_epoch: PartitionEpoch(version),
        isr,
        recovery: LeaderRecovery::Recovered,
    };
    let active = |id: &BrokerId| node.image().broker(*id).is_some_and(|broker| broker.is_active());
    let may_join = |id: &BrokerId| before.isr.contains(id) || !node.heartbeats.is_offline(&before, *id);
    let possible = stale.is_none() && partition.isr.iter().all(|(id, _)| active(id) && may_join(id));
    let epoch = node.epoch_of(leader.0);
    let request = AlterPartitions { leader, epoch, partitions: vec![partition] };
    if stale.is_none() && checks_errors {
        super::rejections::check_alter_partition(node, &request)?;
    }
    let decision = node.controller.alter_partitions(&request).required()?;
    let outcome = node.append(decision)?.remove(0).1;
    let after = node.image().partition(key).required()?;
    let move_completed = before.is_moving() && !after.is_moving();
    let leader_replaced =
        outcome.as_ref().is_err_and(|rejection| rejection.reason == Reason::NewLeaderElected);
    ensure_eq!(outcome.is_ok() || leader_replaced, possible, "{outcome:?}");
    if possible {
        let isr = Vec::from_iter(request.partitions[0].isr.iter().map(|it| it.0));
        ensure_eq!(
            move_completed,
            completes(&before, &isr, min_isr(node.image(), name)?),
            "{before:?}, {after:?}"
        );
        ensure!(!move_completed || after.replicas == without(&before.replicas, &before.removing));
    } else if matches!(stale, None | Some(Stale::Member)) {
        ensure_eq!(outcome.as_ref().err().map(|it| it.reason), Some(Reason::IneligibleReplica));
        ensure!(after.partition_epoch > before.partition_epoch, "a copy of the rejected request stays valid");
    }
    ensure_eq!(leader_replaced, after.leader != before.leader);
    ensure!(move_completed || (after.leader, after.leader_epoch) == (before.leader, before.leader_epoch));
    if let Ok(altered) = outcome {
        let is_requested = |id: &BrokerId| request.partitions[0].isr.iter().any(|(member, _)| member == id);
        ensure!(
            after.replicas.iter().all(|id| after.isr.contains(id) == is_requested(id)),
            "the ISR is not the requested one: {after:?}"
        );
        ensure_eq!(altered.leader_epoch, after.leader_epoch);
        ensure_eq!((&altered.isr, altered.partition_epoch), (&after.isr, after.partition_epoch));
        ensure_eq!(after.recovery, LeaderRecovery::Recovered);
    }
    Ok(())
}

/// Checks that a lost replica leaves the ISR and ELR, and that a complete replica whose current incarnation
/// has opened its log leads in a newer epoch. Without such a replica, only a closed log is marked.
pub(super) fn lose(
    node: &mut Node,
    name: &str,
    id: i32,
    open: ByBroker<bool>,
    restarts: Option<i32>,
) -> Checked {
    let Some(topic) = node.image().topic_named(name).cloned() else { return Ok(()) };
    let key = topic.key(PartitionIndex(0));
    let (broker, epoch) = (BrokerId(id), node.epoch_of(id));
    let request = LoseReplicas { broker, epoch, partitions: [key].into() };
    let mut confirmed = node.controller.open_log_queries(&request);
    confirmed.retain(|query| open[query.broker.id.0 as usize]);
    let queried_in = node.image().partition(key).required()?.leader_epoch;
    if let Some(id) = restarts {
        apply(node, &Step::Register { id, lossless: true, rack: None })?;
        apply(node, &Step::Unfence(id))?;
    }
    let image = node.image().clone();
    let before = image.partition(key).required()?;
    let is_open = |other: BrokerId| open[other.0 as usize] && other != broker && restarts != Some(other.0);
    let decision = node.controller.lose_replicas(&request, &confirmed).required()?;
    node.lost = Some(broker);
    let outcome = node.append(decision)?.remove(0).1;
    node.lost = None;
    let can_lead = |other: &BrokerId| is_open(*other) && is_available(&image, before, *other);
    let stays = before.leader.filter(|leader| *leader != broker);
    let successor =
        before.replicas.iter().copied().find(|other| before.isr.contains(other) && can_lead(other));
    let expected = if stays.is_some() { stays.filter(can_lead) } else { successor };
    let expected =
        expected.filter(|_| before.is_replica(broker) && !before.is_moving() && restarts.is_none());
    let is_closed = open[id as usize] && before.is_replica(broker) && before.leader_epoch == queried_in;
    let is_retry = is_closed && before.directory(broker) == Some(DirectoryId::LOST);
    let after = node.image().partition(key).required()?;
    ensure!(!is_retry || node.image() == &image, "a retry for a closed log changes {before:?} to {after:?}");
    if outcome.is_err() {
        let is_marked =
            after.directory(broker).is_none_or(|it| it == DirectoryId::LOST) && after.leader != Some(broker);
        let registered = image.broker(broker).required()?;
        let is_idle = registered.fenced && !before.elr.contains(&broker);
        if is_idle && registered.has_online(before.directory(broker)) {
            ensure!(!registered.has_online(after.directory(broker)), "{before:?}, {after:?}");
        } else {
            ensure!(if is_closed { is_marked } else { node.image() == &image }, "{before:?}, {after:?}");
        }
        ensure_eq!(expected, None, "the report is rejected although a replica can lead: {before:?}");
        return Ok(());
    }
    ensure!(!after.isr.contains(&broker) && !after.elr.contains(&broker), "{after:?}");
    let was_complete = |id: BrokerId| before.isr.contains(&id) || before.elr.contains(&id);
    ensure!(after.leader.is_some_and(was_complete), "{before:?}, {after:?}");
    ensure!(after.leader.is_some_and(is_open), "the leader has not opened its log: {before:?}, {after:?}");
    ensure!(expected.is_none() || expected == after.leader, "a wrong replica leads: {before:?}, {after:?}");
    ensure!(is_retry || after.leader_epoch > before.leader_epoch);
    Ok(())
}

/// Checks that a reassignment adds its target replicas immediately, and that a rejected one changes nothing.
pub(super) fn reassign(node: &mut Node, name: &str, brokers: &Option<Vec<i32>>) -> Checked {
    let requested = ReassignedPartition { index: 0, replicas: brokers.clone() };
    let topics = vec![(name.to_owned(), vec![requested])];
    let request = ReassignPartitions { topics, allow_factor_change: true };
    let before = node.image().clone();
    let decision = node.controller.reassign_partitions(&request).required()?;
    let is_accepted = node.append(decision)?.remove(0).1.remove(0).1.is_ok();
    if let Some(key) = before.topic_named(name).map(|it| it.key(PartitionIndex(0))) {
        let (old, new) = (before.partition(key).required()?, node.image().partition(key).required()?);
        match brokers {
            Some(ids) => {
                check_start(&before, name, [old, new], ids, is_accepted)?;
                check_original_order(node, name, [old, new])?;
            }
            None => check_cancellation(&before, name, [old, new], is_accepted)?,
        }
    }
    if !is_accepted {
        ensure_eq!(node.image(), &before, "a rejected request changes nothing");
        return Ok(());
    }
    let partition = node.image().topic_named(name).required()?.partition(PartitionIndex(0)).required()?;
    match brokers {
        Some(brokers) => {
            ensure!(partition.replicas.iter().map(|id| id.0).take(brokers.len()).eq(brokers.iter().copied()));
        }
        None => ensure!(!partition.is_moving()),
    }
    Ok(())
}

fn check_start(
    image: &ClusterImage,
    topic: &str,
    [old, new]: [&Partition; 2],
    ids: &[i32],
    is_accepted: bool,
) -> Checked {
    let target = Vec::from_iter(ids.iter().copied().map(BrokerId));
    let is_valid =
        target.iter().enumerate().all(|(at, id)| image.broker(*id).is_some() && !target[..at].contains(id));
    ensure_eq!(is_accepted, is_valid, "the reassignment to {target:?} has a wrong result");
    // An election from outside the ISR may complete the reassignment too.
    if is_accepted
        && !old.is_moving()
        && old.leader.is_some()
        && new.isr.iter().all(|id| old.isr.contains(id))
    {
        let (adding, removing) = (without(&target, &old.replicas), without(&old.replicas, &target));
        let mut it =
            Partition { replicas: [&target[..], &removing].concat(), adding, removing, ..old.clone() };
        if completes(&it, &old.isr, min_isr(image, topic)?) {
            (it.replicas, it.adding, it.removing) = (target, Vec::new(), Vec::new());
        }
        ensure_eq!((&new.replicas, &new.adding, &new.removing), (&it.replicas, &it.adding, &it.removing));
    }
    Ok(())
}

/// Cancelling a reassignment that has just started would restore the order of the replicas.
fn check_original_order(node: &Node, name: &str, [old, new]: [&Partition; 2]) -> Checked {
    if old.is_moving() || !new.is_moving() {
        return Ok(());
    }
    let topics = vec![(name.to_owned(), vec![ReassignedPartition { index: 0, replicas: None }])];
    let request = ReassignPartitions { topics, allow_factor_change: true };
    let mut image = node.image().clone();
    for record in node.controller.reassign_partitions(&request).required()?.records {
        image.replay(image.end(), &record).required()?;
    }
    let restored = image.topic_named(name).required()?.partition(PartitionIndex(0)).required()?;
    ensure_eq!((&restored.replicas, restored.is_moving()), (&old.replicas, false));
    Ok(())
}

/// A cancellation restores the original replicas, unless too few of them have the committed records.
fn check_cancellation(
    image: &ClusterImage,
    topic: &str,
    [old, new]: [&Partition; 2],
    is_accepted: bool,
) -> Checked {
    let (original, complete) = (without(&old.replicas, &old.adding), [&old.isr[..], &old.elr].concat());
    let is_safe = without(&complete, &old.adding).len() >= min_isr(image, topic)?.min(original.len())
        || complete.iter().chain(&old.last_known_elr).all(|id| original.contains(id));
    if is_safe || !allows_unclean_election(image, topic) {
        ensure_eq!(is_accepted, is_safe && old.is_moving(), "the cancellation has a wrong result: {old:?}");
    }
    let is_restored = new.replicas.len() == original.len() && without(&original, &new.replicas).is_empty();
    ensure!(!is_accepted || is_restored, "the cancellation of {old:?} gives {new:?}");
    Ok(())
}

/// Checks that a config change adds no ELR members, and empties the ELR of partitions whose leader can
/// commit.
pub(super) fn configure(node: &mut Node, name: Option<usize>, min_isr: u8, unclean: bool) -> Checked {
    let set = |name: &str, value: String| AlteredConfig {
        name: name.to_owned(),
        operation: AlteredConfig::SET,
        value: Some(value),
    };
    let configs = vec![
        set("min.insync.replicas", min_isr.to_string()),
        set("unclean.leader.election.enable", unclean.to_string()),
    ];
    let kind = if name.is_some() { ResourceKind::Topic } else { ResourceKind::Broker }.code();
    let named = name.map_or("", |name| NAMES[name]);
    let resource = AlteredResource { kind, name: named.to_owned(), configs };
    let before = node.image().clone();
    let decision = node.decide(|controller, validate_only| {
        controller.alter_configs(&AlterConfigs {
            resources: vec![resource.clone()],
            replaces: false,
            validate_only,
        })
    })?;
    let outcome = node.append(decision)?.remove(0);
    ensure_eq!(outcome.is_ok(), name.is_none() || before.topic_named(named).is_some(), "{outcome:?}");
    if let Some(topic) = node.image().topic_named(named) {
        let commits = |partition: &Partition| {
            let factor = partition.replicas.len() - partition.adding.len();
            partition.leader.is_some() && partition.isr.len() >= factor.min(min_isr.into())
        };
        ensure!(topic.partitions.values().all(|partition| !commits(partition) || partition.elr.is_empty()));
    }
    for PartitionChange { topic, before, after, .. } in node.image().changes_since(&before).partitions {
        let (before, after) = (before.required()?, after.required()?);
        ensure!(after.elr.iter().all(|id| before.elr.contains(id)), "{topic}: {after:?}");
        // A config change runs the elections of all topics, each under its own config.
        let unclean = allows_unclean_election(node.image(), &topic);
        // A failover in the middle of a registration can leave the only replica available and without
        // leadership.
        let is_last_leader = before.elr.is_empty() && after.replicas == before.last_known_elr;
        let was_eligible = after.isr.iter().all(|id| before.elr.contains(id));
        // The ISR may replace a missing or inactive leader, and one that a completed reassignment removes.
        let may_lead = |id| after.is_replica(id) && node.image().broker(id).is_some_and(|it| it.is_active());
        let is_replaced =
            !before.leader.is_some_and(may_lead) && after.isr.iter().all(|id| before.isr.contains(id));
        ensure!(
            unclean || after.leader == before.leader || is_replaced || was_eligible || is_last_leader,
            "{before:?}, {after:?}"
        );
    }
    Ok(())
}

pub(super) fn create(node: &mut Node, topic: NewTopic) -> Checked {
    let before = node.image().clone();
    let decision = node.decide(|controller, validate_only| {
        let request = CreateTopics { topics: vec![topic.clone()], validate_only };
        controller.create_topics(&request, &mut Permits::unlimited())
    })?;
    let outcomes = node.append(decision)?;
    match &outcomes[0].1 {
        Ok(created) => {
            let made = node.image().topic_named(&topic.name).required()?;
            ensure_eq!((made.id, made.partitions.len() as i32), (created.id, created.partitions));
            ensure_eq!(made.replication_factor() as i16, created.replication_factor);
            ensure!(made.partitions.values().all(|partition| partition.leader.is_some()));
        }
        Err(_) => ensure_eq!(node.image(), &before, "a rejected request changes nothing"),
    }
    Ok(())
}

/// A topic with the default settings.
pub(super) fn new_topic(node: &mut Node, name: &str) -> NewTopic {
    let draws = TopicDraws { id: [node.unique(), 1], start: 0 };
    NewTopic {
        name: name.into(),
        partitions: -1,
        replication_factor: -1,
        assignments: Vec::new(),
        configs: Vec::new(),
        draws,
    }
}

pub(super) fn delete(node: &mut Node, name: &str) -> Checked {
    let topic = TopicToDelete { name: Some(name.to_owned()), id: TopicId::default() };
    let existed = node.image().topic_named(name).is_some();
    let decision = node.controller.delete_topics(&[topic], &mut Permits::unlimited()).required()?;
    let is_protected = existed && name.starts_with("__");
    ensure_eq!(decision.records.len(), usize::from(existed && !is_protected));
    ensure_eq!(node.append(decision)?[0].outcome.is_ok(), existed && !is_protected);
    if is_protected {
        return Ok(());
    }
    ensure!(node.image().topic_named(name).is_none());
    ensure!(node.image().overrides(&ConfigResource::topic(name)).is_empty());
    Ok(())
}

pub(super) fn grow(node: &mut Node, name: &str, count: i32, start: u64) -> Checked {
    let more = MorePartitions { name: name.to_owned(), count, assignments: None, start };
    let before = node.image().clone();
    let decision = node.decide(|controller, validate_only| {
        let request = CreatePartitions { topics: vec![more.clone()], validate_only };
        controller.create_partitions(&request, &mut Permits::unlimited())
    })?;
    match node.append(decision)?.remove(0).1 {
        Ok(()) => {
            let topic = node.image().topic_named(name).required()?;
            ensure_eq!(topic.partitions.len() as i32, count);
            let [first, last] = [0, count - 1].map(|index| topic.partition(PartitionIndex(index)));
            let (first, last) = (first.required()?, last.required()?);
            ensure_eq!(last.replicas.len(), without(&first.replicas, &first.adding).len());
        }
        Err(_) => ensure_eq!(node.image(), &before, "a rejected request changes nothing"),
    }
    Ok(())
}
