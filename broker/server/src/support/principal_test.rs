//! Tests of the principal's encoding.

use super::*;
use proptest::prelude::*;

#[test]
fn kafka_encoding_of_a_user_is_decoded() {
    let alice = Principal::decode(Bytes::from_static(b"\x00\x00\x05User\x06alice\x00\x00")).unwrap();
    assert_eq!(alice.name(), "alice");
    assert_eq!(Principal::decode(Principal::Anonymous.encode()), Some(Principal::Anonymous));
}

#[test]
fn unknown_version_and_truncated_data_are_not_decoded() {
    for bytes in [&b""[..], b"\x00\x01\x05User\x06alice\x00\x00", b"\x00\x00\x05User\x06ali"] {
        assert_eq!(Principal::decode(Bytes::from_static(bytes)), None);
    }
}

proptest! {
    #[test]
    fn principal_survives_a_round_trip(principal_type in "\\PC{0,20}", name in "[a-z\\PC]{0,200}x", token: bool) {
        let user = AuthenticatedPrincipal { principal_type, name, token_authenticated: token };
        let principal = Principal::Authenticated(Arc::new(user));
        prop_assert_eq!(Principal::decode(principal.encode()), Some(principal));
    }
}
