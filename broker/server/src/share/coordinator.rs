//! Adapts the share coordinator core to the coordinator runtime, and prunes its log.
//!
//! To prune, a task reads the high watermark, has the coordinator write a snapshot of every share-partition,
//! and deletes the records below that high watermark once the snapshots are committed.
//!
//! DeleteShareGroupState has no epoch, so a copy that was delayed in the network could erase state that the
//! group has created since. A deletion therefore applies only to state that is older than a time at which its
//! sender still waited for it. Otherwise the sender must repeat it, which it does only if it still waits.

use super::ShareService;
use crate::coordinator_runtime::{Coordinator, Loader, LogCopy, Output, Release, RequestClass, Time, Token};
use ::coordinator::share_state::{SharePartitionKey, ShareStates, StateError, StateOperation, StoredState};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, PartitionKey};
use protocol::ErrorCode;
use records::batch::{BatchError, BatchHeader, records};
use records::share_state::ShareStateRecord;
use runtime::StateOwner;
use runtime::state_diff;
use shard::messages::Message;
use shard::messages::cleanup::{DeletePart, DeleteRecords};
use shard::messages::offsets::Target;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;
use tracing::{debug, error};

/// Records beyond one per share-partition at which the log is pruned early. They delay a failover.
const REDUNDANT_MAX: usize = 20_000;
/// Minimum time between two early prunings.
const PRUNE_BACKOFF: Duration = Duration::from_secs(1);

/// A request to one share coordinator.
pub(super) enum StateRequest {
    /// An operation, and a time before it was sent, if one is known.
    Operation(SharePartitionKey, StateOperation, Option<Instant>),
    /// Writes a snapshot of every share-partition.
    Snapshot,
}

/// The response to a [`StateRequest`].
pub(super) struct StateResponse {
    pub(super) result: Result<StoredState, ErrorCode>,
    /// Whether a record was written, whose commit shows that this broker still leads.
    has_record: bool,
}

/// The share coordinator of one partition of `__share_group_state`.
pub(super) struct ShareCoordinator {
    service: Arc<ShareService>,
    partition: PartitionKey,
    /// The last time at which pruning was considered.
    pruned_at: Instant,
}

/// The state during and after a load.
pub(super) struct LoadedStates {
    partition: PartitionKey,
    states: ShareStates,
    /// Records that a load would read.
    records: usize,
    /// The times of the initializations since `initialized_before`. Size limit: the share-partitions.
    initialized: BTreeMap<SharePartitionKey, Instant>,
    /// The time of the load.
    initialized_before: Instant,
}

impl LoadedStates {
    /// Whether the share-partition has state that may be newer than a request.
    fn may_be_newer(&self, key: &SharePartitionKey, sent_after: Option<Instant>) -> bool {
        let initialized = self.initialized.get(key).unwrap_or(&self.initialized_before);
        self.states.contains(key) && sent_after.is_none_or(|sent_after| sent_after <= *initialized)
    }
}

impl ShareCoordinator {
    pub(super) fn new(service: Arc<ShareService>, partition: PartitionKey) -> ShareCoordinator {
        ShareCoordinator { pruned_at: service.tasks.now(), service, partition }
    }

    fn prune_at(&self, state: &LoadedStates) -> Instant {
        let interval = self.service.settings.share.prune_interval;
        let is_long = state.records > REDUNDANT_MAX + 2 * state.states.count();
        self.pruned_at + if is_long { interval.min(PRUNE_BACKOFF) } else { interval }
    }
}

impl Loader for LoadedStates {
    fn replay(&mut self, header: &BatchHeader, batch: &Bytes, _: bool) -> Result<usize, BatchError> {
        if header.is_control() {
            return Ok(0);
        }
        let before = self.records;
        for record in records(batch) {
            let record = record?;
            self.records += 1;
            match ShareStateRecord::decode(record.key.unwrap_or_default(), record.value) {
                Ok(Some(record)) => self.states.replay(&record),
                Ok(None) => {}
                Err(error) => error!(partition = %self.partition, %error, "skipped a record"),
            }
        }
        Ok(self.records - before)
    }
}

impl Coordinator for ShareCoordinator {
    type Request = StateRequest;
    type Response = StateResponse;
    type Loader = LoadedStates;
    type State = LoadedStates;

    const OWNER: StateOwner = StateOwner::ShareState;

    fn loader(&self) -> LoadedStates {
        let states = ShareStates::new(self.service.settings.share.updates_per_snapshot);
        let (initialized, initialized_before) = (BTreeMap::new(), self.service.tasks.now());
        LoadedStates { partition: self.partition, states, records: 0, initialized, initialized_before }
    }

    fn loaded(&mut self, loader: LoadedStates, time: Time) -> (LoadedStates, Output<StateResponse>) {
        (LoadedStates { initialized_before: time.now, ..loader }, Output::default())
    }

    fn defer(&mut self, request: StateRequest) -> Option<StateRequest> {
        Some(request)
    }

    fn classify(request: &StateRequest) -> RequestClass {
        let writes = !matches!(request, StateRequest::Operation(_, StateOperation::Summary, _));
        RequestClass { writes, waits_for_commit: true, waits_for_clients: false }
    }

    fn apply_deferred(&mut self, _: &mut LoadedStates, _: Token, _: Time) -> Output<StateResponse> {
        Output::default()
    }

    fn handle(
        &mut self,
        state: &mut LoadedStates,
        token: Token,
        request: StateRequest,
        time: Time,
    ) -> Output<StateResponse> {
        let image = self.service.image.load();
        let exists =
            |key: PartitionKey| image.topic(key.topic).is_some_and(|it| it.partition(key.index).is_some());
        let (result, records) = match request {
            StateRequest::Snapshot => {
                state.records = 0;
                state.initialized.retain(|key, _| exists(key.partition));
                (
                    Ok(StoredState::NONE),
                    state.states.snapshot_all(|topic| image.topic(topic).is_some(), time.wall),
                )
            }
            StateRequest::Operation(key, ..) if !exists(key.partition) => {
                (Err(ErrorCode::UnknownTopicOrPartition), Vec::new())
            }
            StateRequest::Operation(key, StateOperation::Delete, sent_after)
                if state.may_be_newer(&key, sent_after) =>
            {
                (Err(ErrorCode::CoordinatorLoadInProgress), Vec::new())
            }
            StateRequest::Operation(key, operation, _) => {
                match operation {
                    StateOperation::Initialize { .. } => state.initialized.insert(key.clone(), time.now),
                    StateOperation::Delete => state.initialized.remove(&key),
                    _ => None,
                };
                let (result, record) = state.states.apply(&key, operation, time.wall);
                (result.map_err(error_code), Vec::from_iter(record))
            }
        };
        state.records += records.len();
        let response = StateResponse { result, has_record: !records.is_empty() };
        Output {
            records: records
                .iter()
                .map(|it| it.encode().expect("the group id's length is checked"))
                .collect(),
            responses: vec![(token, Release::OnCommit, response)],
        }
    }

    fn next_deadline(&self, state: &LoadedStates) -> Option<Instant> {
        (state.records > 0).then(|| self.prune_at(state))
    }

    fn tick(&mut self, state: &mut LoadedStates, time: Time) -> Output<StateResponse> {
        if time.now >= self.prune_at(state) {
            self.pruned_at = time.now;
            let image = self.service.image.load();
            if state.records > state.states.count()
                || state.states.topics().any(|id| image.topic(id).is_none())
            {
                let (service, partition) = (self.service.clone(), self.partition);
                let task = async move {
                    if let Err(code) = prune(&service, partition).await {
                        debug!(%partition, %code, "failed to prune the share coordinator's log");
                    }
                };
                self.service.tasks.spawn("share-prune", Box::pin(task));
            }
        }
        Output::default()
    }

    fn committed(&mut self, _: &mut LoadedStates, _: usize) {}

    fn needs_current_leader(response: &StateResponse) -> bool {
        !response.has_record
    }

    fn compare_with_replay(&self, state: &LoadedStates, log: &LogCopy, _: Time) -> Result<(), String> {
        let loaded = log.replay(self.loader())?;
        state_diff::compare(&state.states.durable_state(), &loaded.states.durable_state())
    }

    fn snapshot(state: &LoadedStates, time: Time) -> Option<LogCopy> {
        let mut log = LogCopy::default();
        for record in state.states.clone().snapshot_all(|_| true, time.wall) {
            log.push_records(&[record.encode().expect("the key was encoded before")], time.wall);
        }
        Some(log)
    }
}

async fn prune(service: &ShareService, partition: PartitionKey) -> Result<(), ErrorCode> {
    let to = service.list_offset(partition, LeaderEpoch::UNKNOWN, Target::Latest).await?;
    let to = to.ok_or(ErrorCode::OffsetNotAvailable)?;
    service.router.send(|_| partition.index.0, StateRequest::Snapshot).await.response().await?;
    let (done, deleted) = oneshot::channel();
    let deadline = service.tasks.now() + service.settings.share.write_timeout;
    let request =
        DeleteRecords { parts: vec![DeletePart { slot: 0, partition, to: Some(to) }], deadline, done };
    service.shards.send(service.shards.shard_of(partition), Message::DeleteRecords(request)).await;
    deleted.await.unwrap_or_default().into_iter().try_for_each(|deleted| deleted.result.map(drop))
}

fn error_code(error: StateError) -> ErrorCode {
    match error {
        StateError::Uninitialized | StateError::TooManyBatches => ErrorCode::InvalidRequest,
        StateError::FencedLeaderEpoch => ErrorCode::FencedLeaderEpoch,
        StateError::FencedStateEpoch => ErrorCode::FencedStateEpoch,
    }
}
