//! DescribeUserScramCredentials (key 50): lists users' mechanisms and iteration counts, never salts or keys.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, respond_lazily};
use controller::ClusterImage;
use model::security::ScramMechanism;
use protocol::ErrorCode;
use protocol::messages::describe_user_scram_credentials::{
    CredentialInfo, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeUserScramCredentialsRequest,
) -> Result<Outcome, RequestError> {
    let users = request.users.unwrap_or_default();
    check_entry_count(users.iter().map(|_| 0))?;
    Ok(respond_lazily(context, request_ctx, move |context| {
        let image = context.image();
        let mut is_repeated: BTreeMap<&str, bool> = BTreeMap::new();
        for user in &users {
            is_repeated.entry(&user.name).and_modify(|repeated| *repeated = true).or_insert(false);
        }
        if users.is_empty() {
            is_repeated.extend(image.scram_users().map(|user| (user, false)));
        }
        let results = is_repeated.into_iter().map(|(user, repeated)| describe(&image, user, repeated));
        DescribeUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
    }))
}

fn describe(image: &ClusterImage, user: &str, is_repeated: bool) -> DescribeUserScramCredentialsResult {
    let info = |mechanism: ScramMechanism| {
        let iterations = image.scram_credential(user, mechanism)?.iterations;
        Some(CredentialInfo { mechanism: mechanism.id(), iterations: iterations.cast_signed() })
    };
    let credential_infos: Vec<_> = ScramMechanism::ALL.into_iter().filter_map(info).collect();
    let result = DescribeUserScramCredentialsResult { user: user.to_owned(), ..Default::default() };
    let (error, why) = if is_repeated {
        (
            ErrorCode::DuplicateResource,
            "Cannot describe SCRAM credentials for the same user twice in a single request",
        )
    } else if credential_infos.is_empty() {
        (ErrorCode::ResourceNotFound, "Attempt to describe a user credential that does not exist")
    } else {
        return DescribeUserScramCredentialsResult { credential_infos, ..result };
    };
    DescribeUserScramCredentialsResult {
        error_code: error as i16,
        error_message: Some(format!("{why}: {user}")),
        ..result
    }
}
