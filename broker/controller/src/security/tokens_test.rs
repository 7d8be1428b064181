//! Tests of the life of a delegation token.

use super::*;
use crate::fixture::Fixture;

fn request(id: &str) -> NewToken {
    NewToken {
        id: id.to_owned(),
        owner: KafkaPrincipal::user("owner"),
        requester: KafkaPrincipal::user("requester"),
        renewers: vec![KafkaPrincipal::user("renewer")],
        lifetime_ms: 500,
        period_ms: 100,
    }
}

/// A controller with the token `t`, which expires at 1100 and can be renewed up to 1500.
fn with_token() -> Fixture {
    let mut fixture = Fixture::new();
    let decision = fixture.controller.create_token(request("t"), 1000).unwrap();
    let token = fixture.append(decision);
    assert_eq!((token.issued_ms, token.expires_ms, token.expires_ms_max), (1000, 1100, 1500));
    assert_eq!(fixture.image().delegation_token("t"), Some(&token));
    fixture
}

fn by(user: &str, period_ms: i64) -> TokenExpiry {
    TokenExpiry { id: "t".to_owned(), requester: KafkaPrincipal::user(user), period_ms }
}

fn reply<T>(decision: Result<Decision<T>, ApiError>) -> Result<T, Reason> {
    decision.map(|decision| decision.reply).map_err(|error| error.reason)
}

#[test]
fn owner_and_renewers_extend_a_token_up_to_its_lifetime() {
    let mut fixture = with_token();
    let renew = |user, period_ms, now_ms| reply(fixture.controller.renew_token(&by(user, period_ms), now_ms));
    assert_eq!(renew("owner", 100, 1100), Ok(1200));
    assert_eq!(renew("renewer", i64::MAX, 1100), Ok(1500));
    assert_eq!(renew("requester", 100, 1100), Err(Reason::TokenOwnerMismatch));
    assert_eq!(renew("owner", 100, 1101), Err(Reason::TokenExpired));
    let decision = fixture.controller.renew_token(&by("owner", 300), 1050).unwrap();
    fixture.append(decision);
    assert_eq!(fixture.image().delegation_token("t").unwrap().expires_ms, 1350);
}

#[test]
fn expired_token_can_be_removed_but_not_extended() {
    let mut fixture = with_token();
    assert_eq!(reply(fixture.controller.expire_token(&by("owner", 100), 1200)), Err(Reason::TokenExpired));
    assert_eq!(
        reply(fixture.controller.expire_token(&by("other", -1), 1200)),
        Err(Reason::TokenOwnerMismatch)
    );
    let decision = fixture.controller.expire_token(&by("owner", -1), 1200).unwrap();
    assert_eq!(fixture.append(decision), 1200);
    assert_eq!(reply(fixture.controller.expire_token(&by("owner", -1), 1200)), Err(Reason::TokenNotFound));
}

#[test]
fn periodic_removal_keeps_tokens_that_are_valid() {
    let mut fixture = with_token();
    let decision = fixture.controller.create_token(request("later"), 1001).unwrap();
    fixture.append(decision);
    let decision = fixture.controller.remove_expired_tokens(1101).unwrap();
    assert_eq!(fixture.append(decision), 1);
    assert_eq!(fixture.image().delegation_tokens().map(|token| &*token.id).collect::<Vec<_>>(), ["later"]);
}

#[test]
fn requester_at_its_limit_does_not_block_others() {
    let fixture = with_token();
    let mut image = fixture.image().clone();
    let token = image.delegation_token("t").unwrap().clone();
    for n in 1..TOKENS_PER_REQUESTER_MAX {
        let record = token_record(&DelegationToken { id: n.to_string(), ..token.clone() });
        image.replay(image.end(), &record.into()).unwrap();
    }
    let error = |request| reply(create(&image, request, 1000)).err();
    let other = NewToken { requester: KafkaPrincipal::user("other"), ..request("new") };
    let renewed_by = |renewer| NewToken { renewers: vec![renewer], ..other.clone() };
    assert_eq!(error(request("new")), Some(Reason::PolicyViolation));
    assert_eq!(error(other.clone()), None);
    assert_eq!(error(renewed_by(KafkaPrincipal::user(&"x".repeat(4096)))), Some(Reason::PolicyViolation));
}
