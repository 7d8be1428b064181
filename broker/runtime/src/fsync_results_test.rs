//! Tests the rule for a failed fsync, in every order of three calls.

use super::*;
use crate::DiskErrorKind;
use std::pin::pin;
use std::task::Context;

fn file(inode: u64) -> FsyncTarget {
    FsyncTarget::File { device: 0, inode }
}

fn failure() -> Result<(), DiskError> {
    Err(DiskError { kind: DiskErrorKind::Io, op: "sync", path: "f".into(), detail: String::new() })
}

fn poll(result: impl Future<Output = Result<(), DiskError>>) -> Poll<bool> {
    pin!(result).poll(&mut Context::from_waker(Waker::noop())).map(|result| result.is_ok())
}

/// In `order`, each call appears once for its begin and once for its end. Call 0 fails.
fn check(target: &FsyncTarget, order: &[usize]) {
    let results = FsyncResults::default();
    let (mut running, mut ended, mut succeeded) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    for &call in order {
        match running.remove(&call) {
            None => drop(running.insert(call, results.begin(target.clone()))),
            Some(fsync) => {
                ended.insert(call, Box::pin(fsync.end(if call == 0 { failure() } else { Ok(()) })));
            }
        }
        ended.retain(|call, result| poll(result).map(|is_ok| succeeded.insert(*call, is_ok)).is_pending());
        assert_eq!(poll(results.begin(file(9)).end(Ok(()))), Poll::Ready(true), "another target");
    }
    let begin = |call| order.iter().position(|it| *it == call);
    let end = |call| order.iter().rposition(|it| *it == call);
    for call in 0..3 {
        let exposed_until = if matches!(target, FsyncTarget::Directory(_)) { begin(call) } else { end(call) };
        if begin(0) <= exposed_until {
            assert!(!succeeded[&call], "{target:?}, call {call} of {order:?}");
        } else if end(0) > end(1).max(end(2)) {
            assert!(succeeded[&call], "{target:?}, call {call} of {order:?}");
        }
    }
    assert_eq!(succeeded.len(), 3, "a result waits for ever in {order:?}");
}

#[test]
fn failure_reaches_every_call_whose_error_it_may_have_taken() {
    for digits in 0..3usize.pow(6) {
        let order: Vec<usize> = (0..6).map(|place| digits / 3usize.pow(place) % 3).collect();
        if (0..3).all(|call| order.iter().filter(|it| **it == call).count() == 2) {
            for target in [file(1), FsyncTarget::Directory("t-0".into()), FsyncTarget::FileSystem] {
                check(&target, &order);
            }
        }
    }
}

#[test]
fn emptied_file_can_be_fsynced_again() {
    let results = FsyncResults::default();
    drop(results.begin(file(1)).end(failure()));
    assert_eq!(poll(results.begin(file(1)).end(Ok(()))), Poll::Ready(false));
    results.emptied(&file(1));
    assert_eq!(poll(results.begin(file(1)).end(Ok(()))), Poll::Ready(true));
}

#[test]
fn dropped_call_delays_no_other() {
    let results = FsyncResults::default();
    let dropped = results.begin(file(1));
    let mut result = pin!(results.begin(file(1)).end(Ok(())));
    assert_eq!(poll(&mut result), Poll::Pending);
    drop(dropped);
    assert_eq!(poll(result), Poll::Ready(true));
}
