//! Tests the validation of a change when no task runs.

use super::*;
use std::task::{Context, Poll, Waker};

fn validate(reloads: &StoreReloads) -> Poll<Result<(), String>> {
    let names = vec!["listener.name.internal.ssl.keystore.location".to_owned()];
    let validation = std::pin::pin!(reloads.validate(StoreChange { names, dynamic: Overrides::new() }));
    validation.poll(&mut Context::from_waker(Waker::noop()))
}

#[test]
fn broker_without_tls_accepts_a_change() {
    assert_eq!(validate(&StoreReloader::new(BrokerId(1), Vec::new()).0), Poll::Ready(Ok(())));
}

#[test]
fn change_is_rejected_after_the_task_has_ended() {
    let (sender, _) = mpsc::channel(1);
    assert!(matches!(validate(&StoreReloads(Some(sender))), Poll::Ready(Err(_))));
}
