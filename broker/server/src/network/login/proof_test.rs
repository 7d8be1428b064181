//! Tests of when a credential counts as withdrawn.

use super::*;
use model::security::{DelegationToken, KafkaPrincipal};
use sasl::{JwtError, ValidJwt};

const HASH: ScramMechanism = ScramMechanism::Sha256;

fn credential(password: &str) -> ScramCredential {
    sasl::scram::credential_from_password(HASH, password, b"salt", 1)
}

/// Each kind of credential has one that is named `known`. The tokens expire at 5 ms.
struct Known;

impl Credentials for Known {
    fn plain_password(&self, _: &str) -> Option<Secret> {
        None
    }

    fn scram_credential(&self, _: ScramMechanism, user: &str) -> Option<ScramCredential> {
        (user == "known").then(|| credential("current"))
    }

    fn delegation_token(&self, id: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)> {
        let token = DelegationToken {
            id: id.to_owned(),
            owner: KafkaPrincipal::user("a"),
            requester: KafkaPrincipal::user("a"),
            renewers: Vec::new(),
            issued_ms: 0,
            expires_ms: 5,
            expires_ms_max: 9,
        };
        (id == "known").then(|| (token, Secret::default()))
    }

    fn validate_bearer_token(&self, token: &str, now_ms: i64) -> Result<ValidJwt, JwtError> {
        let valid = ValidJwt { subject: "a".to_owned(), expires_ms: 5 };
        (token == "known" && now_ms < 5).then_some(valid).ok_or(JwtError::Signature)
    }

    fn unknown_user_key(&self) -> Vec<u8> {
        Vec::new()
    }
}

#[test]
fn scram_login_ends_when_its_credential_is_replaced_or_deleted() {
    let holds = |user: &str, password: Option<&str>| {
        let (user, credential) = (user.to_owned(), password.map(credential));
        Proof::Scram { user, mechanism: HASH, credential }.holds(&Known, 0, 0)
    };
    assert!(holds("known", Some("current")) && !holds("known", Some("old")));
    assert!(holds("known", None) && !holds("deleted", None) && !holds("deleted", Some("current")));
}

#[test]
fn login_ends_when_its_delegation_token_expires_or_is_removed() {
    let holds = |id: &str, now_ms| Proof::DelegationToken(id.to_owned()).holds(&Known, 0, now_ms);
    assert!(holds("known", 4) && !holds("known", 5) && !holds("removed", 4));
}

#[test]
fn login_ends_when_the_key_of_its_bearer_token_is_withdrawn() {
    let proof = |token: &str| Proof::Bearer {
        token: Secret::new(token.to_owned()),
        at_ms: 4,
        keys_version: Locked::new(0),
    };
    assert!(proof("known").holds(&Known, 1, 9));
    let withdrawn = proof("withdrawn");
    assert_eq!([0, 1, 1].map(|keys| withdrawn.holds(&Known, keys, 4)), [true, false, false]);
}
