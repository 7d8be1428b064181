//! AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (keys 80 to 82): changes of the voter set (KIP-853).
//!
//! * A new voter must have registered as a controller, and must have fetched the end of the log within the
//!   fetch timeout. Kafka sends it an ApiVersions request instead of checking the registration.
//! * The leader stores a new or changed address only if the voter responds there. Otherwise it returns
//!   REQUEST_TIMED_OUT.
//! * A single listener named `REGISTERED_LISTENERS`, with no host, stands for those in the controller's
//!   registration. Kafka rejects it with INVALID_REQUEST.
//! * Kafka's followers send UpdateRaftVoter also at `kraft.version` 0. It then succeeds and changes nothing.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode, encode_controller_response};
use kraft::{ChangeVoters, Handle, VoterError};
use model::BrokerId;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use protocol::messages::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use protocol::messages::update_raft_voter::{CurrentLeader, UpdateRaftVoterRequest, UpdateRaftVoterResponse};
use protocol::{ApiKey, ErrorCode};
use raft::{VoterChange, voter_key};
use records::control::{KRaftVersionFeature, Voter, VoterEndpoint};
use std::sync::Arc;

pub(crate) async fn add(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: AddRaftVoterRequest,
) -> Result<Outcome, RequestError> {
    let endpoints =
        request.listeners.into_iter().map(|at| VoterEndpoint { name: at.name, host: at.host, port: at.port });
    let change = VoterChange::Add(Voter {
        voter_id: request.voter_id,
        voter_directory_id: request.voter_directory_id,
        endpoints: endpoints.collect(),
        k_raft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
    });
    let change =
        ChangeVoters { cluster: request.cluster_id, change, waits_for_commit: request.ack_when_committed };
    let (error_code, error_message, not_leader) = error_fields(metadata.change_voters(change).await);
    let response = AddRaftVoterResponse { error_code, error_message, throttle_time_ms: 0 };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_leader)))
}

pub(crate) async fn remove(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: RemoveRaftVoterRequest,
) -> Result<Outcome, RequestError> {
    let RemoveRaftVoterRequest { cluster_id, voter_id, voter_directory_id } = request;
    let change = VoterChange::Remove(voter_key(&Voter { voter_id, voter_directory_id, ..Voter::default() }));
    let change = ChangeVoters { cluster: cluster_id, change, waits_for_commit: true };
    let requester = request_ctx.requester(ApiKey::RemoveRaftVoter);
    let audited = requester.begin("removed voter", format_args!("controller={voter_id}"));
    let (error_code, error_message, not_leader) = error_fields(metadata.change_voters(change).await);
    audited.end(ErrorCode::from_code(error_code));
    let response = RemoveRaftVoterResponse { error_code, error_message, throttle_time_ms: 0 };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_leader)))
}

pub(crate) async fn update(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: UpdateRaftVoterRequest,
) -> Result<Outcome, RequestError> {
    let epoch = context.metadata.leadership().epoch.0;
    let code = match request.current_leader_epoch {
        theirs if theirs < epoch => ErrorCode::FencedLeaderEpoch,
        theirs if theirs > epoch => ErrorCode::UnknownLeaderEpoch,
        _ => match context.metadata.change_voters(read_update(request)).await {
            Ok(()) | Err((ErrorCode::UnsupportedVersion, _)) => ErrorCode::None,
            Err((code, _)) => code,
        },
    };
    let known = context.metadata.leadership();
    let endpoint = known.leader.and_then(|leader| context.replicas.endpoint(leader));
    let (host, port) = endpoint.map_or_else(Default::default, |at| (at.host, at.port.into()));
    let leader_id = known.leader.unwrap_or(BrokerId::NONE).0;
    let current_leader = CurrentLeader { leader_id, leader_epoch: known.epoch.0, host, port };
    let response = UpdateRaftVoterResponse { error_code: code as i16, current_leader, throttle_time_ms: 0 };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

fn read_update(request: UpdateRaftVoterRequest) -> ChangeVoters {
    let endpoints =
        request.listeners.into_iter().map(|at| VoterEndpoint { name: at.name, host: at.host, port: at.port });
    let levels = request.k_raft_version_feature;
    let change = VoterChange::Update(Voter {
        voter_id: request.voter_id,
        voter_directory_id: request.voter_directory_id,
        endpoints: endpoints.collect(),
        k_raft_version_feature: KRaftVersionFeature {
            min_supported_version: levels.min_supported_version,
            max_supported_version: levels.max_supported_version,
        },
    });
    ChangeVoters { cluster: request.cluster_id, change, waits_for_commit: false }
}

/// The error code, the message, and whether a broker should forward the request to another controller.
fn error_fields(outcome: Result<(), VoterError>) -> (i16, Option<String>, bool) {
    match outcome {
        Ok(()) => (0, None, false),
        Err((code, message)) => (code as i16, Some(message), code == ErrorCode::NotLeaderOrFollower),
    }
}
