//! DescribeAcls, CreateAcls, DeleteAcls (keys 29 to 31) and DescribeUserScramCredentials (50): as Kafka answers where there is no
//! authorizer and nobody has a password. Tools that see to topics and rules together go on with the topics.

use super::{Asked, Outcome, encode};
use protocol::ErrorCode;
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use protocol::messages::delete_acls::{DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse};
use protocol::messages::describe_acls::DescribeAclsResponse;
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};
use std::collections::BTreeMap;

const DISABLED: i16 = ErrorCode::SecurityDisabled as i16;

fn why() -> Option<String> {
    Some("No Authorizer is configured.".to_owned())
}

pub(super) fn describe_acls(asked: &Asked) -> Outcome {
    let response = DescribeAclsResponse {
        error_code: DISABLED,
        error_message: why(),
        ..DescribeAclsResponse::default()
    };
    Outcome::Ready(encode(asked, &response, Vec::new()))
}

pub(super) fn create_acls(asked: &Asked, request: &CreateAclsRequest) -> Result<Outcome, String> {
    super::check_named(request.creations.iter().map(|_| 0))?;
    let refused = |_| AclCreationResult { error_code: DISABLED, error_message: why() };
    let results = request.creations.iter().map(refused).collect();
    let response = CreateAclsResponse { results, ..CreateAclsResponse::default() };
    Ok(Outcome::Ready(encode(asked, &response, Vec::new())))
}

pub(super) fn delete_acls(asked: &Asked, request: &DeleteAclsRequest) -> Result<Outcome, String> {
    super::check_named(request.filters.iter().map(|_| 0))?;
    let refused = |_| DeleteAclsFilterResult {
        error_code: DISABLED,
        error_message: why(),
        ..DeleteAclsFilterResult::default()
    };
    let filter_results = request.filters.iter().map(refused).collect();
    let response = DeleteAclsResponse { filter_results, ..DeleteAclsResponse::default() };
    Ok(Outcome::Ready(encode(asked, &response, Vec::new())))
}

pub(super) fn describe_user_scram_credentials(
    asked: &Asked,
    request: DescribeUserScramCredentialsRequest,
) -> Result<Outcome, String> {
    let users = request.users.unwrap_or_default();
    super::check_named(users.iter().map(|_| 0))?;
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
    Ok(Outcome::Ready(encode(asked, &response, Vec::new())))
}
