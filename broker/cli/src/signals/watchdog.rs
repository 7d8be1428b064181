//! Ends the process after its second shutdown request, whatever its other threads do.
//!
//! A handler replaces a signal's default action for the rest of the process. A command cannot react while it
//! is blocked, for example in a write to a pipe that is not read, and that can block all of tokio's threads.
//! So a thread of its own counts the requests.

use crate::exit::INTERRUPTED;
use signal_hook::consts::{SIGINT, SIGTERM};
use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;
use std::sync::{OnceLock, mpsc};
use std::thread;
use std::time::Duration;

/// The time for which a command can still exit by itself, with a message that says what it has left undone.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum wait for the last message, because standard error may be blocked too.
const MESSAGE_TIMEOUT: Duration = Duration::from_millis(200);

/// Takes one byte for each request. `None` if the watchdog could not start.
static REQUESTS: OnceLock<Option<UnixStream>> = OnceLock::new();

/// Starts the watchdog, unless it is running.
pub(super) fn start() {
    let warn = |error: &io::Error| tracing::warn!(%error, "a second signal may not end this process");
    REQUESTS.get_or_init(|| spawn().inspect_err(warn).ok());
}

/// Counts a request that is not a signal.
pub(super) fn count_request() {
    if let Some(mut requests) = REQUESTS.get().and_then(Option::as_ref) {
        // The socket is full only after the second request.
        let _ = requests.write_all(&[0]);
    }
}

fn spawn() -> io::Result<UnixStream> {
    let (mut receiver, requests) = UnixStream::pair()?;
    thread::Builder::new().name("tidemark-signal".to_owned()).spawn(move || {
        if receiver.read_exact(&mut [0; 2]).is_ok() {
            thread::sleep(EXIT_TIMEOUT);
            exit();
        }
    })?;
    for signal in [SIGINT, SIGTERM] {
        signal_hook::low_level::pipe::register(signal, requests.try_clone()?)?;
    }
    Ok(requests)
}

fn exit() -> ! {
    let (printed, has_printed) = mpsc::channel();
    let print =
        move || printed.send(writeln!(io::stderr(), "tidemark: a second signal interrupted the shutdown"));
    // If the thread cannot start, the channel is closed.
    let _ = thread::Builder::new().spawn(print);
    let _ = has_printed.recv_timeout(MESSAGE_TIMEOUT);
    // `std::process::exit` would flush standard output, which may block.
    signal_hook::low_level::exit(INTERRUPTED.into())
}
