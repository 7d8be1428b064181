//! Adapts the transaction coordinator core to the coordinator runtime, and runs a task for the markers of
//! each decided transaction.

use super::handle::{MarkerTaskId, TransactionCoordinators, TransactionRequest, TransactionResponse};
use super::loader::TransactionLoader;
use super::markers::MarkerSender;
use super::stats::MemoryShare;
use crate::coordinator_runtime::{Coordinator, LogCopy, Output, Release, RequestClass, Time, Token};
use ::coordinator::When;
use ::coordinator::transaction::{
    Effects, Environment, Markers, Operation, Request, Settings, Success, TransactionError, Transactions,
};
use model::time::Duration;
use model::{Instant, LeaderEpoch, PartitionKey};
use runtime::state_diff;
use runtime::{Runtime, StateOwner};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;
use tracing::{info, warn};

/// Backoff after a coordinator that is loading or cannot write has rejected the report of written markers.
const REPORT_BACKOFF: Duration = Duration::from_millis(50);

/// The transaction coordinator of one partition of `__transaction_state`.
pub(super) struct TransactionCoordinator<R: Runtime> {
    rt: R,
    /// The partition and its leader epoch, which is the coordinator epoch.
    leadership: (PartitionKey, LeaderEpoch),
    settings: Settings,
    coordinators: TransactionCoordinators,
    sender: Arc<MarkerSender<R>>,
    /// The tasks by transactional id. They outlive a reload: a second task would complete the transaction
    /// while a marker of the first could still arrive, in the producer's next transaction. Size limit: the
    /// ids.
    marker_tasks: BTreeMap<String, MarkerTask>,
    tasks_started: u64,
}

/// A task that writes the markers of one transaction. Dropping it stops the task.
struct MarkerTask {
    id: MarkerTaskId,
    commit: bool,
    _running: oneshot::Sender<()>,
}

/// The transactional ids of a loaded partition.
pub(super) struct LoadedTransactions {
    transactions: Transactions,
    memory: MemoryShare,
    /// The lowest `transaction.version` of any step since the load.
    lowest_version: i16,
}

impl<R: Runtime> TransactionCoordinator<R> {
    pub(super) fn new(
        rt: R,
        leadership: (PartitionKey, LeaderEpoch),
        settings: Settings,
        coordinators: TransactionCoordinators,
        sender: Arc<MarkerSender<R>>,
    ) -> TransactionCoordinator<R> {
        let marker_tasks = BTreeMap::new();
        TransactionCoordinator {
            rt,
            leadership,
            settings,
            coordinators,
            sender,
            marker_tasks,
            tasks_started: 0,
        }
    }

    fn environment(&self, state: &LoadedTransactions, Time { now, wall }: Time) -> Environment {
        let transaction_version = self.sender.image().transaction_version();
        Environment { now, wall, transaction_version, other_metadata_bytes: state.memory.others() }
    }

    /// Runs one step of the core, and encodes its effects.
    fn step(
        &self,
        state: &mut LoadedTransactions,
        time: Time,
        step: impl FnOnce(&mut Transactions, &Environment) -> Effects,
    ) -> Output<TransactionResponse> {
        let environment = self.environment(state, time);
        state.lowest_version = state.lowest_version.min(environment.transaction_version);
        let effects = step(&mut state.transactions, &environment);
        state.memory.set(state.transactions.metadata_bytes());
        let stats = &self.coordinators.stats;
        for transactional_id in &effects.timed_out {
            if let Some(total) = stats.timed_out.count(time.now) {
                info!(?transactional_id, total, "aborting a transaction that has timed out");
            }
        }
        let mut output = Output::default();
        output.records.extend(effects.records.iter().map(|record| {
            record.encode(environment.transaction_version).expect("ids and topic names have limited lengths")
        }));
        for response in effects.responses {
            let limit = match response.result {
                Err(TransactionError::MetadataLimitReached) => {
                    Some("tidemark.transaction.metadata.max.bytes")
                }
                Err(TransactionError::TooManyPartitions) => Some("too many partitions in one transaction"),
                _ => None,
            };
            if let Some(limit) = limit
                && let Some(total) = stats.rejections.count(time.now)
            {
                warn!(used = stats.metadata_bytes(), total, "request rejected: {limit}");
            }
            let release = if response.when == When::Now { Release::Now } else { Release::OnCommit };
            output.responses.push((
                response.token.0,
                release,
                TransactionResponse::Operation(response.result),
            ));
        }
        output
    }

    fn start_markers(&mut self, decided: Vec<Markers>) {
        for markers in decided {
            if self.marker_tasks.contains_key(&markers.transactional_id) {
                continue;
            }
            self.tasks_started += 1;
            let id = MarkerTaskId { leadership: self.leadership, number: self.tasks_started };
            let (transactional_id, commit) = (markers.transactional_id.clone(), markers.commit);
            let (rt, sender, coordinators) =
                (self.rt.clone(), self.sender.clone(), self.coordinators.clone());
            let (running, stopped) = oneshot::channel::<()>();
            let write = async move {
                sender.write(&markers, id.leadership.1).await;
                let name = &markers.transactional_id;
                let report = || TransactionRequest::MarkersWritten(name.clone(), id);
                while coordinators.send(name, report()).await.response().await.is_err() {
                    rt.sleep_until(rt.now() + REPORT_BACKOFF).await;
                }
            };
            self.rt.spawn_detached("markers", async move {
                tokio::select! { biased;
                    _ = stopped => {}
                    () = write => {}
                }
            });
            self.marker_tasks.insert(transactional_id, MarkerTask { id, commit, _running: running });
        }
    }

    /// Completes a transaction, unless the report is repeated or comes from a task of an earlier coordinator.
    fn markers_written(
        &mut self,
        state: &mut LoadedTransactions,
        transactional_id: &str,
        task: MarkerTaskId,
        time: Time,
    ) -> Output<TransactionResponse> {
        let Some(current) = self.marker_tasks.get(transactional_id).filter(|current| current.id == task)
        else {
            return Output::default();
        };
        let stats = &self.coordinators.stats;
        if current.commit { &stats.committed } else { &stats.aborted }.add(1);
        self.marker_tasks.remove(transactional_id);
        self.step(state, time, |core, environment| core.markers_written(transactional_id, environment))
    }
}

impl<R: Runtime> Coordinator for TransactionCoordinator<R> {
    type Request = TransactionRequest;
    type Response = TransactionResponse;
    type Loader = TransactionLoader;
    type State = LoadedTransactions;

    const OWNER: StateOwner = StateOwner::Transactions;

    fn loader(&self) -> TransactionLoader {
        TransactionLoader::new(self.leadership.0, Transactions::new(self.settings.clone()))
    }

    fn loaded(
        &mut self,
        loader: TransactionLoader,
        time: Time,
    ) -> (LoadedTransactions, Output<Self::Response>) {
        let memory = MemoryShare::new(self.coordinators.stats.clone());
        let mut state =
            LoadedTransactions { transactions: loader.finish(), memory, lowest_version: i16::MAX };
        state.memory.set(state.transactions.metadata_bytes());
        let is_completing =
            |id: &str| state.transactions.describe(id).is_some_and(|it| it.state.is_completing());
        self.marker_tasks.retain(|id, _| is_completing(id));
        let environment = self.environment(&state, time);
        self.start_markers(state.transactions.loaded(&environment));
        (state, Output::default())
    }

    /// Keeps nothing, because a marker task repeats its report.
    fn defer(&mut self, request: TransactionRequest) -> Option<TransactionRequest> {
        Some(request)
    }

    fn classify(request: &TransactionRequest) -> RequestClass {
        let (writes, waits_for_commit, waits_for_clients) = match request {
            TransactionRequest::Operation(Request { operation: Operation::Verify { .. }, .. }) => {
                (false, true, false)
            }
            TransactionRequest::Operation(_) => (true, true, true),
            TransactionRequest::MarkersWritten(..) => (true, false, false),
            TransactionRequest::Describe(_) | TransactionRequest::List(_) | TransactionRequest::Summary => {
                (false, false, false)
            }
        };
        RequestClass { writes, waits_for_commit, waits_for_clients }
    }

    fn apply_deferred(
        &mut self,
        _: &mut LoadedTransactions,
        _: Token,
        _: Time,
    ) -> Output<TransactionResponse> {
        Output::default()
    }

    fn handle(
        &mut self,
        state: &mut LoadedTransactions,
        token: Token,
        request: TransactionRequest,
        time: Time,
    ) -> Output<TransactionResponse> {
        let mut output = Output::default();
        let response = match request {
            TransactionRequest::Operation(request) => {
                let token = ::coordinator::Token(token);
                return self.step(state, time, |core, environment| core.handle(token, request, environment));
            }
            TransactionRequest::Describe(id) => {
                TransactionResponse::Describe(state.transactions.describe(&id).cloned())
            }
            TransactionRequest::List(filter) => {
                TransactionResponse::List(state.transactions.list(&filter, time.wall))
            }
            TransactionRequest::Summary => {
                TransactionResponse::Summary(state.transactions.summary(time.wall))
            }
            TransactionRequest::MarkersWritten(id, task) => {
                output = self.markers_written(state, &id, task, time);
                TransactionResponse::MarkersWritten
            }
        };
        output.responses.push((token, Release::Now, response));
        output
    }

    fn next_deadline(&self, state: &LoadedTransactions) -> Option<Instant> {
        Some(state.transactions.next_deadline())
    }

    fn tick(&mut self, state: &mut LoadedTransactions, time: Time) -> Output<TransactionResponse> {
        self.step(state, time, Transactions::tick)
    }

    fn committed(&mut self, state: &mut LoadedTransactions, records: usize) {
        self.start_markers(state.transactions.committed(records));
    }

    /// A verification and a rejection write no record whose commit would show that this broker still leads.
    fn needs_current_leader(response: &TransactionResponse) -> bool {
        matches!(response, TransactionResponse::Operation(Ok(Success::Missing(_)) | Err(_)))
    }

    fn compare_with_replay(
        &self,
        state: &LoadedTransactions,
        log: &LogCopy,
        time: Time,
    ) -> Result<(), String> {
        let mut loaded = log.replay(self.loader())?.finish();
        loaded.loaded(&self.environment(state, time));
        let version = state.lowest_version;
        state_diff::compare(&state.transactions.durable_state(version), &loaded.durable_state(version))
    }
}
