//! Tests of the client identity that the controller takes from an envelope.

use super::*;

#[test]
fn principal_and_address_come_from_the_envelope() {
    let alice = Principal::decode(Bytes::from_static(b"\x00\x00\x05User\x06alice\x00\x00")).unwrap();
    for client in ["10.0.0.7", "2001:db8::7"].map(|address| address.parse().unwrap()) {
        let envelope = crate::cluster::forwarding::envelope(Bytes::new(), &alice, client);
        let origin = origin(IpAddr::from([10, 0, 0, 1]), &envelope, true).unwrap();
        assert_eq!((origin.principal.name(), origin.peer), ("alice", client));
    }
}

#[test]
fn envelope_without_identity_counts_as_an_anonymous_client_on_the_broker() {
    let broker = IpAddr::from([10, 0, 0, 1]);
    let origin = origin(broker, &EnvelopeRequest::default(), false).unwrap();
    assert_eq!((origin.principal, origin.peer), (Principal::Anonymous, broker));
}

#[test]
fn authorizer_rejects_an_envelope_without_a_valid_principal_or_address() {
    let broker = IpAddr::from([10, 0, 0, 1]);
    let valid = crate::cluster::forwarding::envelope(Bytes::new(), &Principal::Anonymous, broker);
    for request_principal in [None, Some(Bytes::from_static(b"custom"))] {
        let envelope = EnvelopeRequest { request_principal, ..valid.clone() };
        assert_eq!(origin(broker, &envelope, true).err(), Some(ErrorCode::PrincipalDeserializationFailure));
    }
    let envelope = EnvelopeRequest { client_host_address: Bytes::from_static(b"abc"), ..valid };
    assert_eq!(origin(broker, &envelope, true).err(), Some(ErrorCode::InvalidRequest));
}
