//! The harness's steps in a scenario with transactions: the setup, the read-back, and a commit just before
//! the power of all brokers is cut.

use super::{PhaseFailed, Run};
use crate::workload::{Client, ClientContext, transactions};
use records::batch::{self, CRC_COVERS_FROM};
use sim_checkers::oracle::data_dir::Files;
use sim_scenario::scenario::Transactions;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use tokio::sync::oneshot;

/// The position of the producer epoch in a value of `__transaction_state`, after the version and the ID.
const EPOCH_AT: usize = 10;

impl Run {
    /// A copy of the context with the transactional topics.
    pub(super) fn transactional(&self, context: &ClientContext) -> ClientContext {
        ClientContext { topics: Arc::new(self.scenario.transactional_topics()), ..context.clone() }
    }

    /// Sets `transaction.version` and the first producer epoch.
    pub(super) async fn prepare_transactions(&self) -> Result<(), PhaseFailed> {
        let Some(Transactions { version, first_epoch, .. }) = self.scenario.transactions else {
            return Ok(());
        };
        let producers = self.scenario.transactional_producers().filter(|_| first_epoch > 0);
        let ids: BTreeSet<String> = producers.map(|producer| producer.id.clone()).collect();
        let prepare = move |client| transactions::prepare(client, version, ids.into_iter().collect());
        if self.run_client("txn-admin", prepare).await != Some(true) {
            self.recorder.stuck("transaction.version could not be set, or a transactional ID not registered");
            return Err(PhaseFailed);
        }
        if first_epoch == 0 {
            return Ok(());
        }
        self.stop_and_scrub().await?;
        self.world.note(format!("setting the producer epochs to {first_epoch}"));
        for broker in &self.brokers {
            let mut disk = broker.node.disk().live();
            disk.set_files(with_epoch(broker.files(), first_epoch));
            broker.node.disk().load(&disk);
        }
        self.start_brokers();
        self.read_records(0).await
    }

    pub(super) async fn read_transactions(&self, round: u32) -> Result<(), PhaseFailed> {
        if self.scenario.transactions.is_none() {
            return Ok(());
        }
        let inputs = self.scenario.transactional_producers().filter_map(|producer| producer.input.clone());
        let inputs: BTreeMap<_, _> = inputs.map(|input| (input.group.clone(), input)).collect();
        let read = move |client| transactions::read_back(client, inputs.into_values().collect());
        match self.run_client(&format!("txn-reader-{round}"), read).await {
            Some(true) => Ok(()),
            _ => Err(PhaseFailed),
        }
    }

    /// Returns with one transaction open, and another committed whose markers may not be written yet.
    pub(super) async fn leave_transactions_unfinished(&self) {
        if self.scenario.transactions.is_some() {
            self.run_client("txn-last", transactions::leave_unfinished).await;
        }
    }

    /// Runs a client of the transactional topics on the harness's machine.
    async fn run_client<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        name: &str,
        run: impl FnOnce(Client) -> F + Send + 'static,
    ) -> Option<T> {
        let (name, context) = (name.to_string(), self.transactional(&self.quiesce_context()));
        let (sender, result) = oneshot::channel();
        self.harness.boot(move |runtime| async move {
            let _ = sender.send(run(Client::of_harness(&name, context, runtime)).await);
        });
        self.harness.ended().await;
        result.await.ok()
    }
}

/// The files of a data directory in which every record of `__transaction_state` has this producer epoch.
fn with_epoch(mut files: Files, epoch: i16) -> Files {
    let is_state = |path: &str| path.starts_with("__transaction_state-") && path.ends_with(".log");
    for (_, segment) in files.iter_mut().filter(|(path, _)| is_state(path)) {
        let mut rewritten = Vec::new();
        for batch in batch::split(segment.clone()) {
            let batch = batch.expect("the segment has passed the scrub");
            let mut bytes = batch.to_vec();
            for value in batch::records(&batch).filter_map(|record| record.expect("the batch is valid").value)
            {
                let at = batch.windows(value.len()).position(|window| *window == value);
                let at = at.expect("the topic is not compressed") + EPOCH_AT;
                bytes[at..at + 2].copy_from_slice(&epoch.to_be_bytes());
            }
            let crc = batch::crc32c(&bytes[CRC_COVERS_FROM..]);
            bytes[CRC_COVERS_FROM - 4..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
            rewritten.extend(bytes);
        }
        *segment = rewritten.into();
    }
    files
}
