//! The operator of a dynamic quorum (KIP-853). It adds observers and removes voters, also the leader, and
//! does not wait until the quorum is healthy. If the controllers have auto-join, it adds none of them.

mod registrations;

use super::{Client, REQUEST_MS, Session, call, connect_to_controller};
use crate::workload::code;
use model::BrokerId;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, ReplicaState, RequestedPartitionData, RequestedTopicData,
};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::messages::update_raft_voter::{self, KRaftVersionFeature, UpdateRaftVoterRequest};
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::quorum::voter_files::{Replica, Voters, list};
use sim_checkers::checkers::quorum::voter_sets::Observed;
use sim_scenario::ports::CONTROLLER_PORT;
use sim_scenario::scenario::dynamic_quorum::AUTO_JOIN;
use sim_scenario::scenario::security::ADMIN;

/// The first DescribeQuorum version with directory IDs.
const DIRECTORIES_FROM: i16 = 2;
/// The first AddRaftVoter version whose response need not wait for the commit.
const EARLY_RESPONSE_FROM: i16 = 1;
const RETRY_MS: u64 = 300;

/// A DescribeQuorum response.
struct Quorum {
    leader: i32,
    epoch: i32,
    voters: Voters,
    /// The observers that are controllers. One may be listed with the ID of a directory that was replaced.
    spares: Vec<Replica>,
    /// The voters that have not fetched up to the high watermark.
    lagging: Vec<Replica>,
    /// Whether a log ends above the high watermark, so that the voter set may be uncommitted.
    has_uncommitted: bool,
}

pub(super) async fn run(mut client: Client, number: u32) {
    // An election would suspend the time limits of the audit phase.
    if number % 2 == 1 || controllers(&client).is_empty() {
        return;
    }
    client.user = ADMIN;
    while !client.over() {
        client.next_operation().await;
        let Some((mut session, quorum)) = describe(&mut client).await else { continue };
        if client.settings().vary_requests && client.stream.chance(300_000) {
            update(&mut client, &quorum).await;
        }
        if client.settings().unregister_controllers {
            registrations::change(&mut client, &mut session, quorum.leader).await;
        }
        // Controllers join only once per fetch timeout, so frequent removals would leave one voter.
        if has_auto_join(&client) && client.stream.chance(750_000) {
            continue;
        }
        // Later changes rely on a description that is out of date, so they also test the leader's checks.
        for _ in 0..client.stream.between(1, 3) {
            let adds = !has_auto_join(&client) && client.stream.chance(550_000);
            let choices = if adds { quorum.spares.clone() } else { removable(&client, &quorum) };
            if let Some(replica) = client.stream.pick(&choices).copied() {
                let waits = client.stream.chance(700_000);
                if change(&client, &mut session, replica, adds, waits).await.is_none() {
                    break;
                }
            }
        }
    }
}

/// Reports the voters of a healthy cluster and returns their node IDs, or the step that did not complete.
/// With `makes_changes`, it first removes the voters that have lost their disks, and adds and removes one.
/// With auto-join, it only removes one, and waits until all controllers are voters.
pub(crate) async fn settle_voters(mut client: Client, makes_changes: bool) -> Result<Vec<i32>, String> {
    let auto_joins = has_auto_join(&client);
    let (mut must_add, mut must_remove) = (makes_changes && !auto_joins, makes_changes);
    let mut must_unregister = client.settings().unregister_controllers;
    let mut waits_for = "a description of the quorum".to_owned();
    while !client.over() {
        client.rest_ms(RETRY_MS).await;
        let began = client.true_now();
        let Some((mut session, quorum)) = describe(&mut client).await else { continue };
        if must_unregister {
            waits_for = "the registrations of the controllers".to_owned();
            must_unregister = registrations::settle(&client, quorum.leader).await.is_none();
            continue;
        }
        if auto_joins && quorum.voters.len() < controllers(&client).len() {
            waits_for = format!("the other controllers to join the voters {}", list(&quorum.voters));
            continue;
        }
        // A removal that returned an error may have left one voter, which cannot be removed.
        must_add |= must_remove && quorum.voters.len() == 1;
        let is_lost = |voter: &Replica| client.context.wiped.contains(&voter.0.0);
        let lost = quorum.lagging.iter().copied().find(is_lost).filter(|_| makes_changes && !auto_joins);
        let (adds, choices) = match lost {
            Some(lost) => (false, vec![lost]),
            None if !quorum.lagging.is_empty() => {
                waits_for = format!("the voters {} to catch up", list(&Voters::from_iter(quorum.lagging)));
                continue;
            }
            None if auto_joins && quorum.has_uncommitted => {
                waits_for = format!("the commit of the voters {}", list(&quorum.voters));
                continue;
            }
            None if must_add && quorum.voters.len() < controllers(&client).len() => (true, quorum.spares),
            None if must_add || must_remove => (false, removable(&client, &quorum)),
            None => {
                let ids = quorum.voters.iter().map(|(id, _)| id.0).collect();
                client.observed(began, Observation::Voters(Observed::Described(quorum.voters)));
                if auto_joins {
                    let joined = controllers(&client).into_iter().map(BrokerId).collect();
                    client.observed(began, Observation::Voters(Observed::AutoJoined(joined)));
                }
                return Ok(ids);
            }
        };
        let step = if adds { "an addition to" } else { "a removal from" };
        waits_for = format!("{step} the voters {}", list(&quorum.voters));
        if let Some(replica) = client.stream.pick(&choices).copied()
            && change(&client, &mut session, replica, adds, true).await == Some(true)
        {
            *(if adds { &mut must_add } else { &mut must_remove }) = false;
        }
    }
    Err(format!("the operator still waits for {waits_for}"))
}

fn controllers(client: &Client) -> Vec<i32> {
    client.recorder().conditions(|run| run.dynamic_controllers.clone())
}

fn has_auto_join(client: &Client) -> bool {
    client.recorder().conditions(|run| run.configs.get(AUTO_JOIN).is_some_and(|value| value == "true"))
}

/// The voters that the operator may remove. If a node may lose its disk, two others always stay, so that a
/// majority survives.
fn removable(client: &Client, quorum: &Quorum) -> Vec<Replica> {
    let (ids, wiped) = (controllers(client), &client.context.wiped);
    let kept = ids.iter().filter(|id| !wiped.contains(id)).take(if wiped.is_empty() { 0 } else { 2 });
    quorum.voters.iter().copied().filter(|(id, _)| kept.clone().all(|kept| *kept != id.0)).collect()
}

async fn describe(client: &mut Client) -> Option<(Session, Quorum)> {
    let mut session = Session::open(client).await?;
    let partitions = vec![RequestedPartitionData { partition_index: 0 }];
    let topics = vec![RequestedTopicData { topic_name: "__cluster_metadata".into(), partitions }];
    let response = call(client, &mut session, DIRECTORIES_FROM, &DescribeQuorumRequest { topics }).await?;
    let state = response.topics.first()?.partitions.first().filter(|state| state.error_code == 0)?;
    let key = |replica: &ReplicaState| (BrokerId(replica.replica_id), replica.replica_directory_id);
    let (voters, controllers) = (state.current_voters.iter(), controllers(client));
    let quorum = Quorum {
        leader: state.leader_id,
        epoch: state.leader_epoch,
        voters: voters.clone().map(key).collect(),
        spares: state.observers.iter().map(key).filter(|(id, _)| controllers.contains(&id.0)).collect(),
        has_uncommitted: voters.clone().any(|voter| voter.log_end_offset > state.high_watermark),
        lagging: voters.filter(|voter| voter.log_end_offset < state.high_watermark).map(key).collect(),
    };
    Some((session, quorum))
}

/// Gives a voter a second listener, to which no node connects. The leader writes a new voter set, and does
/// not wait for its commit.
async fn update(client: &mut Client, quorum: &Quorum) -> Option<()> {
    let (BrokerId(voter_id), voter_directory_id) = **client.stream.pick(&Vec::from_iter(&quorum.voters))?;
    let (_, node) = client.nodes().into_iter().find(|(id, _)| *id == voter_id)?;
    let mut listeners = [("CONTROLLER", CONTROLLER_PORT), ("UNUSED", client.stream.between(1, 1_000) as u16)]
        .map(|(name, port)| update_raft_voter::Listener {
            name: name.into(),
            host: node.ip().to_string(),
            port,
        });
    client.stream.shuffle(&mut listeners);
    let request = UpdateRaftVoterRequest {
        cluster_id: None,
        current_leader_epoch: quorum.epoch,
        voter_id,
        voter_directory_id,
        listeners: listeners.into(),
        k_raft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
    };
    let mut connection = connect_to_controller(client, quorum.leader).await?;
    connection.call(0, &request, client.after_ms(REQUEST_MS)).await.ok().map(drop)
}

/// Adds or removes a voter, and returns whether that succeeded. `waits` is whether the response to an
/// addition must wait for the commit.
async fn change(
    client: &Client,
    session: &mut Session,
    replica: Replica,
    adds: bool,
    waits: bool,
) -> Option<bool> {
    let ((BrokerId(voter_id), voter_directory_id), began) = (replica, client.true_now());
    let waits = waits || !adds || session.version::<AddRaftVoterRequest>() < EARLY_RESPONSE_FROM;
    let error_code = if adds {
        let (_, node) = client.nodes().into_iter().find(|(id, _)| *id == voter_id)?;
        let listener =
            Listener { name: "CONTROLLER".into(), host: node.ip().to_string(), port: CONTROLLER_PORT };
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: REQUEST_MS as i32,
            voter_id,
            voter_directory_id,
            listeners: vec![listener],
            ack_when_committed: waits,
        };
        call(client, session, 0, &request).await?.error_code
    } else {
        client.observed(began, Observation::Voters(Observed::Removing(replica)));
        let request = RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id };
        call(client, session, 0, &request).await?.error_code
    };
    let verb = if adds { "adds" } else { "removes" };
    client.recorder().remark(format!("{} {verb} voter {voter_id}: {}", client.name, code(error_code)));
    if error_code == 0 && waits {
        client.observed(began, Observation::Voters(Observed::Changed { replica, added: adds }));
    }
    Some(error_code == 0)
}
