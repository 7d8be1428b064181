//! Applies the rule for a failed fsync (`runtime::FsyncResults`) on a thread that may block.

use crate::errno::sync_error;
use runtime::{DiskError, FsyncResults, FsyncTarget};
use rustix::fs::Stat;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

/// The target for a file's fsyncs.
#[allow(clippy::unnecessary_cast, reason = "the types depend on the platform")]
pub(crate) fn target(stat: &Stat) -> FsyncTarget {
    FsyncTarget::File { device: stat.st_dev as u64, inode: stat.st_ino as u64 }
}

/// Calls `fsync`, and blocks until its result can be relied on.
pub(crate) fn run(
    results: &FsyncResults,
    target: FsyncTarget,
    path: &Path,
    fsync: impl FnOnce() -> rustix::io::Result<()>,
) -> Result<(), DiskError> {
    let running = results.begin(target);
    let mut result = pin!(running.end(fsync().map_err(|errno| sync_error(path, errno))));
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    loop {
        match result.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => return result,
            Poll::Pending => thread::park(),
        }
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

#[cfg(test)]
#[path = "fsync_test.rs"]
mod tests;
