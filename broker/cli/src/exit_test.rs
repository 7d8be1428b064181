//! Tests the messages of a failed start.

use super::*;
use std::io;

fn bind_error_message(why: ErrorKind) -> String {
    let addr = "192.0.2.1:9092".parse().expect("an address");
    let exit = Exit::start(&StartError::Listen { addr, error: io::Error::from(why) }, Path::new("data"));
    assert!(matches!(exit, Exit::Address(_)), "{exit:?}");
    exit.to_string()
}

#[test]
fn bind_error_names_the_address_and_a_remedy() {
    assert!(bind_error_message(ErrorKind::AddrInUse).contains("192.0.2.1:9092"));
    assert!(bind_error_message(ErrorKind::AddrInUse).contains("another broker"));
    assert!(bind_error_message(ErrorKind::AddrNotAvailable).contains("advertised.listeners"));
}
