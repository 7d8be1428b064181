//! Shutdown requests: Ctrl-C, SIGTERM and, for a supervised node, its standard input.

mod watchdog;

use std::io::Read;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;

/// All sources of shutdown requests.
pub struct Signals {
    interrupted: Signal,
    terminated: Signal,
    /// Requests from the supervisor. Closed if there is no supervisor or standard input has ended.
    supervisor: mpsc::Receiver<()>,
}

impl Signals {
    /// Listens for SIGINT and SIGTERM. The process ends at most a few seconds after the second request.
    pub fn listen() -> Signals {
        let (_, supervisor) = mpsc::channel(1);
        let listen = |kind| signal(kind).expect("installing a signal handler");
        let (interrupted, terminated) = (listen(SignalKind::interrupt()), listen(SignalKind::terminate()));
        watchdog::start();
        Signals { interrupted, terminated, supervisor }
    }

    /// Listens for signals and on standard input. Each byte is a shutdown request, and so is end of input or
    /// a read error.
    pub fn listen_with_stdin() -> Signals {
        let (signals, (sender, supervisor)) = (Signals::listen(), mpsc::channel(1));
        std::thread::spawn(move || {
            let mut byte = [0];
            loop {
                let more = matches!(std::io::stdin().read(&mut byte), Ok(1));
                watchdog::count_request();
                if sender.blocking_send(()).is_err() || !more {
                    return;
                }
            }
        });
        Signals { supervisor, ..signals }
    }

    /// Waits for the next shutdown request.
    pub async fn next(&mut self) {
        tokio::select! { biased;
            _ = self.interrupted.recv() => {}
            _ = self.terminated.recv() => {}
            Some(()) = self.supervisor.recv() => {}
        }
    }
}
