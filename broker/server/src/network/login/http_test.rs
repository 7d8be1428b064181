//! Tests the parsing and verification of `Authorization` headers.

use super::*;
use model::security::{DelegationToken, ScramCredential, ScramMechanism};
use sasl::ValidJwt;

/// Every user has the PLAIN password `p:1` and the SCRAM password `scram`. Every bearer token has a valid
/// signature.
struct AllUsers;

impl Credentials for AllUsers {
    fn plain_password(&self, _: &str) -> Option<Secret> {
        Some(Secret::new("p:1".to_owned()))
    }

    fn scram_credential(&self, mechanism: ScramMechanism, _: &str) -> Option<ScramCredential> {
        Some(sasl::scram::credential_from_password(mechanism, "scram", b"salt", 4096))
    }

    fn delegation_token(&self, _: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)> {
        None
    }

    fn validate_bearer_token(&self, token: &str, _: i64) -> Result<ValidJwt, JwtError> {
        Ok(ValidJwt { subject: token.to_owned(), expires_ms: 5 })
    }

    fn unknown_user_key(&self) -> Vec<u8> {
        Vec::new()
    }
}

fn user(header: &str, mechanism: SaslMechanism) -> Option<String> {
    let enabled = [EnabledMechanism { mechanism, reauth_ms: None }];
    Authorization::parse(header.as_bytes())?.verify(&enabled, &AllUsers, 0).ok()
}

#[test]
fn credentials_work_only_with_a_mechanism_that_the_listener_enables() {
    let basic = |text: &str| format!("basic {}", STANDARD.encode(text));
    let mechanisms =
        [SaslMechanism::Plain, SaslMechanism::Scram(ScramMechanism::Sha256), SaslMechanism::OAuthBearer];
    for (valid, header) in [basic("a:p:1"), basic("a:scram"), " Bearer a ".to_owned()].iter().enumerate() {
        for (at, mechanism) in mechanisms.into_iter().enumerate() {
            assert_eq!(
                user(header, mechanism).as_deref(),
                (at == valid).then_some("a"),
                "{header} {mechanism}"
            );
        }
    }
}

#[test]
fn malformed_header_is_rejected() {
    for header in ["", "Basic", "Basic !", "Basic YQ==", "Digest YTpi"] {
        assert_eq!(Authorization::parse(header.as_bytes()), None, "{header}");
    }
}

#[test]
fn remembered_header_applies_for_a_limited_time_and_until_its_login_ends() {
    let remembered = |login| Remembered {
        header: Secret::new("valid".to_owned()),
        principal: Principal::Anonymous,
        login,
        until: Instant(10),
    };
    let last = remembered(Login::default());
    assert!(last.applies("valid", Instant(9)));
    assert!(!last.applies("other", Instant(9)) && !last.applies("valid", Instant(10)));
    assert!(!remembered(Login::new(|| false)).applies("valid", Instant(9)));
}

#[test]
fn token_that_only_the_clock_skew_admits_does_not_log_in() {
    let enabled = [EnabledMechanism { mechanism: SaslMechanism::OAuthBearer, reauth_ms: None }];
    let within_skew = Authorization::parse(b"Bearer a").unwrap().verify(&enabled, &AllUsers, 5);
    assert!(matches!(within_skew, Err(Cause::BearerToken(JwtError::Expired))));
}
