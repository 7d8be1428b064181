//! The application's handle to a transactional producer.

use super::config::{TransactionConfig, TransactionConfigError, TransactionError, TransactionFailure};
use super::manager::{Call, NO_TRANSACTION};
use super::task;
use crate::cluster::ClusterConfig;
use crate::environment::ToClientRuntime;
use crate::group::{GroupMetadata, Offsets};
use crate::producer::handle::COMMANDS_MAX;
use crate::producer::{Delivery, Producer, ProducerConfig, Record};
use crate::security::Security;
use model::time::Instant;
use tokio::sync::{mpsc, oneshot};

/// A call from the handle to the task. Calls have their own channel, so that a full buffer does not delay an
/// abort.
pub(super) struct CallCommand {
    pub(super) call: Call,
    pub(super) deadline: Instant,
    pub(super) reply: oneshot::Sender<Result<(), TransactionError>>,
}

/// A producer that writes in transactions. Call [`init`](Self::init) once, and then for each transaction
/// [`begin`](Self::begin), [`send`](Self::send), [`send_offsets`](Self::send_offsets) and
/// [`commit`](Self::commit) or [`abort`](Self::abort).
///
/// Only `send` and `flush` are cancel-safe. The other methods take a deadline instead, and can be repeated
/// after [`TransactionError::TimedOut`]. Dropping the producer sends no request, as if the process had been
/// killed.
pub struct TransactionalProducer {
    records: Producer,
    calls: mpsc::Sender<CallCommand>,
    /// Whether the application has begun a transaction and has not tried to end it.
    in_transaction: bool,
}

impl TransactionalProducer {
    /// Validates the configuration and starts the producer's task.
    pub fn start(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        config: ProducerConfig,
        transactions: TransactionConfig,
    ) -> Result<TransactionalProducer, TransactionConfigError> {
        TransactionalProducer::start_secured(runtime, cluster, Security::default(), config, transactions)
    }

    /// Like [`TransactionalProducer::start`], with TLS or SASL. A failed login or certificate check is
    /// [`TransactionError::Fatal`], and [`Security::last_failure`] names its cause.
    pub fn start_secured(
        runtime: &dyn ToClientRuntime,
        cluster: ClusterConfig,
        security: Security,
        config: ProducerConfig,
        transactions: TransactionConfig,
    ) -> Result<TransactionalProducer, TransactionConfigError> {
        transactions.check(&config)?;
        let runtime = runtime.to_client_runtime();
        let (commands, command_rx) = mpsc::channel(COMMANDS_MAX);
        let (calls, call_rx) = mpsc::channel(1);
        let task = task::run(runtime.clone(), cluster, security, config, transactions, command_rx, call_rx);
        runtime.spawn_detached("transactional-producer", task);
        Ok(TransactionalProducer { records: Producer { commands }, calls, in_transaction: false })
    }

    /// Gets a producer ID and epoch. This fences earlier producers with the same transactional ID, and waits
    /// until their last transaction has ended.
    pub async fn init(&mut self, deadline: Instant) -> Result<(), TransactionError> {
        self.call(Call::Init, deadline).await
    }

    /// Begins a transaction. It sends no request: the transaction's timeout starts with its first write.
    pub async fn begin(&mut self) -> Result<(), TransactionError> {
        self.call(Call::Begin, Instant(u64::MAX)).await?;
        self.in_transaction = true;
        Ok(())
    }

    /// Submits a record to the open transaction, waiting for buffer space if necessary. A delivered record is
    /// in the log but not committed yet. The [`Delivery`] need not be awaited, because the commit fails if
    /// any record did.
    pub async fn send(&mut self, record: Record) -> Result<Delivery, TransactionError> {
        if !self.in_transaction {
            return Err(TransactionError::InvalidState(NO_TRANSACTION));
        }
        Ok(self.records.send(record).await)
    }

    /// Sends all submitted records without lingering, and waits until each has an outcome.
    pub async fn flush(&mut self) {
        self.records.flush().await;
    }

    /// Adds a group's consumed offsets to the open transaction. They take effect when it commits.
    ///
    /// Send a partition's offset once per transaction. Under either protocol, a retried request that arrives
    /// late could replace a newer offset of the same transaction.
    pub async fn send_offsets(
        &mut self,
        offsets: &Offsets,
        group: &GroupMetadata,
        deadline: Instant,
    ) -> Result<(), TransactionError> {
        self.call(Call::SendOffsets(offsets.clone(), group.clone()), deadline).await
    }

    /// Waits for the delivery of all records, then commits the transaction. After an error,
    /// [`TransactionError::may_be_committed`] says whether the outcome is unknown.
    pub async fn commit(&mut self, deadline: Instant) -> Result<(), TransactionError> {
        self.end(Call::Commit, deadline).await
    }

    /// Fails the records that have no outcome yet, then aborts the transaction.
    pub async fn abort(&mut self, deadline: Instant) -> Result<(), TransactionError> {
        self.end(Call::Abort, deadline).await
    }

    async fn end(&mut self, call: Call, deadline: Instant) -> Result<(), TransactionError> {
        let was_in_transaction = std::mem::take(&mut self.in_transaction);
        let result = self.call(call, deadline).await;
        if matches!(result, Err(TransactionError::InvalidState(_))) {
            self.in_transaction = was_in_transaction;
        }
        result
    }

    async fn call(&mut self, call: Call, deadline: Instant) -> Result<(), TransactionError> {
        let (reply, result) = oneshot::channel();
        // If the task has ended, the dropped sender reports that below.
        let _ = self.calls.send(CallCommand { call, deadline, reply }).await;
        result.await.unwrap_or(Err(TransactionError::Fatal(TransactionFailure::Closed)))
    }
}
