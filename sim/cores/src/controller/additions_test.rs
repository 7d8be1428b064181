//! Every outage of a partition to which a reassignment is adding broker 3: each fate of each original
//! replica, with every order of returning brokers. After each return, the model triggers every election that
//! needs no operator.

use super::elections::respond;
use super::node::FIRST_DISK;
use super::partitions::new_topic;
use super::{Node, Step, apply};
use crate::check::{Checked, Required};
use controller::*;
use model::time::Duration;
use model::{BrokerId, PartitionIndex, PartitionKey};

const ADDED: BrokerId = BrokerId(3);
const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
/// The acknowledged records, as the epoch of each.
const ACKNOWLEDGED: &[i32] = &[0; 4];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fate {
    /// The broker stops with all its records, and registers as intact.
    Stopped,
    /// The broker loses power, and keeps this many records.
    PowerLoss(usize),
    Wiped,
}

const FATES: [Fate; 4] = [Fate::Stopped, Fate::PowerLoss(4), Fate::PowerLoss(1), Fate::Wiped];

#[derive(Clone, Copy, Debug)]
struct Outage {
    has_elr: bool,
    is_unclean: bool,
    /// The fate of broker 1, which leads.
    leader: Fate,
    /// The fate of broker 2, if it has a replica.
    follower: Option<Fate>,
    /// The number of records that broker 3 has copied, or `None` if the reassignment starts in the outage.
    copied: Option<usize>,
    order: [i32; 3],
}

impl Outage {
    fn fate(&self, id: i32) -> Option<Fate> {
        [Some(self.leader), self.follower, None][id as usize - 1]
    }

    fn log(&self, id: BrokerId) -> &'static [i32] {
        match self.fate(id.0) {
            Some(Fate::Stopped) => ACKNOWLEDGED,
            Some(Fate::PowerLoss(kept)) => &ACKNOWLEDGED[..kept],
            Some(Fate::Wiped) => &[],
            None => &ACKNOWLEDGED[..self.copied.filter(|_| id == ADDED).unwrap_or(0)],
        }
    }

    fn originals(&self) -> Vec<i32> {
        [1, 2].into_iter().filter(|id| self.fate(*id).is_some()).collect()
    }
}

fn reassign() -> Step {
    Step::Reassign { name: 0, brokers: Some(vec![ADDED.0]) }
}

/// A controller that has fenced all brokers.
fn fence_all(outage: Outage) -> Checked<(Node, PartitionKey)> {
    let settings = Settings {
        node: BrokerId(1),
        num_partitions: 1,
        default_replication_factor: Some(1),
        fixed: [("min.insync.replicas".into(), "1".into())].into(),
        session_timeout: Duration::from_secs(3600),
        delete_topics: true,
        leader_balance: Some(Duration::from_secs(1)),
    };
    let mut node = Node::new(settings, 100)?;
    for id in 1..=3 {
        node.register(id, false, None)?;
        apply(&mut node, &Step::Unfence(id))?;
    }
    let name = features::ELIGIBLE_LEADER_REPLICAS.to_owned();
    let updates =
        vec![FeatureUpdate { name, level: outage.has_elr.into(), direction: Some(Direction::Down) }];
    apply(&mut node, &Step::Features(UpdateFeatures { updates, validate_only: false }))?;
    let mut topic = new_topic(&mut node, "a");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: outage.originals() }];
    super::partitions::create(&mut node, topic)?;
    apply(&mut node, &Step::Configure { name: Some(0), min_isr: 2, unclean: outage.is_unclean })?;
    if outage.copied.is_some() {
        apply(&mut node, &reassign())?;
    }
    let key = node.image().topic_named("a").required()?.key(PartitionIndex(0));
    for id in [2, 1, 3] {
        apply(&mut node, &Step::FoundDead(id))?;
        ensure!(leader(&node, key) != Some(ADDED), "fencing broker {id} elects the added replica");
    }
    apply(&mut node, &reassign())?;
    Ok((node, key))
}

fn leader(node: &Node, key: PartitionKey) -> Option<BrokerId> {
    node.image().partition(key)?.leader
}

fn elect_without_operator(node: &mut Node, outage: Outage) -> Checked {
    apply(node, &reassign())?;
    for unclean in [false, outage.is_unclean] {
        apply(node, &Step::Configure { name: Some(0), min_isr: 2, unclean })?;
    }
    apply(node, &Step::Elect { unclean: false })?;
    apply(node, &Step::AdvanceTime(2))?;
    let mut recoveries = node.controller.recoveries();
    recoveries.iter_mut().for_each(|it| respond(it, |id| Some((outage.log(id), false))));
    node.append_unclean(node.controller.recover(&recoveries).required()?)?;
    Ok(())
}

/// An operator's request elects the longest available log, whatever its role.
fn check_request(node: &Node, outage: Outage, returned: &[i32]) -> Checked {
    let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
    let mut recoveries = node.controller.recoveries_for(&request);
    recoveries.iter_mut().for_each(|it| respond(it, |id| Some((outage.log(id), false))));
    let records = node.controller.elect_leaders(&request, &recoveries).required()?.records;
    let elected = records.iter().find_map(|record| match record {
        records::metadata::MetadataRecord::PartitionChange(change) => Some(BrokerId(change.leader)),
        _ => None,
    });
    let replicas = returned.iter().filter(|id| **id == ADDED.0 || outage.fate(**id).is_some());
    ensure_eq!(
        elected.map(|id| outage.log(id).len()),
        replicas.map(|id| outage.log(BrokerId(*id)).len()).max()
    );
    Ok(())
}

/// Returns the first leader that is elected without an operator.
fn run(outage: Outage) -> Checked<Option<BrokerId>> {
    let (mut node, key) = fence_all(outage)?;
    for (position, id) in outage.order.into_iter().enumerate() {
        let (returned, fate) = (&outage.order[..=position], outage.fate(id));
        let disk = FIRST_DISK + u64::from(fate == Some(Fate::Wiped));
        node.register_with_disk(id, fate == Some(Fate::Stopped), None, disk)?;
        apply(&mut node, &Step::Unfence(id))?;
        elect_without_operator(&mut node, outage)?;
        let Some(leader) = leader(&node, key) else {
            check_request(&node, outage, returned)?;
            continue;
        };
        let is_worse = |id: &i32| {
            let is_shorter = outage.log(BrokerId(*id)).len() < outage.log(ADDED).len();
            returned.contains(id) && (is_shorter || outage.fate(*id) == Some(Fate::Wiped))
        };
        ensure!(leader != ADDED || outage.originals().iter().all(is_worse), "the added replica is elected");
        return Ok(Some(leader));
    }
    ensure!(outage.leader == Fate::Wiped, "no replica is elected although the last leader has its disk");
    Ok(None)
}

fn check_all(has_elr: bool, is_unclean: bool) {
    let mut leaders = std::collections::BTreeSet::new();
    for leader in FATES {
        for follower in FATES.map(Some).into_iter().chain([None]) {
            for (copied, order) in [None, Some(2)].into_iter().flat_map(|it| ORDERS.map(|order| (it, order)))
            {
                let outage = Outage { has_elr, is_unclean, leader, follower, copied, order };
                leaders.extend(run(outage).unwrap_or_else(|it| panic!("{outage:?}: {it:?}")));
            }
        }
    }
    assert!(leaders.contains(&BrokerId(1)), "{leaders:?}");
    assert!(!has_elr || leaders.contains(&ADDED), "the added replica never has the best log");
}

#[test]
fn added_replica_is_elected_only_if_it_is_better_than_every_original_replica() {
    check_all(true, false);
}

#[test]
fn added_replica_waits_for_the_original_replicas_despite_unclean_elections() {
    check_all(true, true);
}

#[test]
fn added_replica_waits_for_the_original_replicas_without_elr() {
    check_all(false, false);
    check_all(false, true);
}
