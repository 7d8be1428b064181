//! Runs a node on the production runtime until a signal or a failure stops it.
//!
//! The server's generic code is compiled here. The crate is separate from the binary, which is compiled again
//! after each commit.

// This crate is outside the simulated core, so it may use real files, threads and clocks.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod systemd;

use cli::{Exit, FormatNotes, Node, READY, Signals, console_url};
use console::Console;
use model::config::BrokerSettings;
use runtime_tokio::{Threads, TokioRuntime, descriptors_max};
use server::{Broker, Host, StartError, Stopped};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use systemd::State;
use tracing::{info, warn};

/// Runs the node until it stops.
#[inline(never)]
pub fn run(Node { settings, supervised, notes, loggers }: Node) -> Result<(), Exit> {
    if !cfg!(target_os = "linux") {
        warn!("Tidemark on {} is for development only: use Linux in production", std::env::consts::OS);
    }
    let data_dir = settings.metadata_dir().to_owned();
    let serve = |rt: TokioRuntime| serve(rt.with_loggers(loggers), settings, supervised, notes);
    let served = Threads::default().run(&data_dir, serve);
    served.map_err(|error| Exit::Directory { path: data_dir, why: error.to_string() })?
}

/// [`Broker::start_in`] with the console. It is boxed, so that the caller does not compile the generic broker
/// again.
#[inline(never)]
pub fn start(
    rt: TokioRuntime,
    settings: BrokerSettings,
    lacks_controller: fn(),
) -> Pin<Box<dyn Future<Output = Result<Broker<TokioRuntime>, StartError>> + Send>> {
    let console = Arc::new(Console::default());
    let host = Host { descriptors_max: descriptors_max(), lacks_controller, console: Some(console) };
    Box::pin(Broker::start_in(rt, settings, host))
}

async fn serve(
    rt: TokioRuntime,
    settings: BrokerSettings,
    supervised: bool,
    notes: Option<FormatNotes>,
) -> Result<(), Exit> {
    let data_dir = settings.metadata_dir().to_owned();
    let mut signals = if supervised { Signals::listen_with_stdin() } else { Signals::listen() };
    // The nodes of `tidemark local` inherit its socket, but are not the service.
    let notify: fn(State) = if supervised { |_| () } else { systemd::notify };
    let lacks_controller: fn() = if supervised { || () } else { || systemd::notify(State::Waiting) };
    let starting = start(rt, settings.clone(), lacks_controller);
    let broker = tokio::select! { biased;
        () = signals.next() => {
            warn!("stopped before startup finished: the next start runs log recovery");
            return Ok(());
        }
        started = starting => started.map_err(|error| Exit::start(&error, &data_dir))?,
    };
    if let Some(notes) = notes {
        notes.write(false);
    }
    let absolute = |dir: PathBuf| std::path::absolute(&dir).unwrap_or(dir).display().to_string();
    let directories = Vec::from_iter(settings.directories().into_iter().map(absolute));
    info!("listening on {}, storing in {}", broker.addr(), directories.join(", "));
    if supervised {
        println!("{}", READY);
    } else if let Some(url) = console_url(&settings, broker.addr()) {
        info!("the console is at {url}");
    }
    notify(State::Serving);
    let stopped = tokio::select! { biased;
        stopped = broker.stopped() => stopped,
        () = signals.next() => tokio::select! { biased;
            stopped = async { notify(State::Stopping); broker.stop().await } => stopped,
            () = signals.next() => return Err(Exit::ShutdownInterrupted),
        },
    };
    match stopped {
        Stopped::Clean => {
            info!("stopped");
            Ok(())
        }
        Stopped::Unclean => {
            warn!(
                "stopped without a clean-shutdown file, because a write failed or a log needs a repair; the next start runs log recovery"
            );
            Ok(())
        }
        Stopped::Fenced(why) => Err(Exit::Fatal(why)),
    }
}
