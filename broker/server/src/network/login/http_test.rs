//! Tests the parsing and verification of `Authorization` headers.

use super::*;
use model::security::{DelegationToken, ScramCredential, ScramMechanism};
use sasl::{JwtError, ValidJwt};

/// Every user has the PLAIN password `p:1` and the SCRAM password `scram`. Every bearer token is valid.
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
        Ok(ValidJwt { subject: token.to_owned(), expires_ms: 1 })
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
fn remembered_header_applies_until_its_credential_changes_or_it_expires() {
    let hash = ScramMechanism::Sha256;
    let enabled = [EnabledMechanism { mechanism: SaslMechanism::Scram(hash), reauth_ms: None }];
    let applies = |lookups, header, now: (u64, i64)| {
        let principal = Principal::new(KafkaPrincipal::user("a"), false).unwrap();
        let last =
            Remembered { header: Secret::new("valid".to_owned()), principal, lookups, until: Instant(10) };
        last.applies(header, &enabled, &AllUsers, Instant(now.0), now.1)
    };
    let scram = |credential| Lookups { credential, ..Lookups::default() };
    let token = || Lookups { token_expires_ms: Some(5), ..Lookups::default() };
    assert!(applies(scram(AllUsers.scram_credential(hash, "a")), "valid", (9, 0)));
    let replaced = sasl::scram::credential_from_password(hash, "old", b"salt", 1);
    assert!(!applies(scram(Some(replaced)), "valid", (9, 0)));
    assert!(applies(token(), "valid", (9, 4)));
    assert!(!applies(token(), "other", (9, 4)));
    assert!(!applies(token(), "valid", (9, 5)));
    assert!(!applies(token(), "valid", (10, 4)));
    assert!(!applies(Lookups { before_loading: true, ..token() }, "valid", (9, 4)));
}
