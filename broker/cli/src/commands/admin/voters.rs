//! `tidemark cluster voters`, `add-voter` and `remove-voter`.

use super::report::{Report, Table, optional};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use client::Endpoint;
use client::admin::{Admin, QuorumNode, QuorumNodes};
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// The time that a controller which has just started gets to fetch the metadata log.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// The time that a controller which has caught up gets to register its listener.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub const STATIC_QUORUM: &str = "the voters of a static quorum cannot change: make it dynamic with `tidemark \
    cluster set-feature kraft.version 1`, and replace controller.quorum.voters with \
    controller.quorum.bootstrap.servers on each node";

const RUNS_ALONE: &str = "the only voter has no address for other nodes: restart it with \
    controller.listener.names, that listener in listeners, and controller.quorum.bootstrap.servers";

/// `leaving` are the nodes that the command is to stop or remove.
pub async fn describe(admin: &mut Admin, leaving: &[i32]) -> Result<QuorumNodes, Exit> {
    admin.confirmed_quorum_nodes(leaving).await.map_err(|error| match error.is_denied() {
        true => Exit::from(error),
        false => Exit::Client(format!("no active controller responded: {error}")),
    })
}

pub async fn list(admin: &mut Admin) -> Result<Report, Exit> {
    let quorum = describe(admin, &[]).await?;
    let voters =
        quorum.voters.iter().map(|it| (it, if quorum.leader == Some(it.id) { "leader" } else { "follower" }));
    let mut table = Table::new(["NODE", "ROLE", "STATE", "ADDRESS", "DIRECTORY-ID"]);
    let mut objects = Vec::new();
    for (node, role) in voters.chain(quorum.observers.iter().map(|node| (node, "observer"))) {
        let (address, directory) =
            (node.address.as_ref().map(ToString::to_string), node.directory.map(|it| it.to_string()));
        let state = match node.is_caught_up {
            true => "caught-up",
            false if node.is_offline() => "offline",
            false => "behind",
        };
        table.row([&node.id, &role, &state, &optional(address.as_ref()), &optional(directory.as_ref())]);
        objects.push(json!({
            "node": node.id, "role": role, "caught_up": node.is_caught_up, "address": address,
            "directory_id": directory, "ms_since_fetch": node.silent_ms,
        }));
    }
    let kind = if quorum.is_dynamic() { "dynamic" } else { "static" };
    let text = format!("{kind} quorum\n\n{}", table.render());
    Ok(Report::new(text, json!({"dynamic": quorum.is_dynamic(), "nodes": objects})))
}

/// If the node is a voter with another directory ID, its disk was replaced, and that voter is removed first.
pub async fn add(
    rt: &TokioRuntime,
    admin: &mut Admin,
    id: i32,
    address: Option<&Endpoint>,
) -> Result<Report, Exit> {
    let (deadline, mut has_waited) = (rt.now() + CATCH_UP_TIMEOUT, false);
    let report = |line: String, is_new: bool| Report::lines([line], json!({"voter": id, "added": is_new}));
    let (quorum, node) = loop {
        let quorum = describe(admin, &[id]).await?;
        if matches!(&quorum.voters[..], [only] if only.directory.is_some() && only.address.is_none()) {
            return Err(Exit::Client(RUNS_ALONE.to_owned()));
        }
        if !quorum.is_dynamic() {
            return Err(Exit::Client(STATIC_QUORUM.to_owned()));
        }
        let observer = quorum.observers.iter().find(|node| node.id == id && node.is_caught_up).cloned();
        match (quorum.voter(id).is_some_and(|voter| voter.is_caught_up), observer) {
            (true, None) => return Ok(report(format!("node {id} is already a voter"), false)),
            (false, Some(node)) => break (quorum, node),
            (true, Some(_)) if rt.now() >= deadline => {
                return Err(Exit::Client(format!("two nodes run with the ID {id}: stop one of them")));
            }
            _ if rt.now() >= deadline => {
                return Err(Exit::Client(format!(
                    "node {id} has not caught up with the metadata log: format it with --no-initial-controllers, \
                     give it the controller role, and start it"
                )));
            }
            _ if !std::mem::replace(&mut has_waited, true) => {
                eprintln_escaped!("waiting for node {id} to catch up")
            }
            _ => {}
        }
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    };
    if let Some(old) = quorum.voter(id) {
        check_removal(&quorum, &[id])?;
        admin.remove_voter(old).await?;
        eprintln_escaped!("removed the voter with the earlier directory ID {}", optional(old.directory));
    }
    let (node, deadline) =
        (QuorumNode { address: address.cloned(), ..node }, rt.now() + REGISTRATION_TIMEOUT);
    while let Err(error) = admin.add_voter(&node, &quorum.listener).await {
        if address.is_some() || error.is_denied() || rt.now() >= deadline {
            return Err(error.into());
        }
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    }
    Ok(report(format!("node {id} is now a voter"), true))
}

pub async fn remove(admin: &mut Admin, id: i32) -> Result<Report, Exit> {
    let quorum = describe(admin, &[id]).await?;
    let voter = quorum.voter(id).ok_or_else(|| Exit::Client(format!("node {id} is not a voter")))?;
    check_removal(&quorum, &[id])?;
    admin.remove_voter(voter).await?;
    let lines = [format!("node {id} is no longer a voter")].into_iter().chain(quorum.lost_tolerance(&[id]));
    Ok(Report::lines(lines, json!({"removed": id})))
}

/// Fails unless the voters among `ids` can leave the quorum.
pub fn check_removal(quorum: &QuorumNodes, ids: &[i32]) -> Result<(), Exit> {
    let Some(voter) = ids.iter().find(|id| quorum.voter(**id).is_some()) else { return Ok(()) };
    let obstacle =
        if quorum.is_dynamic() { quorum.lacks_majority(&[], ids) } else { Some(STATIC_QUORUM.to_owned()) };
    obstacle.map_or(Ok(()), |why| Err(Exit::Client(format!("node {voter} is a voter, and {why}"))))
}
