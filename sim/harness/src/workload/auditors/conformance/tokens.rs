//! Predicts the timestamps of a delegation token, and which users may see, renew and expire it (KIP-48).

use super::{expect, verdict};
use crate::workload::auditors::{Client, Session, call};
use protocol::ErrorCode;
use protocol::messages::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest};
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;
use sim_checkers::checkers::admin::conformance::TOKENS;
use sim_scenario::scenario::security::{ADMIN, UNPRIVILEGED, allows_if_no_acl};

const DAY_MS: u64 = 86_400_000;
/// The first CreateDelegationToken version with an owner.
const OWNER_FROM: i16 = 3;

pub(super) async fn check(client: &mut Client) -> Option<()> {
    let mut owner = Session::open(client).await?;
    client.user = UNPRIVILEGED;
    let other = Session::open_at(client, owner.addr()).await;
    client.user = ADMIN;
    let mut other = other?;
    for is_renewer in [false, true] {
        check_token(client, &mut owner, &mut other, is_renewer).await?;
    }
    Some(())
}

async fn check_token(
    client: &mut Client,
    owner: &mut Session,
    other: &mut Session,
    is_renewer: bool,
) -> Option<()> {
    let config = |name, default| client.recorder().conditions(|run| run.config(name, default)) as i64;
    let limit = config("delegation.token.max.lifetime.ms", 7 * DAY_MS);
    let period = config("delegation.token.expiry.time.ms", DAY_MS);
    let max_lifetime_ms = *client.stream.pick(&[-1, 0, period - 1, period / 2, limit + 1, i64::MAX])?;
    let lifetime = if max_lifetime_ms > 0 { max_lifetime_ms.min(limit) } else { limit };
    let renewer = CreatableRenewers { principal_type: "User".into(), principal_name: UNPRIVILEGED.into() };
    let create = CreateDelegationTokenRequest {
        owner_principal_type: Some("User".into()),
        owner_principal_name: Some(ADMIN.into()),
        renewers: Vec::from_iter(is_renewer.then_some(renewer)),
        max_lifetime_ms,
    };
    let token = call(client, owner, OWNER_FROM, &create).await?;
    let issued = token.issue_timestamp_ms;
    let found =
        (verdict(token.error_code)?, token.expiry_timestamp_ms - issued, token.max_timestamp_ms - issued);
    let what = format!("the period and the lifetime of a token for {max_lifetime_ms} ms");
    expect(client, TOKENS, &what, found, (ErrorCode::None, period.min(lifetime), lifetime))?;

    if !is_renewer && !client.recorder().conditions(|run| allows_if_no_acl(&run.configs)) {
        let listed = call(client, other, 0, &DescribeDelegationTokenRequest { owners: None }).await?;
        expect(client, TOKENS, "the tokens that an unrelated user sees", listed.tokens.len(), 0)?;
        let found = verdict(call(client, other, OWNER_FROM, &create).await?.error_code)?;
        expect(
            client,
            TOKENS,
            "a token for another owner",
            found,
            ErrorCode::DelegationTokenAuthorizationFailed,
        )?;
    }

    // A short period can end during these requests.
    let unexpired = |code| {
        verdict(code).filter(|it| {
            !matches!(it, ErrorCode::DelegationTokenExpired | ErrorCode::DelegationTokenNotFound)
        })
    };
    let expected = if is_renewer { ErrorCode::None } else { ErrorCode::DelegationTokenOwnerMismatch };
    let renew = RenewDelegationTokenRequest { hmac: token.hmac.clone(), renew_period_ms: i64::MAX };
    let renewed = call(client, other, 0, &renew).await?;
    // Two days exceed the time since the creation, and the offset between the clocks of two controllers.
    let latest = token.max_timestamp_ms.min(issued + period + 2 * DAY_MS as i64);
    let found = (unexpired(renewed.error_code)?, renewed.expiry_timestamp_ms <= latest);
    expect(client, TOKENS, "a renewal, and whether it is within the limits", found, (expected, true))?;
    let expire = ExpireDelegationTokenRequest {
        hmac: token.hmac,
        expiry_time_period_ms: if is_renewer { i64::MAX } else { -1 },
    };
    let expired = call(client, other, 0, &expire).await?;
    let found = (unexpired(expired.error_code)?, expired.expiry_timestamp_ms == token.max_timestamp_ms);
    expect(client, TOKENS, "a new expiry time, and whether it is the maximum", found, (expected, is_renewer))
}
