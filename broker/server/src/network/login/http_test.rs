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
