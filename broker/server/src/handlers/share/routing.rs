//! Helpers for the share group APIs: the common checks, requests to the group coordinator, and the work that
//! it returns for the share coordinators.

use crate::context::Context;
use crate::handlers::common::denial;
use crate::handlers::group::{error_codes, find_coordinator, routing};
use crate::security::Access;
use crate::share::SHARE_STATE_TOPIC;
use controller::features::SHARE_VERSION;
use coordinator::share_group::{ShareRequest, ShareResponse, StateWork};
use coordinator::share_state::{SharePartitionKey, StateOperation};
use coordinator::{GroupRequest, GroupResponse};
use model::security::AclOperation;
use model::{CollectByInsert, PartitionKey};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The error of a request or a group.
pub(crate) struct Failure {
    pub(crate) code: ErrorCode,
    pub(super) message: Option<String>,
}

impl From<ErrorCode> for Failure {
    fn from(code: ErrorCode) -> Failure {
        Failure { code, message: denial::message(code) }
    }
}

impl Failure {
    pub(super) fn new(code: ErrorCode, message: &str) -> Failure {
        Failure { code, message: Some(message.to_owned()) }
    }
}

/// Checks that share groups are enabled, and that the client may perform `operation` on the group.
pub(super) fn admit(
    context: &Context,
    access: &Access,
    operation: AclOperation,
    group: &str,
) -> Result<(), Failure> {
    if let Some(code) = denial::of_group(access, operation, group) {
        return Err(code.into());
    }
    if context.image().feature_level(SHARE_VERSION) == 0 {
        return Err(Failure { code: ErrorCode::UnsupportedVersion, message: None });
    }
    Ok(())
}

/// Sends a request to the group's coordinator on this broker. The result is never `Rejected`.
pub(super) async fn call(
    context: &Context,
    group: &str,
    request: ShareRequest,
) -> Result<ShareResponse, Failure> {
    let pending = context.coordinators.send(group, GroupRequest::Share(group.to_owned(), request)).await;
    match routing::result(context, pending).await? {
        GroupResponse::Share(ShareResponse::Rejected(rejection)) => {
            Err(Failure { code: error_codes::group(rejection.error), message: Some(rejection.message) })
        }
        GroupResponse::Share(response) => Ok(response),
        other => routing::unexpected_response(&other),
    }
}

/// Panics on a response of the wrong type for its request.
pub(super) fn unexpected_response(response: ShareResponse) -> ! {
    routing::unexpected_response(&GroupResponse::Share(response))
}

/// As [`call`], for a request that returns work.
pub(super) async fn begin(
    context: &Context,
    group: &str,
    request: ShareRequest,
) -> Result<StateWork, Failure> {
    match call(context, group, request).await? {
        ShareResponse::Work(work) => Ok(work),
        other => unexpected_response(other),
    }
}

/// Performs work at the share coordinators, and reports it to the group coordinator. Returns the errors of
/// the partitions that failed. A partition without an entry in `start_offsets` gets none.
pub(super) async fn perform(
    context: &Arc<Context>,
    group: &str,
    work: StateWork,
    start_offsets: &BTreeMap<PartitionKey, i64>,
) -> Result<BTreeMap<PartitionKey, ErrorCode>, Failure> {
    if work.partitions.is_empty() {
        return Ok(BTreeMap::new());
    }
    if context.image().topic_named(SHARE_STATE_TOPIC).is_none() {
        find_coordinator::create(context, SHARE_STATE_TOPIC).await;
    }
    let shared_group: Arc<str> = group.into();
    let operation = |&partition: &PartitionKey| {
        let start_offset = start_offsets.get(&partition).copied().unwrap_or(-1);
        let initialize = StateOperation::Initialize { state_epoch: work.epoch, start_offset };
        let key = SharePartitionKey { group: shared_group.clone(), partition };
        (key, if work.deletes { StateOperation::Delete } else { initialize })
    };
    let service = context.shares.service(&context.settings).await;
    let results = tokio::select! { biased;
        results = service.call_all(work.partitions.iter().map(operation).collect()) => results,
        () = context.closing() => return Err(ErrorCode::NotCoordinator.into()),
    };
    let results = work.partitions.iter().zip(results);
    let errors: BTreeMap<_, _> =
        results.filter_map(|(key, result)| Some((*key, result.err()?))).collect_by_insert();
    let failed = partitions_to_repeat(&work.partitions, start_offsets, &errors);
    match call(context, group, ShareRequest::Done { work, failed }).await? {
        ShareResponse::Done(true) => Ok(errors),
        _ => Err(ErrorCode::CoordinatorNotAvailable.into()),
    }
}

/// A topic's partitions without a start offset succeed or fail together. Otherwise the next attempt would
/// take the failed ones for added partitions, and start them at offset 0 despite `share.auto.offset.reset`.
fn partitions_to_repeat(
    partitions: &[PartitionKey],
    start_offsets: &BTreeMap<PartitionKey, i64>,
    errors: &BTreeMap<PartitionKey, ErrorCode>,
) -> BTreeSet<PartitionKey> {
    let topics: BTreeSet<_> = errors.keys().map(|key| key.topic).collect_by_insert();
    let is_repeated = |key: &PartitionKey| {
        errors.contains_key(key) || (!start_offsets.contains_key(key) && topics.contains(&key.topic))
    };
    partitions.iter().copied().filter(is_repeated).collect_by_insert()
}

/// Deletes all state of a group that is about to be deleted, if it is a share group.
pub(crate) async fn delete_all_state(context: &Arc<Context>, group: &str) -> Result<(), ErrorCode> {
    let work = match begin(context, group, ShareRequest::DeleteState(None)).await {
        Err(Failure { code: ErrorCode::GroupIdNotFound | ErrorCode::InvalidGroupId, .. }) => return Ok(()),
        work => work.map_err(|failure| failure.code)?,
    };
    let errors = perform(context, group, work, &BTreeMap::new()).await.map_err(|failure| failure.code)?;
    errors.into_values().next().map_or(Ok(()), Err)
}

#[cfg(test)]
#[path = "routing_test.rs"]
mod tests;
