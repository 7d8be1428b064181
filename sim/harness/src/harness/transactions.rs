//! The harness's steps in a scenario with transactions: the setup, the read-back, and a commit just before
//! the power of all brokers is cut.

use super::{Phase, PhaseFailed, PhaseResult, Round, Run};
use crate::workload::{Client, ClientContext, transactions};
use records::batch::{self, CRC_COVERS_FROM};
use sim_checkers::checkers::records::Observed;
use sim_checkers::checkers::transactions::STATE_TOPIC;
use sim_checkers::oracle::data_dir::Files;
use sim_scenario::scenario::Transactions;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The position of the producer epoch in a value of `__transaction_state`, after the version and the ID.
const EPOCH_AT: usize = 10;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let Some(settings) = &run.scenario.transactions else { return Ok(()) };
    match phase {
        Phase::Prepare => run.prepare_transactions(settings).await?,
        Phase::ReadBack(round) => run.read_transactions(round).await?,
        // Leaves one transaction open, and another committed whose markers may not be written yet.
        Phase::BeforePowerLoss => _ = run.run_client("txn-last", transactions::leave_unfinished).await,
        _ => {}
    }
    Ok(())
}

impl Run {
    /// A copy of the context with the transactional topics.
    pub(super) fn transactional(&self, context: &ClientContext) -> ClientContext {
        ClientContext { topics: Arc::new(self.scenario.transactional_topics()), ..context.clone() }
    }

    /// Sets `transaction.version` and the first producer epoch.
    async fn prepare_transactions(&self, settings: &Transactions) -> PhaseResult {
        let Transactions { version, first_epoch, .. } = *settings;
        let producers = self.scenario.transactional_producers().filter(|_| first_epoch > 0);
        let ids: BTreeSet<String> = producers.map(|producer| producer.id.clone()).collect();
        let prepare = move |client| transactions::prepare(client, version, ids.into_iter().collect());
        if !self.run_client("txn-admin", prepare).await {
            return Err(
                self.stuck("transaction.version could not be set, or a transactional ID not registered")
            );
        }
        if first_epoch == 0 {
            return Ok(());
        }
        self.stop_and_scrub().await?;
        self.world.note(format!("setting the producer epochs to {first_epoch}"));
        for broker in &self.brokers {
            broker.change_files(|files| with_epoch(files, first_epoch));
            for (path, batches) in broker.all_files().flatten().filter(|(path, _)| is_state(path)) {
                let index = path[STATE_TOPIC.len() + 1..].split('/').next().and_then(|it| it.parse().ok());
                let tp = (STATE_TOPIC.to_owned(), index.expect("a directory ends with its partition"));
                self.recorder.records(Observed::Rewritten(tp, batches));
            }
        }
        self.start_brokers();
        self.read_records(Round::Setup).await
    }

    async fn read_transactions(&self, round: Round) -> PhaseResult {
        let inputs = self.scenario.transactional_producers().filter_map(|producer| producer.input.clone());
        let inputs: BTreeMap<_, _> = inputs.map(|input| (input.group.clone(), input)).collect();
        let read = move |client| transactions::read_back(client, inputs.into_values().collect());
        self.run_client(&format!("txn-reader-{round}"), read).await.then_some(()).ok_or(PhaseFailed)
    }

    /// Runs a client of the transactional topics on the harness's machine.
    async fn run_client<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        name: &str,
        run: impl FnOnce(Client) -> F + Send + 'static,
    ) -> T {
        let (name, topics) = (name.to_owned(), Arc::new(self.scenario.transactional_topics()));
        let main = move |context, runtime| {
            run(Client::of_harness(&name, ClientContext { topics, ..context }, runtime))
        };
        self.as_process(main).await
    }
}

fn is_state(path: &str) -> bool {
    path.starts_with(STATE_TOPIC) && path.ends_with(".log")
}

/// The files of a data directory in which every record of `__transaction_state` has this producer epoch.
fn with_epoch(mut files: Files, epoch: i16) -> Files {
    // The segment list has the checksums of the original batches.
    files.retain(|path, _| {
        !(path.starts_with("__transaction_state-") && path.ends_with("/segment-list.deleted"))
    });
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
