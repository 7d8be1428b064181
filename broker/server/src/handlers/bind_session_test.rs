//! Tests the encoding of BindSession, who may send it, and that a binding is final.

use super::*;
use crate::handlers::ListenerType;
use model::security::KafkaPrincipal;
use std::net::Ipv6Addr;

fn user(name: &str) -> Principal {
    Principal::new(KafkaPrincipal::user(name), false).unwrap()
}

fn binding() -> Binding {
    let (address, listener) = (Ipv6Addr::LOCALHOST.into(), "CLIENTS".to_owned());
    Binding { incarnation: Uuid([7; 16]), principal: user("alice"), address, listener }
}

#[test]
fn binding_survives_encoding_and_an_incomplete_one_is_rejected() {
    let request = binding().encode();
    assert_eq!(Binding::decode(&request), Some(binding()));
    for incomplete in [
        EnvelopeRequest { request_data: request.request_data.slice(..17), ..request.clone() },
        EnvelopeRequest { request_principal: None, ..request.clone() },
        EnvelopeRequest { client_host_address: Bytes::new(), ..request.clone() },
    ] {
        assert_eq!(Binding::decode(&incomplete), None);
    }
}

#[test]
fn sender_must_use_the_inter_broker_listener_and_know_the_registration() {
    assert!(binding().is_from_broker(true, Some(Uuid([7; 16]))));
    assert!(!binding().is_from_broker(false, Some(Uuid([7; 16]))));
    assert!(!binding().is_from_broker(true, Some(Uuid([8; 16]))));
    assert!(!binding().is_from_broker(true, None));
}

#[test]
fn neither_a_second_binding_nor_a_login_changes_a_bound_connection() {
    let mut connection = ConnectionState::new(0, Ipv6Addr::UNSPECIFIED.into(), ListenerType::Broker, 0);
    let origin = |name| Origin { principal: user(name), ..connection.origin.clone() };
    let (alice, bob) = (origin("alice"), origin("bob"));
    assert!(connection.bind(alice) && !connection.bind(bob));
    connection.set_principal(user("broker"));
    assert_eq!(connection.origin.principal, user("alice"));
}
