//! Changes of the voter set (KIP-853): the requests to the metadata task, and their execution on the leader.
//! `raft::Quorum::propose_voters` has the rules that keep a change safe.
//!
//! A change that stores a new address takes two attempts. The first returns a check of that address, which
//! the caller awaits outside the metadata task. The second validates the change again, and appends it.

use super::controller_writes::PendingCommits;
use super::driver::KraftDriver;
use super::driver_error::DriverError;
use super::error_codes;
use super::handle::{Handle, Request};
use super::members::asks_for_dynamic_quorum;
use super::members::voter_addresses::{AddressCheck, FoundVoter};
use client::admin::REGISTERED_LISTENERS;
use controller::{ApiError, Direction, Reason, UpdateFeatures, features};
use log::AppendError;
use model::config::Endpoint;
use model::time::Duration;
use model::{BrokerId, Offset};
use protocol::ErrorCode;
use raft::{Input, ReplicaKey, VoterChange, VoterChangeError};
use records::control::{ControlRecord, Voter, VoterEndpoint};
use runtime::Runtime;
use std::pin::Pin;
use storage::disk_full::client_message;
use tokio::sync::oneshot;
use tracing::{info, warn};

/// Maximum number of listeners of one voter.
const LISTENERS_MAX: usize = 16;

/// The reason why a voter change failed, with a message for the client.
pub type VoterError = (ErrorCode, String);

/// A request to change the voters.
#[derive(Clone)]
pub struct ChangeVoters {
    /// The cluster ID that the client expects.
    pub cluster: Option<String>,
    /// The change. The metadata task fills in the voters of [`VoterChange::Store`].
    pub change: VoterChange,
    /// Whether to respond only when the change is committed. A voter that sends the request on its fetch
    /// connection cannot acknowledge the record until it has the response.
    pub waits_for_commit: bool,
}

/// One attempt at a change.
pub(super) struct ChangeAttempt {
    request: ChangeVoters,
    /// Whether the voter has responded at the address in the request.
    is_reachable: bool,
    reply: VoterReply,
}

/// Carries the check that must succeed before another attempt, or `None` if the change is done.
type VoterReply = oneshot::Sender<Result<Option<PendingCheck>, VoterError>>;

type PendingCheck = Pin<Box<dyn Future<Output = Result<(), VoterError>> + Send>>;

impl Handle {
    /// Changes the voters. After a timeout or a resignation, the change may still commit.
    pub async fn change_voters(&self, request: ChangeVoters) -> Result<(), VoterError> {
        let not_leader = |message: &str| (ErrorCode::NotLeaderOrFollower, message.to_owned());
        if let Some(message) = self.rejects_writes {
            return Err(not_leader(message));
        }
        let mut is_reachable = false;
        loop {
            let (reply, response) = oneshot::channel();
            let attempt = ChangeAttempt { request: request.clone(), is_reachable, reply };
            // If the task has stopped, the reply channel is dropped with the request.
            let _ = self.requests.send(Request::ChangeVoters(attempt)).await;
            let outcome = response.await.unwrap_or_else(|_| Err(not_leader("The node is stopping.")));
            let Some(check) = outcome? else { return Ok(()) };
            check.await?;
            is_reachable = true;
        }
    }

    /// Changes the levels of finalized features. The level of `kraft.version` is 1 once the log has the
    /// voters.
    pub async fn update_features(&self, request: UpdateFeatures) -> Result<(), ApiError> {
        let update = |request: UpdateFeatures| {
            self.change(move |context| context.controller.update_features(&request))
        };
        let Some(kraft) = request.updates.iter().rfind(|update| update.name == features::KRAFT_VERSION)
        else {
            return update(request).await;
        };
        update(UpdateFeatures { validate_only: true, ..request.clone() }).await?;
        let invalid = |why: &str| ApiError {
            reason: Reason::InvalidUpdateVersion,
            message: format!("Invalid update version {} for feature {}. {why}", kraft.level, kraft.name),
        };
        match (self.controllers.load().kraft_version(), kraft.level) {
            (1, 0) => return Err(invalid("Can't downgrade the version of this feature.")),
            (0, 1) if kraft.direction == Some(Direction::Up) && !request.validate_only => {
                let change = VoterChange::Store(Vec::new());
                let stored =
                    self.change_voters(ChangeVoters { cluster: None, change, waits_for_commit: true });
                stored.await.map_err(|(code, message)| match code {
                    ErrorCode::NotLeaderOrFollower => ApiError { reason: Reason::NotController, message },
                    _ => invalid(&message),
                })?;
            }
            _ => {}
        }
        update(request).await
    }
}

impl<R: Runtime> KraftDriver<R> {
    /// Appends a voter change, and responds to its request.
    pub(super) async fn change_voters(&mut self, attempt: ChangeAttempt) -> Result<(), DriverError> {
        let ChangeAttempt { request, is_reachable, reply } = attempt;
        let waits_for_commit = request.waits_for_commit;
        let appended = match self.check_change(request) {
            Ok(change) => {
                if !is_reachable && let Some(check) = self.address_check(&change) {
                    drop(reply.send(Ok(Some(check))));
                    return Ok(());
                }
                self.append_voters(change).await?
            }
            Err(error) => Err(error),
        };
        match appended {
            Ok(Some(end)) if waits_for_commit => respond_on_commit(&mut self.pending, end, reply),
            // The client may have stopped waiting.
            outcome => drop(reply.send(outcome.map(|_| None))),
        }
        Ok(())
    }

    /// The check of the new address in `change`. `None` if it has none, or if the Raft core rejects the
    /// change because of its node ID or directory ID.
    fn address_check(&mut self, change: &VoterChange) -> Option<PendingCheck> {
        let controllers = self.members.controllers.load();
        let voters = &controllers.stored.as_ref()?.voters;
        let voter = match change {
            VoterChange::Add(new) if voters.iter().all(|voter| voter.voter_id != new.voter_id) => new,
            VoterChange::Update(new) if controllers.stored_voter(raft::voter_key(new)).is_some() => new,
            _ => return None,
        };
        let (address, voter) = (controllers.new_address(voter)?, raft::voter_key(voter));
        let warns = self.address_warnings.is_due(voter.id, &address, self.rt.now());
        let (rt, members, epoch) = (self.rt.clone(), self.members.clone(), self.quorum.epoch());
        let timeout = Duration::from_millis(self.settings.quorum.request_timeout_ms);
        let check = AddressCheck { rt, members, voter, epoch, timeout };
        Some(Box::pin(async move {
            let Err(cause) = check.run(address.clone()).await else { return Ok(()) };
            let id = voter.id;
            if warns {
                warn!(
                    node = %id, %address, %cause,
                    "not storing an address at which the controller is unreachable: check its \
                     advertised.listeners"
                );
            }
            let message = format!("The leader cannot reach node {id} at {address}: {cause}.");
            Err((ErrorCode::RequestTimedOut, message))
        }))
    }

    /// Sends further requests for a voter to the address at which a search has found it.
    pub(super) fn use_found_address(&self, voter: &FoundVoter) {
        let Some(controllers) = self.members.controllers.load().with_found(voter.clone()) else { return };
        self.members.controllers.publish(controllers);
        let FoundVoter { id, given, at } = voter;
        if given != at {
            warn!(voter = %id, %given, found = %at, "a voter responds only at another address than the given one");
        }
    }

    /// On the leader, writes the first voter set to the log: that of a formatted directory, or this node if
    /// it has always run alone and now has the settings of a dynamic quorum. The latter raises
    /// `kraft.version`, so that others can join.
    pub(super) async fn store_initial_voters(&mut self) -> Result<(), DriverError> {
        let is_alone = || {
            let mut registered = self.controller.speculative().controllers();
            asks_for_dynamic_quorum(&self.settings) && registered.all(|node| node.id == self.settings.node_id)
        };
        let change = match self.quorum.voter_history().latest() {
            _ if self.controller.active().is_none() => None,
            Some((offset, record)) => {
                record.voters.first().filter(|_| offset < Offset::ZERO).cloned().map(VoterChange::Update)
            }
            None if is_alone() => self.settings.controller_endpoint().map(|own| {
                VoterChange::Store(vec![
                    self.members.controllers.load().new_voter(self.members.local.me, &own),
                ])
            }),
            None => None,
        };
        if let Some(change) = change {
            // After a rejection, the next iteration of the task tries again.
            let _ = self.append_voters(change).await?;
        }
        Ok(())
    }

    /// Publishes the voters' addresses if the log has changed them.
    pub(super) fn publish_voters(&self) {
        let (latest, known) = (self.quorum.voter_history().latest(), self.members.controllers.load());
        let latest = latest.map(|(_, record)| record);
        if latest != known.stored.as_ref() {
            let voters: Vec<i32> = self.quorum.config().voters.iter().map(|voter| voter.id.0).collect();
            info!(?voters, "the voter set of the metadata quorum has changed");
            let changed = known.with_stored(latest.cloned(), self.quorum.leader(), self.quorum.epoch());
            self.members.controllers.publish(changed);
        }
    }

    /// Checks what the Raft core cannot: the cluster ID, the listeners and the supported versions.
    fn check_change(&self, mut request: ChangeVoters) -> Result<VoterChange, VoterError> {
        let cluster = &self.members.local.cluster;
        if let Some(given) = request.cluster.filter(|given| **given != *cluster.0) {
            let message = format!("The given id \"{given}\" doesn't match the cluster id \"{cluster}\"");
            return Err((ErrorCode::InconsistentClusterId, message));
        }
        if self.controller.active().is_none() {
            return Err(rejection(VoterChangeError::NotLeader));
        }
        if let VoterChange::Add(voter) = &mut request.change {
            self.complete_listeners(voter);
        }
        let invalid = |message: &str| (ErrorCode::InvalidRequest, message.to_owned());
        let check_key = |key: ReplicaKey| match key.id.0 >= 0 && key.directory.is_some() {
            true => Ok(()),
            false => Err(invalid("The request needs the node ID and the directory ID of the voter.")),
        };
        let controllers = self.members.controllers.load();
        let check_voter = |voter: &Voter| {
            check_key(raft::voter_key(voter))?;
            match controllers.own_listener(&voter.endpoints) {
                Some(_) if voter.endpoints.len() <= LISTENERS_MAX => Ok(()),
                Some(_) => Err(invalid("The voter has too many listeners.")),
                None => Err(invalid("The voter's listeners must include the leader's controller listener.")),
            }
        };
        match &request.change {
            VoterChange::Remove(key) => check_key(*key)?,
            VoterChange::Update(voter) => check_voter(voter)?,
            VoterChange::Add(voter) => {
                check_voter(voter)?;
                let id = BrokerId(voter.voter_id);
                // A broker fetches the log too, but cannot vote.
                let registered = self.controller.speculative().controller(id);
                let range = registered.and_then(|node| node.features.get(features::KRAFT_VERSION));
                let is_new = controllers.stored.is_some() && !controllers.voters().contains_key(&id);
                if is_new && !range.is_some_and(|range| range.contains(1)) {
                    let message = format!(
                        "Node {id} has not registered as a controller that supports kraft.version 1."
                    );
                    return Err((ErrorCode::RequestTimedOut, message));
                }
            }
            VoterChange::Store(_) => {
                let voter = |key: ReplicaKey| {
                    let known =
                        self.members.endpoint(key.id).map(|at| Endpoint { host: at.host, port: at.port });
                    Some(controllers.new_voter(key, &known.or_else(|| self.settings.controller_endpoint())?))
                };
                let voters: Option<Vec<Voter>> = self.quorum.config().voters.iter().map(voter).collect();
                let voters = voters
                    .ok_or_else(|| invalid("The controller has no controller listener to advertise."))?;
                return Ok(VoterChange::Store(voters));
            }
        }
        Ok(request.change)
    }

    /// Replaces listeners without an address with those of the node's registration. A client of a broker
    /// listener has no other way to learn them.
    fn complete_listeners(&self, voter: &mut Voter) {
        let is_blank = |at: &VoterEndpoint| at.name == REGISTERED_LISTENERS && at.host.is_empty();
        if let Some(node) = self.controller.speculative().controller(BrokerId(voter.voter_id))
            && matches!(&voter.endpoints[..], [only] if is_blank(only))
        {
            let endpoints = node.endpoints.iter().cloned();
            voter.endpoints =
                endpoints.map(|at| VoterEndpoint { name: at.name, host: at.host, port: at.port }).collect();
        }
    }

    /// Returns the end of the appended batch, or `None` if nothing changes.
    async fn append_voters(
        &mut self,
        change: VoterChange,
    ) -> Result<Result<Option<Offset>, VoterError>, DriverError> {
        let (placed, records) = match self.quorum.propose_voters(self.rt.now(), change) {
            Ok(Some(proposal)) => proposal,
            Ok(None) => return Ok(Ok(None)),
            Err(error) => return Ok(Err(rejection(error))),
        };
        let Ok(batch) = ControlRecord::batch(&records, placed.base, placed.epoch, self.wall()) else {
            self.quorum.withdraw(placed);
            return Ok(Err((ErrorCode::InvalidRequest, "A listener's name or host is too long.".to_owned())));
        };
        match self.append_batches(batch).await {
            Ok(()) => self.controller.appended_control_records(placed.end),
            Err(DriverError::Append(AppendError::NoSpace(error))) => {
                self.quorum.withdraw(placed);
                return Ok(Err((ErrorCode::KafkaStorageError, client_message(&error))));
            }
            Err(error) => return Err(error),
        }
        self.perform(Input::Appended { end: self.log.end() }).await?;
        Ok(match self.controller.active() == Some(placed.epoch) {
            true => Ok(Some(placed.end)),
            false => Err(rejection(VoterChangeError::NotLeader)),
        })
    }
}

fn respond_on_commit(pending: &mut PendingCommits, end: Offset, reply: VoterReply) {
    let failed = |ApiError { reason, message }| match reason {
        Reason::NotController => (ErrorCode::NotLeaderOrFollower, message),
        _ => (error_codes::controller(reason), message),
    };
    pending.add(end, Box::new(move |committed| drop(reply.send(committed.map(|_| None).map_err(failed)))));
}

/// Kafka's error code for a rejected change.
fn rejection(error: VoterChangeError) -> VoterError {
    let code = match error {
        VoterChangeError::NotLeader => ErrorCode::NotLeaderOrFollower,
        VoterChangeError::Pending | VoterChangeError::Lagging(_) => ErrorCode::RequestTimedOut,
        VoterChangeError::Static => ErrorCode::UnsupportedVersion,
        VoterChangeError::Duplicate(_) => ErrorCode::DuplicateVoter,
        VoterChangeError::NotFound(_) | VoterChangeError::Last => ErrorCode::VoterNotFound,
        VoterChangeError::TooMany => ErrorCode::InvalidRequest,
    };
    (code, error.to_string())
}
