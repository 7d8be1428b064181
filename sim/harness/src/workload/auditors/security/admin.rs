//! The security administrator: a super user who creates and deletes ACLs, changes and deletes SCRAM
//! credentials, and renews and expires the restricted users' tokens. It sends each change once.

use super::{PASSWORDS, acls, one_of, percent, salted_passwords};
use crate::workload::auditors::{Client, Session, call};
use model::BrokerId;
use model::security::ScramMechanism;
use protocol::Request;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;
use sim_checkers::checkers::security::observed::{Change, Observed};
use sim_scenario::scenario::security::{ADMIN, WORKLOAD};

/// The chance of a deletion rises with the number of ACLs, and is certain at this many.
const ACLS_MAX: u64 = 40;
/// Maximum number of changes on one connection.
const CHANGES_MAX: u64 = 20;

pub(in crate::workload::auditors) async fn run(mut client: Client) {
    client.user = ADMIN;
    let mut users = client.restricted_users();
    // The other clients log in with PLAIN as a super user, so no change may affect them.
    if client.settings().vary_requests {
        users.push((WORKLOAD.into(), "*".into()));
    }
    while let Some(mut session) = Session::open(&mut client).await {
        for _ in 0..client.stream.between(1, CHANGES_MAX) {
            client.next_operation().await;
            if client.over() {
                return;
            }
            let responded = weighted!(client.stream, {
                6 => change_acls(&mut client, &mut session, &users).await,
                3 => change_password(&mut client, &mut session, &users).await,
                1 => change_token(&mut client, &mut session).await,
            });
            if responded.is_none() {
                break;
            }
        }
    }
}

/// Sends a change and reports it. Returns `None` without a response.
async fn send<Q: Request>(
    client: &Client,
    session: &mut Session,
    change: Change,
    request: &Q,
    succeeded: impl FnOnce(Q::Response) -> bool,
) -> Option<()> {
    let began = client.true_now();
    client.report_security(began, Observed::Sent(change.clone()));
    if succeeded(call(client, session, 0, request).await?) {
        client.report_security(began, Observed::Acknowledged(change));
    }
    Some(())
}

async fn change_acls(client: &mut Client, session: &mut Session, users: &[(String, String)]) -> Option<()> {
    let began = client.true_now();
    let existing = acls::list(client, session).await?;
    let node = client.context.ids[client.context.brokers.iter().position(|addr| *addr == session.addr())?];
    client.report_security(began, Observed::Listed { node: BrokerId(node), acls: existing.clone() });
    let stream = &mut client.stream;
    if stream.below(ACLS_MAX) < existing.len() as u64 {
        let chosen = one_of(stream, &existing);
        let filter = acls::random_filter(stream, &chosen);
        let request = acls::delete_request(&filter);
        send(client, session, Change::DeleteAcls(filter), &request, |response| {
            let mut results = response.filter_results.iter();
            results.all(|result| {
                result.error_code == 0 && result.matching_acls.iter().all(|acl| acl.error_code == 0)
            })
        })
        .await
    } else {
        let created: Vec<_> = (0..stream.between(1, 4)).map(|_| acls::random_acl(stream, users)).collect();
        let request = acls::create_request(&created);
        send(client, session, Change::CreateAcls(created), &request, |response| {
            response.results.iter().all(|result| result.error_code == 0)
        })
        .await
    }
}

async fn change_password(
    client: &mut Client,
    session: &mut Session,
    users: &[(String, String)],
) -> Option<()> {
    let stream = &mut client.stream;
    let Some((user, _)) = stream.pick(users).cloned() else { return Some(()) };
    let mechanism = one_of(stream, &ScramMechanism::ALL);
    let password = Some(one_of(stream, &PASSWORDS)).filter(|_| percent(stream, 75));
    let (mut request, name) = (AlterUserScramCredentialsRequest::default(), user.clone());
    match password {
        Some(password) => request.upsertions.push(ScramCredentialUpsertion {
            name,
            mechanism: mechanism.id(),
            iterations: sasl::scram::ITERATIONS_DEFAULT as i32,
            salt: password.into(),
            salted_password: salted_passwords::with_own_salt(mechanism, password).into(),
        }),
        None => request.deletions.push(ScramCredentialDeletion { name, mechanism: mechanism.id() }),
    }
    let change = Change::Password { user, mechanism, password: password.map(Into::into) };
    send(client, session, change, &request, |response| {
        response.results.iter().all(|user| user.error_code == 0)
    })
    .await
}

async fn change_token(client: &mut Client, session: &mut Session) -> Option<()> {
    let tokens = call(client, session, 0, &DescribeDelegationTokenRequest { owners: None }).await?.tokens;
    let Some(token) = client.stream.pick(&tokens) else { return Some(()) };
    let hmac = token.hmac.clone();
    if percent(&mut client.stream, 40) {
        // The checkers take the new expiry time from the metadata log.
        let renew_period_ms = client.stream.between(500, 20_000) as i64;
        if client.settings().vary_requests && percent(&mut client.stream, 40) {
            let request = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: renew_period_ms };
            return call(client, session, 0, &request).await.map(drop);
        }
        return call(client, session, 0, &RenewDelegationTokenRequest { hmac, renew_period_ms })
            .await
            .map(drop);
    }
    let request = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: -1 };
    send(client, session, Change::ExpireToken(token.token_id.clone()), &request, |done| done.error_code == 0)
        .await
}
