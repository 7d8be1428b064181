//! The real side of a run. Its threads start before the simulation, in which madsim forbids new threads and
//! replaces the clock.

// The host runs outside the simulation, so it uses real threads, sockets, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod control;
mod inbox;
mod ports;
mod sockets;
mod tls;

pub use tls::Tls;

use crate::bridge::{Input, Inputs, Notice, Output, Owner, Service, Step};
use crate::cluster::{self, Outcome};
use crate::input_log::Writer;
use crate::setup::{BROKERS, Setup};
use inbox::Inbox;
use ports::Port;
use sim_harness::harness::Main;
use sockets::Sockets;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use tokio::sync::mpsc;
use tokio_rustls::TlsAcceptor;

/// The ports and the clock of one run. The threads end with the process.
pub struct Host {
    setup: Setup,
    inbox: Arc<Inbox>,
    /// The windows of the connections bound this queue.
    outputs: mpsc::UnboundedSender<Output>,
}

/// Finds the process of a connection, given its own port and the one that it has connected to. It may block.
pub type FindOwner = fn(u16, u16) -> Option<Owner>;

/// Passes steps to the cluster, from any thread.
pub struct Steps(Arc<Inbox>);

impl Steps {
    pub fn send(&self, step: Step) {
        self.0.push(Input::Step(step));
    }
}

impl Host {
    /// Binds the ports. `notify` gets the cluster's notices.
    pub fn bind(
        mut setup: Setup,
        tls: Option<&Tls>,
        notify: fn(Notice),
        find_owner: FindOwner,
    ) -> Result<Host, String> {
        let (tls, bootstrap) = (
            tls.map(|tls| tls.acceptor(notify)).transpose()?,
            setup.ports.bootstrap.as_mut().map(Port::reserve).transpose()?,
        );
        let mut brokers = BTreeMap::new();
        for (id, number) in BROKERS.into_iter().zip(&mut setup.ports.brokers) {
            brokers.insert(id, Port::reserve(number)?);
        }
        let (registry, control) =
            (Port::reserve(&mut setup.ports.registry)?, Port::reserve(&mut setup.ports.control)?);
        setup.wall_ms = inbox::wall_ms();
        let (inbox, (outputs, receiver)) = (Inbox::with_clock(), mpsc::unbounded_channel());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|why| format!("cannot start the network thread: {why}"))?;
        let network =
            Network { brokers, bootstrap, tls, registry, control, inbox: inbox.clone(), notify, find_owner };
        let failures = inbox.clone();
        std::thread::spawn(move || {
            if let Err(why) = runtime.block_on(network.run(receiver)) {
                failures.fail(why);
            }
        });
        Ok(Host { setup, inbox, outputs })
    }

    pub fn steps(&self) -> Steps {
        Steps(self.inbox.clone())
    }

    /// Runs the cluster until [`Step::Finish`], and writes its inputs to `log`.
    pub fn run(self, broker: Main, log: Option<&Path>) -> Result<Outcome, String> {
        let writer = log.map(|path| Writer::new(File::create(path)?, &self.setup));
        let writer = writer.transpose().map_err(log_error)?.map(|writer| Arc::new(Mutex::new(writer)));
        let inputs = Box::new(Live { inbox: self.inbox.clone(), writer: writer.clone() });
        let outputs = Box::new(move |output| drop(self.outputs.send(output)));
        let outcome = cluster::run(self.setup, broker, inputs, outputs, None)?;
        if let Some(writer) = writer {
            writer.lock().expect("a panic ends the process").finish(&outcome.hash).map_err(log_error)?;
        }
        self.inbox.failure().map_or(Ok(outcome), Err)
    }
}

fn log_error(why: io::Error) -> String {
    format!("cannot write the input log: {why}")
}

struct Live {
    inbox: Arc<Inbox>,
    writer: Option<Arc<Mutex<Writer<File>>>>,
}

impl Inputs for Live {
    fn tick(&mut self, wall_ms: i64) -> Vec<Input> {
        let inputs = self.inbox.tick(wall_ms);
        if let Some(writer) = &self.writer
            && let Err(why) = writer.lock().expect("a panic ends the process").tick(&inputs)
        {
            self.inbox.fail(log_error(why));
        }
        inputs
    }
}

/// The thread that owns the sockets.
struct Network {
    brokers: BTreeMap<i32, Port>,
    bootstrap: Option<Port>,
    tls: Option<TlsAcceptor>,
    registry: Port,
    control: Port,
    inbox: Arc<Inbox>,
    notify: fn(Notice),
    find_owner: FindOwner,
}

impl Network {
    /// Performs the outputs in order, so the ports are open before the notice that the cluster is ready.
    async fn run(mut self, mut outputs: mpsc::UnboundedReceiver<Output>) -> Result<(), String> {
        let (sockets, requests) = (
            Sockets::new(&self.inbox, self.find_owner, self.tls.take(), self.notify),
            control::Requests::new(&self.inbox),
        );
        self.registry.open(sockets.acceptor(Service::Registry))?;
        self.control.open(requests.acceptor())?;
        while let Some(output) = outputs.recv().await {
            match output {
                Output::Listening(id, is_open) => {
                    let port = self.brokers.get_mut(&id).expect("each broker has a port");
                    if is_open {
                        port.open(sockets.acceptor(Service::Broker(id)))?
                    } else {
                        port.close().await?
                    }
                }
                Output::Data(connection, bytes) => sockets.write(connection, bytes),
                Output::Read(connection, bytes) => sockets.widen_window(connection, bytes),
                Output::Close(connection, closing) => sockets.close(connection, closing),
                Output::Control(request, result) => requests.respond(request, result),
                Output::Notice(notice) => {
                    if let (Notice::Ready(_), Some(port)) = (&notice, &mut self.bootstrap) {
                        port.open(sockets.acceptor(Service::Bootstrap))?;
                    }
                    (self.notify)(notice);
                }
            }
        }
        Ok(())
    }
}
