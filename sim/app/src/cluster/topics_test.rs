//! Tests that a failed request does not leave a topic unchecked.

use super::*;
use std::future::ready;
use std::task::{Context, Waker};

#[test]
fn a_failed_request_is_repeated_and_the_other_brokers_are_still_asked() {
    let mut asked = Vec::new();
    let ask = |broker| {
        asked.push(broker);
        ready((asked.len() > 1).then_some(()))
    };
    let mut context = Context::from_waker(Waker::noop());
    assert!(std::pin::pin!(ask_until_all_respond(ask, || ready(()))).poll(&mut context).is_ready());
    assert_eq!(asked, [BROKERS, BROKERS].concat());
}
