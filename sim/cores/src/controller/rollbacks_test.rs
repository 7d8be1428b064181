//! Three replicas that stop, of which any may be discarded or rolled back, with every order of return. The
//! model plays the brokers and checks each elected log.

use super::elections::respond;
use super::partitions::new_topic;
use super::{Node, Step, apply};
use crate::check::{Checked, Required};
use controller::*;
use model::time::Duration;
use model::{BrokerId, PartitionIndex, PartitionKey};

const IDS: [i32; 3] = [1, 2, 3];
const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
/// The acknowledged records, as the epoch of each.
const ACKNOWLEDGED: &[i32] = &[0, 0, 0, 2, 2];
/// The log of a replica that was out of sync.
const LAGGING: &[i32] = &[0, 0, 0];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    Intact,
    /// The broker reports the replica: it is discarded, or is a copy from an earlier broker epoch.
    Reported(&'static [i32]),
    /// A copy from the registered broker epoch, which looks like a kill.
    Unnoticed,
}

const DISCARDED: Fate = Fate::Reported(&[]);
const SHORTENED: Fate = Fate::Reported(&[0, 0]);
/// The copy has a record that was truncated later.
const DIVERGED: Fate = Fate::Reported(&[0, 0, 1]);
const FATES: [Fate; 5] = [Fate::Intact, DISCARDED, SHORTENED, DIVERGED, Fate::Unnoticed];

#[derive(Clone, Copy, Debug)]
struct Outage {
    has_elr: bool,
    allows_unclean: bool,
    min_isr: usize,
    /// Whether broker 3 had left the ISR.
    has_lagging: bool,
    /// Whether the brokers shut down cleanly, the last leader being broker 2. Otherwise they are killed
    /// together, and the controller fences none.
    is_clean: bool,
    /// Whether the controller's wait for absent replicas ends before the next broker returns.
    is_slow: bool,
    fates: [Fate; 3],
    order: [i32; 3],
}

impl Outage {
    fn fate(&self, id: BrokerId) -> Fate {
        self.fates[id.0 as usize - 1]
    }

    fn log(&self, id: BrokerId) -> &'static [i32] {
        match self.fate(id) {
            Fate::Intact if self.has_lagging && id.0 == 3 => LAGGING,
            Fate::Intact => ACKNOWLEDGED,
            Fate::Reported(log) => log,
            Fate::Unnoticed => &[0],
        }
    }

    fn count(&self, matches: impl Fn(Fate) -> bool) -> usize {
        self.fates.into_iter().filter(|fate| matches(*fate)).count()
    }

    fn has_complete_log(&self) -> bool {
        IDS.into_iter().any(|id| self.log(BrokerId(id)) == ACKNOWLEDGED)
    }

    /// Whether the cluster has enough evidence to keep every record that still has a copy.
    fn is_safe(&self) -> bool {
        let damaged = self.count(|fate| fate != Fate::Intact);
        let is_noticed = !self.fates.contains(&Fate::Unnoticed);
        let is_compared = self.has_elr && (!self.is_slow || damaged < self.min_isr);
        !self.allows_unclean && self.has_complete_log() && (is_noticed || (is_compared && damaged == 1))
    }
}

struct Cluster {
    outage: Outage,
    node: Node,
    key: PartitionKey,
    up: Vec<BrokerId>,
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
        topic.configs = vec![
            ("min.insync.replicas".to_owned(), Some(outage.min_isr.to_string())),
            ("unclean.leader.election.enable".to_owned(), Some(outage.allows_unclean.to_string())),
        ];
        super::partitions::create(&mut node, topic)?;
        let key = node.image().topic_named("a").required()?.key(PartitionIndex(0));
        for id in [3, 1, 2].into_iter().filter(|id| outage.is_clean || (outage.has_lagging && *id == 3)) {
            apply(&mut node, &Step::FoundDead(id))?;
        }
        Ok(Cluster { outage, node, key, up: Vec::new() })
    }

    fn leader(&self) -> Checked<Option<BrokerId>> {
        Ok(self.node.image().partition(self.key).required()?.leader.filter(|id| self.up.contains(id)))
    }

    fn start(&mut self, broker: BrokerId) -> Checked {
        let fate = self.outage.fate(broker);
        self.node.register(broker.0, self.outage.is_clean && fate == Fate::Intact, None)?;
        if let Fate::Reported(_) = fate {
            let request =
                LoseReplicas { broker, epoch: self.node.epoch_of(broker.0), partitions: [self.key].into() };
            let mut confirmed = self.node.controller.open_log_queries(&request);
            confirmed.retain(|query| self.up.contains(&query.broker.id));
            let decision = self.node.controller.lose_replicas(&request, &confirmed).required()?;
            self.node.lost = Some(broker);
            self.node.append(decision)?;
            // The mark must outlast a clean restart, after which the broker reports nothing.
            self.node.register(broker.0, true, None)?;
        }
        apply(&mut self.node, &Step::Unfence(broker.0))?;
        self.up.push(broker);
        Ok(())
    }

    fn elect(&mut self, is_requested: bool) -> Checked {
        let (controller, request) =
            (&self.node.controller, ElectLeaders { kind: ElectionKind::Unclean, partitions: None });
        let mut recoveries =
            if is_requested { controller.recoveries_for(&request) } else { controller.recoveries() };
        recoveries.retain(|recovery| self.outage.is_slow || !recovery.awaits_others);
        for recovery in &mut recoveries {
            respond(recovery, |id| self.up.contains(&id).then(|| (self.outage.log(id), false)));
        }
        if is_requested {
            self.node.append_unclean(controller.elect_leaders(&request, &recoveries).required()?)?;
        } else {
            self.node.append_unclean(controller.recover(&recoveries).required()?)?;
        }
        Ok(())
    }

    fn check_automatic_leader(&self, leader: BrokerId) -> Checked {
        let (outage, log) = (&self.outage, self.outage.log(leader));
        ensure!(!outage.is_safe() || log == ACKNOWLEDGED, "broker {leader} leads with {log:?}");
        let is_reported = |id: &BrokerId| matches!(outage.fate(*id), Fate::Reported(_));
        if is_reported(&leader) {
            let is_compared = self.up.iter().any(|id| !is_reported(id));
            let has_no_other = self.up.len() == IDS.len() && self.up.iter().all(is_reported);
            ensure!(
                is_compared || has_no_other,
                "the incomplete replica {leader} leads without a comparison"
            );
        }
        Ok(())
    }
}

/// Returns whether the partition has needed an operator.
fn run(outage: Outage) -> Checked<bool> {
    let mut cluster = Cluster::after(outage)?;
    for id in outage.order {
        cluster.start(BrokerId(id))?;
        cluster.elect(false)?;
        if let Some(leader) = cluster.leader()? {
            cluster.check_automatic_leader(leader)?;
            return Ok(false);
        }
    }
    let has_doubt = outage.fates.contains(&DISCARDED) || outage.fates.contains(&DIVERGED);
    let has_enough_copies = outage.count(|fate| fate != Fate::Intact) < outage.min_isr;
    ensure!(has_doubt && !has_enough_copies, "the partition needs an operator without a reason");
    cluster.elect(true)?;
    let elected = outage.log(cluster.leader()?.required()?);
    ensure!(!outage.has_complete_log() || elected == ACKNOWLEDGED, "the operator gets {elected:?}");
    Ok(true)
}

/// Returns the number of outages that have needed an operator.
fn check_all(has_elr: bool, allows_unclean: bool, is_clean: bool) -> usize {
    let mut requested = 0;
    for case in 0..8 * 125 * ORDERS.len() {
        let (flags, disks, order) = (case % 8, case / 8 % 125, ORDERS[case / 8 / 125]);
        let fates = [1, 5, 25].map(|unit| FATES[disks / unit % 5]);
        let (min_isr, has_lagging, is_slow) = (1 + (flags & 1), flags & 2 != 0, flags & 4 != 0);
        let outage =
            Outage { has_elr, allows_unclean, min_isr, has_lagging, is_clean, is_slow, fates, order };
        requested += usize::from(run(outage).unwrap_or_else(|it| panic!("{outage:?}: {it:?}")));
    }
    requested
}

#[test]
fn older_copy_truncates_no_complete_replica_after_a_clean_shutdown() {
    assert!(check_all(true, false, true) > 200);
}

#[test]
fn older_copy_truncates_no_complete_replica_after_a_kill() {
    assert!(check_all(true, false, false) > 200);
}

#[test]
fn reported_copy_truncates_no_complete_replica_without_elr() {
    assert!(check_all(false, false, true) > 200);
}

#[test]
fn unclean_election_of_a_reported_copy_waits_for_another_replica() {
    assert_eq!(check_all(true, true, true), 0);
}
