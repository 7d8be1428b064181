//! What ShareFetch and ShareAcknowledge have in common: the checks, the session, and the acknowledgements.

use super::routing::{self, Failure};
use crate::context::Context;
use crate::handlers::connection_state::ConnectionState;
use crate::handlers::data::leader_hints::LeaderHints;
use crate::security::Access;
use crate::share::{Pending, Resolved, SessionRequest, ShareError};
use coordinator::share_partition::{AcknowledgeType, Acknowledgement};
use model::security::{AclOperation, ResourceType};
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Maximum bytes of a member ID, as in Kafka.
const MEMBER_ID_BYTES_MAX: usize = 36;

/// Maximum runs of one acknowledgement type in a request. A run takes 24 times its size on the wire.
const RUNS_MAX: usize = 1_000_000;

/// The first offset, the last offset and the types of an acknowledgement batch.
pub(super) type WireBatch = (i64, i64, Vec<i8>);

/// The common fields of the two requests.
pub(super) struct MemberRequest {
    pub(super) group: Option<String>,
    pub(super) member: Option<String>,
    pub(super) epoch: i32,
    pub(super) may_renew: bool,
    /// As in [`SessionRequest`].
    pub(super) added: Option<BTreeSet<PartitionKey>>,
    pub(super) forgotten: Vec<PartitionKey>,
    pub(super) acknowledgements: BTreeMap<PartitionKey, Vec<WireBatch>>,
}

/// A request whose session is updated and whose acknowledgements are queued.
pub(super) struct Applied {
    pub(super) member: Arc<str>,
    /// The partitions to fetch from.
    pub(super) fetched: Vec<(PartitionKey, Resolved)>,
    pub(super) acknowledged: Acknowledged,
    pub(super) lock_timeout_ms: i32,
}

/// The acknowledgements of each partition, with their results.
pub(super) struct Acknowledged(pub(super) Vec<(PartitionKey, Result<Pending<()>, ShareError>)>);

impl Acknowledged {
    /// Waits until the acknowledgements are stored, and returns the error of each partition.
    pub(super) async fn take_results(&mut self) -> Vec<(PartitionKey, Option<ShareError>)> {
        let mut results = Vec::with_capacity(self.0.len());
        for (key, pending) in self.0.drain(..) {
            results.push((key, async { pending?.result().await }.await.err()));
        }
        results
    }
}

pub(super) async fn apply(
    context: &Context,
    connection: &mut ConnectionState,
    access: &Access,
    request: MemberRequest,
) -> Result<Applied, Failure> {
    let MemberRequest { group, member, epoch, may_renew, added, forgotten, acknowledgements } = request;
    let invalid = |message| Failure::new(ErrorCode::InvalidRequest, message);
    let group = group
        .filter(|id| id.len() <= i16::MAX as usize)
        .ok_or_else(|| invalid("Invalid group id in the request."))?;
    routing::admit(context, access, AclOperation::Read, &group)?;
    let member = member.filter(|id| (1..=MEMBER_ID_BYTES_MAX).contains(&id.len()));
    let member: Arc<str> = member.ok_or_else(|| invalid("Invalid member id in the request."))?.into();
    if has_too_many_runs(acknowledgements.values().flatten()) {
        return Err(invalid("The request has too many acknowledgements."));
    }
    let acknowledged = acknowledgements.keys().copied().collect();
    let request =
        SessionRequest { group: group.into(), member: member.clone(), epoch, added, forgotten, acknowledged };
    let (service, image) = (context.shares.service(&context.settings).await, context.image());
    let may_read = |topic| may_read(context, access, topic);
    let view = service.update_session(&mut connection.share_sessions, &request, may_read)?;
    let mut acknowledged = Vec::with_capacity(acknowledgements.len());
    for ((key, batches), handle) in acknowledgements.into_iter().zip(view.acknowledged) {
        let pending = match (parse(batches, may_renew), handle) {
            (None, _) => Err(ErrorCode::InvalidRequest.into()),
            (_, Err(code)) => Err(code.into()),
            (Some(parsed), Ok(handle)) => Ok(handle.acknowledge(member.clone(), parsed).await),
        };
        acknowledged.push((key, pending));
    }
    if let Some(closed) = view.closed {
        closed.release().await;
    }
    let lock_timeout_ms = service.group_config(&image, &request.group).lock_duration.as_millis() as i32;
    Ok(Applied { member, fetched: view.fetched, acknowledged: Acknowledged(acknowledged), lock_timeout_ms })
}

/// Whether the client may read a topic. An unknown ID has no name, and is not denied.
pub(super) fn may_read(context: &Context, access: &Access, topic: TopicId) -> bool {
    !access.is_enforced()
        || context
            .image()
            .topic(topic)
            .is_none_or(|it| access.authorize(AclOperation::Read, ResourceType::Topic, &it.name))
}

pub(super) fn key(topic: Uuid, index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(topic), index: PartitionIndex(index) }
}

/// The ID and the epoch of the partition's leader if `error` sends the client there. As in Kafka, they are
/// -1 without a leader, and 0 without such an error.
pub(super) fn leader_hint(
    hints: &mut LeaderHints<'_>,
    key: PartitionKey,
    error: Option<ShareError>,
) -> (i32, i32) {
    let is_elsewhere =
        |it: &ShareError| matches!(it.code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
    match error.filter(is_elsewhere) {
        Some(_) => hints.leader(key).map_or((-1, -1), |(leader, epoch)| (leader.0, epoch.0)),
        None => (0, 0),
    }
}

/// The error code and the message of a result.
pub(super) fn error_fields(error: Option<ShareError>) -> (i16, Option<String>) {
    error.map_or((0, None), |error| (error.code as i16, Some(error.message.to_owned())))
}

fn has_too_many_runs<'a>(batches: impl Iterator<Item = &'a WireBatch>) -> bool {
    batches.flat_map(|(.., types)| types.chunk_by(|a, b| a == b)).nth(RUNS_MAX).is_some()
}

/// Splits batches into runs of one type. Returns `None` unless they ascend and their types are valid.
fn parse(batches: Vec<WireBatch>, may_renew: bool) -> Option<Vec<Acknowledgement>> {
    let mut parsed: Vec<Acknowledgement> = Vec::new();
    for (first, last, types) in batches {
        let follows = first > parsed.last().map_or(-1, |previous| previous.last);
        let is_uniform = types.len() == 1;
        if !follows || last < first || !(is_uniform || last.abs_diff(first) + 1 == types.len() as u64) {
            return None;
        }
        let mut next = first;
        for run in types.chunk_by(|a, b| a == b) {
            let kind = *AcknowledgeType::ALL.get(usize::try_from(run[0]).ok()?)?;
            if kind == AcknowledgeType::Renew && !may_renew {
                return None;
            }
            let last = if is_uniform { last } else { next + (run.len() as i64 - 1) };
            parsed.push(Acknowledgement { first: next, last, kind });
            next = last.saturating_add(1);
        }
    }
    Some(parsed)
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
