//! The application's handle to a producer: accepts records and returns their outcomes.

use super::config::{ProducerConfig, ProducerConfigError};
use super::record::{Cause, Delivered, Record, Undelivered};
use super::task;
use crate::cluster::ClusterConfig;
use crate::environment::ToClientRuntime;
use crate::security::Security;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::sync::{mpsc, oneshot};

/// Maximum number of commands queued for the task. Callers wait at the limit.
pub(super) const COMMANDS_MAX: usize = 1_024;

/// A command from the handle to the producer's task.
pub(super) enum Command {
    Send { record: Record, outcome: oneshot::Sender<Result<Delivered, Undelivered>> },
    Flush { done: oneshot::Sender<()> },
}

/// A producer. Dropping it stops all sends and reports the pending records as undelivered.
#[derive(Clone)]
pub struct Producer {
    pub(super) commands: mpsc::Sender<Command>,
}

/// A future that resolves to the outcome of one record.
#[must_use = "delivery errors are lost unless the outcome is awaited"]
pub struct Delivery(oneshot::Receiver<Result<Delivered, Undelivered>>);

impl Producer {
    /// Validates the configuration and starts the producer's task. It connects when the first record is sent.
    pub fn start(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        config: ProducerConfig,
    ) -> Result<Producer, ProducerConfigError> {
        Producer::start_secured(runtime, cluster, Security::default(), config)
    }

    /// Like [`Producer::start`], with TLS or SASL. After a failed login or certificate check, all pending and
    /// later records fail with [`Cause::Refused`], which names the cause.
    pub fn start_secured(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        security: Security,
        config: ProducerConfig,
    ) -> Result<Producer, ProducerConfigError> {
        config.check()?;
        let runtime = runtime.to_client_runtime();
        let (commands, command_rx) = mpsc::channel(COMMANDS_MAX);
        runtime.spawn_detached("producer", task::run(runtime.clone(), cluster, security, config, command_rx));
        Ok(Producer { commands })
    }

    /// Submits a record, waiting for buffer space if necessary. The [`Delivery`] resolves within
    /// `delivery.timeout.ms`. Records are sent in submission order.
    pub async fn send(&self, record: Record) -> Delivery {
        let (outcome, delivery) = oneshot::channel();
        // If the task has ended, the dropped sender reports that through the `Delivery`.
        let _ = self.commands.send(Command::Send { record, outcome }).await;
        Delivery(delivery)
    }

    /// Sends all submitted records without lingering, and waits until each has an outcome.
    pub async fn flush(&self) {
        let (done, flushed) = oneshot::channel();
        let _ = self.commands.send(Command::Flush { done }).await;
        let _ = flushed.await;
    }
}

impl Future for Delivery {
    type Output = Result<Delivered, Undelivered>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let result = ready!(Pin::new(&mut self.0).poll(cx));
        Poll::Ready(result.unwrap_or(Err(Undelivered { cause: Cause::Closed, definite: false })))
    }
}
