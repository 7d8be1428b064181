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

#[test]
fn login_is_accepted_only_with_a_name_that_fits_an_envelope() {
    let user = |bytes| Principal::new(KafkaPrincipal::user(&"a".repeat(bytes)), false);
    let longest = user(FIELD_BYTES_MAX).unwrap();
    assert_eq!(Principal::decode(longest.encode()), Some(longest));
    assert_eq!(user(FIELD_BYTES_MAX + 1), None);
}

proptest! {
    #[test]
    fn principal_survives_a_round_trip(principal_type in "\\PC{0,20}", name in "[a-z\\PC]{0,200}x", token: bool) {
        let principal = Principal::new(KafkaPrincipal::new(&principal_type, &name), token).unwrap();
        prop_assert_eq!(Principal::decode(principal.encode()), Some(principal));
    }
}
