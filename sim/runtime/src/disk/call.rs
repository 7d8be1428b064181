//! The future of one disk operation.

use super::adapter::SimDisk;
use super::perform::{DiskRequest, DiskResponse};
use super::state::{DiskId, Outcome};
use crate::runtime::Process;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

/// An operation that starts at its first poll. Dropping the future does not cancel it, as with a real kernel.
pub(super) struct DiskCall {
    process: Process,
    disk: DiskId,
    progress: Progress,
}

enum Progress {
    Fresh(DiskRequest),
    Waiting(u64),
    Done,
}

impl DiskCall {
    pub(super) fn new(disk: &SimDisk, work: DiskRequest) -> DiskCall {
        DiskCall { process: disk.process.clone(), disk: disk.id, progress: Progress::Fresh(work) }
    }
}

impl Future for DiskCall {
    type Output = Outcome;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Outcome> {
        let this = &mut *self;
        let mut state = this.process.shared.lock();
        if !state.is_alive(this.process.node, this.process.incarnation) {
            return Poll::Pending;
        }
        let outcome = match std::mem::replace(&mut this.progress, Progress::Done) {
            Progress::Fresh(work) => match state.disk_submit(this.disk, work, cx.waker()) {
                Ok(number) => {
                    this.progress = Progress::Waiting(number);
                    return Poll::Pending;
                }
                Err(outcome) => outcome,
            },
            Progress::Waiting(number) => match state.disk_poll(this.disk, number, cx.waker()) {
                Some(outcome) => outcome,
                None => {
                    this.progress = Progress::Waiting(number);
                    return Poll::Pending;
                }
            },
            Progress::Done => panic!("polled after completion"),
        };
        Poll::Ready(outcome)
    }
}

impl Drop for DiskCall {
    fn drop(&mut self) {
        if let Progress::Waiting(number) = self.progress {
            let mut state = self.process.shared.lock();
            if state.is_alive(self.process.node, self.process.incarnation) {
                state.disk_abandon(self.disk, number);
            }
        }
    }
}

impl DiskResponse {
    pub(super) fn nothing(self) {
        assert!(matches!(self, DiskResponse::Nothing), "the operation should return no value");
    }
}
