//! Runs the futures of a test on the in-memory disk, without a runtime.

use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

/// Runs a future on the in-memory disk. Returns `None` if it blocks, which simulates a crash.
pub fn run<T>(future: impl Future<Output = T>) -> Option<T> {
    let mut future = pin!(future);
    let woken = Arc::new(Woken::default());
    let waker = Waker::from(woken.clone());
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(value) => return Some(value),
            // The future only yielded.
            Poll::Pending if std::mem::take(&mut *woken.0.lock().unwrap()) => {}
            Poll::Pending => return None,
        }
    }
}

#[derive(Default)]
struct Woken(Mutex<bool>);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        *self.0.lock().unwrap() = true;
    }
}

/// Runs a future that must not block.
pub fn finish<T>(future: impl Future<Output = T>) -> T {
    run(future).expect("the disk operation must not block")
}
