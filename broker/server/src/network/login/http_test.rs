//! Tests the parsing and verification of `Authorization` headers.

use super::*;
use model::security::{DelegationToken, ScramCredential, ScramMechanism};
use sasl::ValidJwt;

/// Every user has the PLAIN password `p:1` and the SCRAM password `scram`. Every bearer token except
/// `withdrawn` has a valid signature.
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
        let valid = ValidJwt { subject: token.to_owned(), expires_ms: 5 };
        (token != "withdrawn").then_some(valid).ok_or(JwtError::Signature)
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

fn remembered(header: &str, lookups: Lookups) -> Remembered {
    let principal = Principal::new(KafkaPrincipal::user("a"), false).unwrap();
    let (header, keys_version) = (Secret::new(header.to_owned()), Locked::new(0));
    Remembered { header, principal, lookups, until: Instant(10), keys_version }
}

#[test]
fn remembered_header_applies_for_a_limited_time() {
    let last = remembered("valid", Lookups::default());
    assert!(last.applies("valid", Instant(9)));
    assert!(!last.applies("other", Instant(9)) && !last.applies("valid", Instant(10)));
    let from_disk = remembered("valid", Lookups { before_loading: true, ..Lookups::default() });
    assert!(!from_disk.applies("valid", Instant(9)));
}

#[test]
fn login_ends_when_its_credential_changes() {
    let hash = ScramMechanism::Sha256;
    let enabled = [EnabledMechanism { mechanism: SaslMechanism::Scram(hash), reauth_ms: None }];
    let is_valid = |credential| {
        remembered("", Lookups { credential, ..Lookups::default() }).is_valid(&enabled, &AllUsers, 0, 0)
    };
    assert!(is_valid(AllUsers.scram_credential(hash, "a")));
    assert!(!is_valid(Some(sasl::scram::credential_from_password(hash, "old", b"salt", 1))));
}

#[test]
fn login_ends_when_its_token_expires_or_its_key_is_withdrawn() {
    let enabled = [EnabledMechanism { mechanism: SaslMechanism::OAuthBearer, reauth_ms: None }];
    let is_valid = |header, keys_version, now_ms| {
        let last = remembered(header, Lookups { token_expires_ms: Some(5), ..Lookups::default() });
        last.is_valid(&enabled, &AllUsers, keys_version, now_ms)
    };
    assert!(is_valid("Bearer a", 0, 4) && is_valid("Bearer a", 1, 4) && !is_valid("Bearer a", 0, 5));
    assert!(is_valid("Bearer withdrawn", 0, 4) && !is_valid("Bearer withdrawn", 1, 4));
    let within_skew = Authorization::parse(b"Bearer a").unwrap().verify(&enabled, &AllUsers, 5);
    assert!(matches!(within_skew, Err(Cause::BearerToken(JwtError::Expired))));
}
