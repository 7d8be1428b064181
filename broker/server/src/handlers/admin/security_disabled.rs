//! DescribeAcls, CreateAcls, DeleteAcls (keys 29 to 31) and DescribeUserScramCredentials (key 50). The
//! responses are those of a Kafka broker without an authorizer or SCRAM credentials, so tools that manage
//! both topics and ACLs can continue with the topics.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use protocol::ErrorCode;
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use protocol::messages::delete_acls::{DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse};
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};
use std::collections::BTreeMap;

const DISABLED: i16 = ErrorCode::SecurityDisabled as i16;

fn why() -> Option<String> {
    Some("No Authorizer is configured.".to_owned())
}

pub(crate) fn describe_acls(
    _: &Context,
    request_ctx: RequestContext,
    _: DescribeAclsRequest,
) -> Result<Outcome, RequestError> {
    let response = DescribeAclsResponse {
        error_code: DISABLED,
        error_message: why(),
        ..DescribeAclsResponse::default()
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) fn create_acls(
    _: &Context,
    request_ctx: RequestContext,
    request: CreateAclsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.creations.iter().map(|_| 0))?;
    let rejected = |_| AclCreationResult { error_code: DISABLED, error_message: why() };
    let results = request.creations.iter().map(rejected).collect();
    let response = CreateAclsResponse { results, ..CreateAclsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) fn delete_acls(
    _: &Context,
    request_ctx: RequestContext,
    request: DeleteAclsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.filters.iter().map(|_| 0))?;
    let rejected = |_| DeleteAclsFilterResult {
        error_code: DISABLED,
        error_message: why(),
        ..DeleteAclsFilterResult::default()
    };
    let filter_results = request.filters.iter().map(rejected).collect();
    let response = DeleteAclsResponse { filter_results, ..DeleteAclsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) fn describe_user_scram_credentials(
    _: &Context,
    request_ctx: RequestContext,
    request: DescribeUserScramCredentialsRequest,
) -> Result<Outcome, RequestError> {
    let users = request.users.unwrap_or_default();
    check_entry_count(users.iter().map(|_| 0))?;
    let mut is_repeated = BTreeMap::new();
    for user in users {
        is_repeated.entry(user.name).and_modify(|repeated| *repeated = true).or_insert(false);
    }
    let result = |(user, repeated): (String, bool)| {
        let (error, why) = match repeated {
            true => (ErrorCode::DuplicateResource, "The request names this user more than once"),
            false => {
                (ErrorCode::ResourceNotFound, "Attempt to describe a user credential that does not exist")
            }
        };
        DescribeUserScramCredentialsResult {
            error_code: error as i16,
            error_message: Some(format!("{why}: {user}")),
            user,
            ..DescribeUserScramCredentialsResult::default()
        }
    };
    let results = is_repeated.into_iter().map(result).collect();
    let response =
        DescribeUserScramCredentialsResponse { results, ..DescribeUserScramCredentialsResponse::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}
