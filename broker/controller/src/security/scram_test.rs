//! Tests of changes to SCRAM credentials, and of the credentials that a new cluster starts with.

use super::*;
use crate::fixture::Fixture;
use crate::image::credentials::token_record;
use ScramMechanism::{Sha256, Sha512};
use model::security::{DelegationToken, Secret};

fn credential(iterations: u32) -> ScramCredential {
    ScramCredential {
        salt: vec![1],
        stored_key: Secret::new(vec![2]),
        server_key: Secret::new(vec![3]),
        iterations,
    }
}

fn change(user: &str, mechanism: ScramMechanism, iterations: Option<u32>) -> AlteredCredential {
    AlteredCredential {
        user: user.to_owned(),
        mechanism: Some(mechanism),
        credential: iterations.map(credential),
    }
}

/// The error of each user, in the order of their names.
fn alter(fixture: &mut Fixture, changes: &[AlteredCredential]) -> Vec<Option<Reason>> {
    let decision = fixture.controller.alter_scram_credentials(changes).unwrap();
    fixture.append(decision).into_values().map(|outcome| outcome.err().map(|error| error.reason)).collect()
}

#[test]
fn user_exists_until_its_last_credential_is_deleted() {
    let mut fixture = Fixture::new();
    for (mechanism, iterations) in
        [(Sha256, Some(4096)), (Sha512, Some(4096)), (Sha512, Some(16384)), (Sha256, None)]
    {
        assert_eq!(alter(&mut fixture, &[change("a", mechanism, iterations)]), [None]);
    }
    assert_eq!(fixture.image().scram_credentials().collect::<Vec<_>>(), [("a", Sha512, &credential(16384))]);
    assert_eq!(alter(&mut fixture, &[change("a", Sha512, None)]), [None]);
    assert_eq!(fixture.image().scram_users().len(), 0);
}

#[test]
fn invalid_change_affects_only_its_user() {
    let mut fixture = Fixture::new();
    let salted = ScramCredential { salt: vec![0; SALT_BYTES_MAX + 1], ..credential(4096) };
    let changes = [
        change("", Sha256, Some(4096)),
        change("a", Sha256, Some(4095)),
        change("b", Sha256, Some(16385)),
        AlteredCredential { credential: Some(salted), ..change("c", Sha256, None) },
        AlteredCredential { mechanism: None, ..change("d", Sha256, Some(4096)) },
        change("e", Sha256, None),
        change("e", Sha256, Some(4096)),
        change("f", Sha256, Some(4096)),
        change("f", Sha512, Some(4096)),
        change("g", Sha256, Some(4096)),
    ];
    let others = [Reason::UnsupportedSaslMechanism, Reason::ResourceNotFound, Reason::DuplicateResource];
    let errors = [Reason::UnacceptableCredential; 4].into_iter().chain(others).map(Some);
    assert_eq!(alter(&mut fixture, &changes), errors.chain([None]).collect::<Vec<_>>());
    assert_eq!(fixture.image().scram_users().collect::<Vec<_>>(), ["g"]);
}

#[test]
fn bootstrap_credential_is_written_once() {
    let mut fixture = Fixture::standby();
    fixture.controller.bootstrap_with(vec![scram_record("admin", Sha256, &credential(4096))]);
    fixture.lead();
    assert_eq!(fixture.image().scram_credential("admin", Sha256), Some(&credential(4096)));
    assert_eq!(alter(&mut fixture, &[change("admin", Sha256, None)]), [None]);
    fixture.commit();
    fixture.controller.resigned();
    fixture.lead();
    assert_eq!(fixture.image().scram_credential("admin", Sha256), None);
}

fn token(id: &str, owner: &str, requester: &str) -> MetadataRecord {
    let token = DelegationToken {
        id: id.to_owned(),
        owner: KafkaPrincipal::user(owner),
        requester: KafkaPrincipal::user(requester),
        renewers: vec![KafkaPrincipal::user("a")],
        issued_ms: 0,
        expires_ms: 1,
        expires_ms_max: 1,
    };
    token_record(&token).into()
}

#[test]
fn last_credential_is_deleted_with_the_tokens_that_its_user_owns_or_has_requested() {
    let mut fixture = Fixture::new();
    let tokens = vec![token("owned", "a", "b"), token("renewable", "b", "b"), token("requested", "b", "a")];
    fixture.append(Decision::atomic(tokens, ()));
    for (mechanism, iterations) in
        [(Sha256, Some(4096)), (Sha512, Some(4096)), (Sha256, None), (Sha512, Some(8192))]
    {
        assert_eq!(alter(&mut fixture, &[change("a", mechanism, iterations)]), [None]);
    }
    let replacement = [change("a", Sha512, None), change("a", Sha512, Some(4096))];
    assert_eq!(alter(&mut fixture, &replacement), [Some(Reason::DuplicateResource)]);
    assert_eq!(fixture.image().delegation_tokens().len(), 3);
    assert_eq!(alter(&mut fixture, &[change("a", Sha512, None)]), [None]);
    assert_eq!(fixture.image().delegation_tokens().map(|it| &it.id).collect::<Vec<_>>(), ["renewable"]);
}

#[test]
fn user_with_more_tokens_than_one_batch_is_deleted_after_them() {
    let mut fixture = Fixture::new();
    assert_eq!(alter(&mut fixture, &[change("a", Sha256, Some(4096))]), [None]);
    fixture.append(Decision::atomic((0..RECORDS_MAX).map(|n| token(&n.to_string(), "a", "b")).collect(), ()));
    let decision = fixture.controller.alter_scram_credentials(&[change("a", Sha256, None)]).unwrap();
    assert_eq!(decision.batches(RECORDS_MAX).map(<[_]>::len).collect::<Vec<_>>(), [RECORDS_MAX, 1]);
    assert!(matches!(decision.records.last(), Some(MetadataRecord::RemoveUserScramCredential(_))));
}
