//! Ends a run early on Ctrl-C, SIGTERM or a failure, and provides interruptible waits.

use signal_hook::consts::{SIGINT, SIGTERM};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The polling interval of a wait.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The stop flags, shared by all threads of a run.
#[derive(Clone, Debug)]
pub struct Interrupt {
    signalled: Arc<AtomicBool>,
    /// Set when no new fault may start, because time is up or something has failed.
    finished: Arc<AtomicBool>,
}

impl Interrupt {
    /// Installs handlers, so SIGINT and SIGTERM set a flag instead of terminating the process.
    pub fn install() -> Result<Interrupt, String> {
        let signalled = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM] {
            signal_hook::flag::register(signal, signalled.clone()).map_err(|why| why.to_string())?;
        }
        Ok(Interrupt { signalled, finished: Arc::new(AtomicBool::new(false)) })
    }

    /// Ends the fault phase, and wakes the threads in [`Interrupt::pause`].
    pub fn finish(&self) {
        self.finished.store(true, Ordering::SeqCst);
    }

    /// Whether the fault phase has ended or a signal has arrived.
    pub fn is_finished(&self) -> bool {
        self.finished.load(Ordering::SeqCst) || self.signalled.load(Ordering::SeqCst)
    }

    /// Returns an error if a signal has arrived.
    pub fn check(&self) -> Result<(), String> {
        match self.signalled.load(Ordering::SeqCst) {
            true => Err("interrupted".to_string()),
            false => Ok(()),
        }
    }

    /// Sleeps for `time`, or until the fault phase ends.
    pub fn pause(&self, time: Duration) {
        let deadline = Instant::now() + time;
        while !self.is_finished() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL.min(deadline.saturating_duration_since(Instant::now())));
        }
    }

    /// Polls until `probe` returns true, for at most `timeout`.
    pub fn until(
        &self,
        what: &str,
        timeout: Duration,
        mut probe: impl FnMut() -> Result<bool, String>,
    ) -> Result<(), String> {
        let deadline = Instant::now() + timeout;
        while !probe()? {
            self.check()?;
            if Instant::now() > deadline {
                return Err(format!("{what}: timed out after {} s", timeout.as_secs()));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}
