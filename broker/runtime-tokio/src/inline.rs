//! Polls the tasks of a request on the thread that wakes them, because waking another thread costs more than
//! such a task's work.
//!
//! ```text
//! worker:             socket ─▶ connection ─▶ shard ─▶ starts a write, and sleeps
//! directory's thread: write ─▶ shard ─▶ responder ─▶ socket, and sleeps
//! ```
//!
//! A *run* is the time in which one thread polls the tasks that it wakes. It begins when tokio polls such a
//! task, or when a blocking call ends. Each task also has a tokio task, its *owner*. That polls it if it is
//! woken outside a run, if it yields, or once the run has lasted for [`RUN_MAX`]. So under load the workers
//! share the tasks as usual.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::coop::has_budget_remaining;

/// The time after which a run leaves its tasks to tokio. It is a few times the cost of waking a thread.
const RUN_MAX: Duration = Duration::from_micros(200);

thread_local! {
    /// The end of this thread's run, if it has one.
    static RUN_END: Cell<Option<Instant>> = const { Cell::new(None) };
    /// The tasks that the run has woken and not polled yet. Size limit: the process's tasks.
    static WOKEN: RefCell<VecDeque<Arc<Task>>> = const { RefCell::new(VecDeque::new()) };
    /// The task that this thread is polling.
    static POLLED: Cell<*const Task> = const { Cell::new(std::ptr::null()) };
}

struct Task {
    handle: Handle,
    /// `None` once it has ended or its owner is dropped.
    future: Mutex<Option<BoxFuture<'static, ()>>>,
    /// With the waker of the owner.
    state: Mutex<(State, Waker)>,
}

enum State {
    Idle,
    /// A run or the owner will poll it.
    Woken,
    /// The owner must let other tasks go first.
    Yielded,
    /// With the state that follows, unless the future ends.
    Polling(Next),
    /// With its panic, which continues in the owner.
    Ended(Option<Box<dyn Any + Send>>),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Next {
    Idle,
    Woken,
    Yielded,
}

/// Implements [`Runtime::inline`](runtime::Runtime::inline).
pub(crate) fn wrap<F>(handle: Handle, future: F) -> impl Future<Output = F::Output> + Send
where
    F: Future + Send + 'static,
    F::Output: Send,
{
    let (sender, mut output) = oneshot::channel();
    let future = Mutex::new(Some(future.map(|output| drop(sender.send(output))).boxed()));
    let state = Mutex::new((State::Woken, Waker::noop().clone()));
    Owner(Arc::new(Task { handle, future, state }))
        .map(move |()| output.try_recv().expect("the future has ended"))
}

/// Calls `wake` in a run, on a thread that may block.
pub(crate) fn run_after_call(wake: impl FnOnce()) {
    RUN_END.set(Some(Instant::now() + RUN_MAX));
    wake();
    match WOKEN.with_borrow(|woken| Some(woken.front()?.handle.clone())) {
        // This gives the run a budget of tokio's, without which a busy task would never return.
        Some(handle) => handle.block_on(async { finish_run() }),
        None => RUN_END.set(None),
    }
}

fn finish_run() {
    while has_budget_remaining()
        && is_in_run()
        && let Some(task) = WOKEN.with_borrow_mut(VecDeque::pop_front)
    {
        task.poll();
    }
    end_run();
}

fn is_in_run() -> bool {
    RUN_END.get().is_some_and(|end| Instant::now() < end)
}

fn end_run() {
    if RUN_END.take().is_some() {
        while let Some(task) = WOKEN.with_borrow_mut(VecDeque::pop_front) {
            task.wake_owner();
        }
    }
}

impl Task {
    fn state(&self) -> MutexGuard<'_, (State, Waker)> {
        self.state.lock().expect("no holder panics")
    }

    fn wake_owner(&self) {
        let owner = self.state().1.clone();
        owner.wake();
    }

    fn schedule(self: Arc<Self>) {
        if is_in_run() {
            WOKEN.with_borrow_mut(|woken| woken.push_back(self));
        } else {
            end_run();
            self.wake_owner();
        }
    }

    /// Polls the future if it is woken. Another thread may have done so first.
    fn poll(self: Arc<Self>) {
        match &mut self.state().0 {
            state @ State::Woken => *state = State::Polling(Next::Idle),
            _ => return,
        }
        let (waker, outer) = (Waker::from(self.clone()), POLLED.replace(Arc::as_ptr(&self)));
        let polled = catch_unwind(AssertUnwindSafe(|| {
            let _context = self.handle.enter();
            let mut slot = self.future.lock().expect("a task is not polled after its panic");
            let cx = &mut Context::from_waker(&waker);
            slot.take_if(|future| future.as_mut().poll(cx).is_ready());
            slot.is_none()
        }));
        POLLED.set(outer);
        let mut guard = self.state();
        let State::Polling(next) = guard.0 else { unreachable!("only this poll leaves the state") };
        guard.0 = match (polled, next) {
            (Ok(false), Next::Idle) => State::Idle,
            (Ok(false), Next::Woken) => State::Woken,
            (Ok(false), Next::Yielded) => State::Yielded,
            (ended, _) => State::Ended(ended.err()),
        };
        let (is_idle, is_woken) = (matches!(guard.0, State::Idle), matches!(guard.0, State::Woken));
        drop(guard);
        if is_woken {
            self.schedule();
        } else if !is_idle {
            self.wake_owner();
        }
    }
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        let is_yield = POLLED.get() == Arc::as_ptr(&self);
        match &mut self.state().0 {
            state @ State::Idle => *state = State::Woken,
            State::Polling(next) => {
                return *next = if is_yield { Next::Yielded } else { Next::Woken }.max(*next);
            }
            State::Woken | State::Yielded | State::Ended(_) => return,
        }
        self.schedule();
    }
}

/// The future of a task's tokio task.
struct Owner(Arc<Task>);

impl Future for Owner {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let mut guard = self.0.state();
        guard.1.clone_from(cx.waker());
        match &mut guard.0 {
            State::Idle | State::Polling(_) => {}
            State::Woken => {
                drop(guard);
                RUN_END.set(Some(Instant::now() + RUN_MAX));
                self.0.clone().poll();
                finish_run();
            }
            state @ State::Yielded => {
                *state = State::Woken;
                cx.waker().wake_by_ref();
            }
            State::Ended(None) => return Poll::Ready(()),
            State::Ended(panic) => {
                let panic = panic.take().expect("just matched");
                drop(guard);
                resume_unwind(panic);
            }
        }
        Poll::Pending
    }
}

impl Drop for Owner {
    /// Waits for a running poll, which would otherwise use tokio's timers after their shutdown.
    fn drop(&mut self) {
        let future = self.0.future.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).take();
        drop(future);
    }
}

#[cfg(test)]
#[path = "inline_test.rs"]
mod tests;
