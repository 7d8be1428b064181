//! Every outage of three replicas of a durable partition: each fate of each disk, with every order of
//! returning brokers, with and without ELR. The model plays the brokers and checks each elected log.

use super::elections::respond;
use super::node::FIRST_DISK;
use super::partitions::new_topic;
use super::{Node, Step, apply};
use crate::check::{Checked, Required};
use controller::*;
use model::time::Duration;
use model::{BrokerId, DirectoryId, PartitionIndex, PartitionKey};

const IDS: [i32; 3] = [1, 2, 3];
const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
/// The acknowledged records, as the epoch of each.
const ACKNOWLEDGED: &[i32] = &[0, 0, 0, 2, 2];
/// The log of a replica that was out of sync, and has a record of a deposed leader.
const STALE: &[i32] = &[0, 0, 1];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    Intact,
    /// The log cannot be opened, and at most this many records are valid.
    Corrupt(usize),
    Wiped,
}

#[derive(Clone, Copy, Debug)]
struct Outage {
    has_elr: bool,
    min_isr: usize,
    /// Whether broker 3 had left the ISR.
    has_stale: bool,
    /// Whether the brokers were killed, so that they register as intact.
    is_kill: bool,
    /// Whether the controller fences the brokers before the first one returns.
    is_fenced: bool,
    fates: [Fate; 3],
    order: [i32; 3],
}

struct Replica {
    log: &'static [i32],
    is_up: bool,
    is_closed: bool,
}

struct Cluster {
    node: Node,
    key: PartitionKey,
    replicas: [Replica; 3],
}

impl Cluster {
    fn after(outage: Outage) -> Checked<Cluster> {
        let settings = Settings {
            node: BrokerId(1),
            num_partitions: 1,
            default_replication_factor: Some(1),
            fixed: [("min.insync.replicas".into(), "1".into())].into(),
            session_timeout: Duration::from_secs(9),
            delete_topics: true,
            leader_balance: None,
        };
        let mut node = Node::new(settings, 100)?;
        for id in IDS {
            node.register(id, false, None)?;
            apply(&mut node, &Step::Unfence(id))?;
        }
        let name = features::ELIGIBLE_LEADER_REPLICAS.to_owned();
        let updates =
            vec![FeatureUpdate { name, level: outage.has_elr.into(), direction: Some(Direction::Down) }];
        apply(&mut node, &Step::Features(UpdateFeatures { updates, validate_only: false }))?;
        let mut topic = new_topic(&mut node, "a");
        topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: IDS.to_vec() }];
        topic.configs = vec![("min.insync.replicas".to_owned(), Some(outage.min_isr.to_string()))];
        super::partitions::create(&mut node, topic)?;
        let key = node.image().topic_named("a").required()?.key(PartitionIndex(0));
        for id in [3, 1, 2].into_iter().filter(|id| outage.is_fenced || (outage.has_stale && *id == 3)) {
            apply(&mut node, &Step::FoundDead(id))?;
        }
        let replicas = [0, 1, 2].map(|at| {
            let log = if outage.has_stale && at == 2 { STALE } else { ACKNOWLEDGED };
            let (log, is_closed) = match outage.fates[at] {
                Fate::Intact => (log, false),
                Fate::Corrupt(valid) => (&log[..valid.min(log.len())], true),
                Fate::Wiped => (&log[..0], false),
            };
            Replica { log, is_up: false, is_closed }
        });
        Ok(Cluster { node, key, replicas })
    }

    fn replica(&mut self, id: BrokerId) -> &mut Replica {
        &mut self.replicas[id.0 as usize - 1]
    }

    fn partition(&self) -> Checked<Partition> {
        Ok(Partition::clone(self.node.image().partition(self.key).required()?))
    }

    /// The log of the leader, if it is serving.
    fn served(&mut self) -> Checked<Option<&'static [i32]>> {
        let leader = self.partition()?.leader.map(|id| self.replica(id));
        Ok(leader.filter(|it| it.is_up && !it.is_closed).map(|it| it.log))
    }

    /// Each closed log is reported, and is repaired if the controller permits that.
    fn report(&mut self) -> Checked {
        for broker in IDS.map(BrokerId) {
            if !(self.replica(broker).is_up && self.replica(broker).is_closed) {
                continue;
            }
            let request =
                LoseReplicas { broker, epoch: self.node.epoch_of(broker.0), partitions: [self.key].into() };
            let mut confirmed = self.node.controller.open_log_queries(&request);
            confirmed.retain(|query| {
                let replica = self.replica(query.broker.id);
                replica.is_up && replica.is_closed == query.closed_in.is_some()
            });
            let decision = self.node.controller.lose_replicas(&request, &confirmed).required()?;
            self.node.lost = Some(broker);
            if self.node.append(decision)?.remove(0).1.is_ok() {
                ensure_eq!(self.served()?, Some(ACKNOWLEDGED), "a repair begins without a complete leader");
                self.replica(broker).is_closed = false;
            }
        }
        Ok(())
    }

    /// Compares the logs and elects a leader, without waiting for the brokers that are down.
    fn elect(&mut self, is_requested: bool) -> Checked {
        let (before, request) =
            (self.partition()?, ElectLeaders { kind: ElectionKind::Unclean, partitions: None });
        let controller = &self.node.controller;
        let mut recoveries =
            if is_requested { controller.recoveries_for(&request) } else { controller.recoveries() };
        for recovery in &mut recoveries {
            respond(recovery, |id| {
                Some(&self.replicas[id.0 as usize - 1]).filter(|it| it.is_up).map(|it| (it.log, it.is_closed))
            });
        }
        if is_requested {
            self.node.append_unclean(controller.elect_leaders(&request, &recoveries).required()?)?;
        } else {
            self.node.append_unclean(controller.recover(&recoveries).required()?)?;
        }
        if let Some(leader) =
            self.partition()?.leader.filter(|id| before.directory(*id) == Some(DirectoryId::LOST))
        {
            self.replica(leader).is_closed = false;
        }
        Ok(())
    }
}

/// Returns whether the partition has needed an operator.
fn run(outage: Outage) -> Checked<bool> {
    let mut cluster = Cluster::after(outage)?;
    for id in outage.order {
        let is_wiped = outage.fates[id as usize - 1] == Fate::Wiped;
        cluster.node.register_with_disk(
            id,
            outage.is_kill && !is_wiped,
            None,
            FIRST_DISK + u64::from(is_wiped),
        )?;
        apply(&mut cluster.node, &Step::Unfence(id))?;
        cluster.replica(BrokerId(id)).is_up = true;
        for step in [true, false].repeat(3) {
            if step {
                cluster.elect(false)?
            } else {
                cluster.report()?
            }
            let served = cluster.served()?;
            ensure!(served.is_none_or(|log| log == ACKNOWLEDGED), "the leader has {served:?}");
        }
    }
    if cluster.served()?.is_some() {
        ensure!(cluster.replicas.iter().all(|it| !it.is_closed), "a replica is not repaired");
        return Ok(false);
    }
    // The stale log may diverge beyond what the last leader's prefix shows.
    let damaged = outage.fates.iter().filter(|fate| **fate != Fate::Intact).count();
    ensure!(damaged >= outage.min_isr || outage.has_stale, "a complete replica is not elected");
    cluster.elect(true)?;
    let elected = cluster.served()?.required()?;
    for other in cluster.replicas.iter().map(|it| it.log) {
        ensure!(
            other != ACKNOWLEDGED || elected == other,
            "{elected:?} is elected instead of a complete log"
        );
        ensure!(
            other == elected || !other.starts_with(elected),
            "{elected:?} is elected instead of {other:?}"
        );
    }
    Ok(true)
}

fn check_all(has_elr: bool, is_kill: bool) {
    let (mut automatic, mut requested) = (0, 0);
    for case in 0..2 * 2 * 2 * 27 * ORDERS.len() {
        let (flags, disks, order) = (case % 8, case / 8 % 27, ORDERS[case / 8 / 27]);
        // The valid prefixes differ between the brokers, and change with the other parameters.
        let fate = |at: u32| {
            [Fate::Intact, Fate::Corrupt([1, 4, 5][(at as usize + case) % 3]), Fate::Wiped]
                [disks / 3usize.pow(at) % 3]
        };
        let (min_isr, has_stale, is_fenced) = (1 + (flags & 1), flags & 2 != 0, flags & 4 != 0);
        let outage =
            Outage { has_elr, min_isr, has_stale, is_kill, is_fenced, fates: [0, 1, 2].map(fate), order };
        *if run(outage).unwrap_or_else(|it| panic!("{outage:?}: {it:?}")) {
            &mut requested
        } else {
            &mut automatic
        } += 1;
    }
    assert!(automatic > 200 && requested > 200, "{automatic} automatic and {requested} requested elections");
}

#[test]
fn no_record_is_lost_without_an_operator_after_a_power_loss() {
    check_all(true, false);
}

#[test]
fn no_record_is_lost_without_an_operator_after_a_kill() {
    check_all(true, true);
}

/// Without ELR, the controller does not distinguish a kill from a power loss.
#[test]
fn no_record_is_lost_without_an_operator_or_elr() {
    check_all(false, false);
}
