//! Adapts the group coordinator core (`coordinator::Groups`) to the coordinator runtime.

use super::cluster_view::ClusterViews;
use super::deleted_topics;
use super::loader::{self, GroupLoader};
use super::memory::{GroupMemory, Sender, Share};
use super::request::{ClientRequest, CoordinatorResponse, Request, TxnCommit};
use crate::coordinator_runtime::{
    Coordinator, LogCopy, Output, Release, RequestClass, Time, Token, TxnBatch, TxnWrite,
};
use crate::diagnostics::timeline::TimelineRecorder;
use ::coordinator::consumer_group::ConsumerRequest;
use ::coordinator::streams_group::StreamsRequest;
use ::coordinator::{Effects, GroupError, GroupRequest, GroupResponse, Groups, Settings, Topics, When};
use bytes::Bytes;
use controller::ClusterImage;
use model::{Instant, PartitionKey, Uuid};
use records::batch::BatchHeader;
use records::group::GroupRecord;
use runtime::state_diff;
use runtime::{Runtime, StateOwner};
use std::sync::Arc;
use sync::Snapshot;

/// The group coordinator of one partition of `__consumer_offsets`.
pub(super) struct GroupCoordinator<R> {
    rt: R,
    partition: PartitionKey,
    settings: Settings,
    image: Arc<Snapshot<ClusterImage>>,
    views: ClusterViews,
    memory: Arc<GroupMemory>,
    timeline: Arc<TimelineRecorder>,
    /// Deleted topics whose offsets the groups still hold. Size limit: the topics that have existed.
    deleted_topics: Topics,
    /// The time of the next search for offsets of deleted topics.
    next_topic_check: Instant,
}

/// The groups of a loaded partition.
pub(super) struct GroupState {
    groups: Groups,
    memory: Share,
}

impl<R: Runtime> GroupCoordinator<R> {
    pub(super) fn new(
        rt: R,
        partition: PartitionKey,
        settings: Settings,
        views: ClusterViews,
        memory: Arc<GroupMemory>,
        timeline: Arc<TimelineRecorder>,
    ) -> GroupCoordinator<R> {
        GroupCoordinator {
            rt,
            partition,
            settings,
            image: views.image.clone(),
            views,
            memory,
            timeline,
            deleted_topics: Topics::new(),
            next_topic_check: Instant(0),
        }
    }

    /// Adds the rebalances of the last step to the timeline, with the reason that the client gave.
    fn report_rebalances(&self, groups: &mut Groups, reason: Option<&str>) {
        groups
            .take_rebalances()
            .into_iter()
            .for_each(|rebalance| self.timeline.rebalanced(rebalance, reason));
    }

    /// Finds the deleted topics for which groups have committed offsets.
    fn check_topics(&mut self, groups: &Groups, now: Instant) {
        self.next_topic_check = now + self.settings.expiry_check_every;
        self.deleted_topics.extend(deleted_topics::nonexistent(&self.image.load(), groups.topics()));
    }
}

impl<R: Runtime> Coordinator for GroupCoordinator<R> {
    type Request = Request;
    type Response = CoordinatorResponse;
    type Loader = GroupLoader;
    type State = GroupState;

    const OWNER: StateOwner = StateOwner::Groups;

    fn loader(&self) -> GroupLoader {
        GroupLoader::new(self.partition, Groups::new(self.settings.clone()))
    }

    fn loaded(&mut self, loader: GroupLoader, time: Time) -> (GroupState, Output<CoordinatorResponse>) {
        let mut state = GroupState { groups: loader.finish(), memory: Share::new(self.memory.clone()) };
        self.check_topics(&state.groups, time.now);
        state.groups.set_cluster(self.views.latest());
        let effects = state.groups.loaded(time.now, time.wall);
        state.memory.update(&mut state.groups);
        self.report_rebalances(&mut state.groups, None);
        (state, output(effects))
    }

    fn defer(&mut self, request: Request) -> Option<Request> {
        let Request::Group(ClientRequest { body: GroupRequest::TopicsDeleted(topics), .. }) = request else {
            return Some(request);
        };
        self.deleted_topics.extend(topics);
        None
    }

    fn classify(request: &Request) -> RequestClass {
        let Request::Group(ClientRequest { body: request, .. }) = request else {
            return RequestClass { writes: true, waits_for_commit: true, waits_for_clients: false };
        };
        let writes = !matches!(
            request,
            GroupRequest::Heartbeat(_)
                | GroupRequest::Describe(_)
                | GroupRequest::Consumer(ConsumerRequest::Describe(_))
                | GroupRequest::Streams(StreamsRequest::Describe(_))
                | GroupRequest::List(_)
                | GroupRequest::Survey
                | GroupRequest::Share(_, ::coordinator::share_group::ShareRequest::Describe)
                | GroupRequest::Fetch(_)
        );
        RequestClass {
            writes,
            // An OffsetFetch with `require_stable` waits for the commits before it.
            waits_for_commit: writes || matches!(request, GroupRequest::Fetch(fetch) if fetch.stable),
            waits_for_clients: matches!(request, GroupRequest::Join(_) | GroupRequest::Sync(_)),
        }
    }

    /// Removes the offsets of deleted topics, before a client commits offsets for a new topic of the same
    /// name.
    fn apply_deferred(
        &mut self,
        state: &mut GroupState,
        token: Token,
        time: Time,
    ) -> Output<CoordinatorResponse> {
        state.groups.set_cluster(self.views.latest());
        if time.now >= self.next_topic_check {
            self.check_topics(&state.groups, time.now);
        }
        let topics = std::mem::take(&mut self.deleted_topics);
        if topics.is_empty() {
            Output::default()
        } else {
            self.handle(state, token, Request::Group(GroupRequest::TopicsDeleted(topics).into()), time)
        }
    }

    fn handle(
        &mut self,
        state: &mut GroupState,
        token: Token,
        request: Request,
        time: Time,
    ) -> Output<CoordinatorResponse> {
        let Request::Group(ClientRequest { body: request, reason }) = request else {
            unreachable!("`txn_write` takes all other requests")
        };
        let random_id = Uuid::from_random_bits(self.rt.draw(), self.rt.draw());
        let sender = Sender::of(&request);
        if sender.is_some() {
            state.memory.update(&mut state.groups);
        }
        let stable_group = match &request {
            GroupRequest::Fetch(fetch) if fetch.stable => Some(fetch.group.clone()),
            _ => None,
        };
        let effects =
            state.groups.handle(::coordinator::Token(token), request, time.now, time.wall, random_id);
        if let Some(sender) = sender {
            state.memory.update(&mut state.groups);
            state.memory.report(&sender, &effects, time.now);
        }
        self.report_rebalances(&mut state.groups, reason.as_deref());
        let mut output = output(effects);
        for (_, _, response) in &mut output.responses {
            if let (Some(group), GroupResponse::Offsets(Ok(offsets))) = (&stable_group, &response.body) {
                response.unstable = state.groups.unstable(group, offsets);
            }
        }
        output
    }

    fn txn_write(
        &mut self,
        state: &mut GroupState,
        request: Request,
        time: Time,
    ) -> Result<TxnWrite<CoordinatorResponse>, Request> {
        match request {
            Request::Group(_) => Err(request),
            Request::TxnCommit(commit) => Ok(state.decide_txn_commit(commit, time)),
            Request::Marker { marker, transaction_version } => Ok(TxnWrite {
                batch: Some(TxnBatch::Marker { marker, transaction_version }),
                response: GroupResponse::Committed(Vec::new()).into(),
            }),
        }
    }

    fn txn_appended(&mut self, state: &mut GroupState, header: &BatchHeader, batch: &Bytes) {
        let applied = loader::replay(&mut state.groups, self.partition, header, batch, false);
        assert_eq!(applied.ok(), Some(header.record_count as usize), "the coordinator reads its own batches");
        state.memory.update(&mut state.groups);
    }

    fn next_deadline(&self, state: &GroupState) -> Option<Instant> {
        if !self.deleted_topics.is_empty() {
            return Some(Instant(0));
        }
        state.groups.next_deadline().map(|deadline| deadline.min(self.next_topic_check))
    }

    fn tick(&mut self, state: &mut GroupState, time: Time) -> Output<CoordinatorResponse> {
        let effects = state.groups.tick(time.now, time.wall);
        state.memory.update(&mut state.groups);
        self.report_rebalances(&mut state.groups, None);
        output(effects)
    }

    fn committed(&mut self, state: &mut GroupState, records: usize) {
        state.groups.committed(records);
    }

    fn needs_current_leader(response: &CoordinatorResponse) -> bool {
        matches!(response.body, GroupResponse::Offsets(_))
    }

    fn compare_with_replay(&self, state: &GroupState, log: &LogCopy, time: Time) -> Result<(), String> {
        let mut loaded = log.replay(self.loader())?.finish();
        loaded.set_cluster(self.views.latest());
        drop(loaded.loaded(time.now, time.wall));
        let [live, replayed] = state.groups.durable_states(&loaded);
        state_diff::compare(&live, &replayed)
    }
}

impl GroupState {
    fn decide_txn_commit(&mut self, request: TxnCommit, time: Time) -> TxnWrite<CoordinatorResponse> {
        let TxnCommit { commit, producer_id, producer_epoch, check, has_specific_errors } = request;
        self.memory.update(&mut self.groups);
        let decision = match has_specific_errors {
            true => self.groups.decide_current_txn_commit(producer_id, &commit, time.wall),
            false => self.groups.decide_txn_commit(producer_id, &commit, time.wall),
        };
        if decision.results.contains(&Err(GroupError::MetadataLimitReached)) {
            self.memory.report_rejection(&Sender::producer(&commit.group, producer_id), time.now);
        }
        let records: Vec<_> = decision.records.iter().map(encode).collect();
        let batch = (!records.is_empty()).then_some(TxnBatch::Records {
            producer_id,
            producer_epoch,
            check,
            records,
        });
        TxnWrite { batch, response: GroupResponse::Committed(decision.results).into() }
    }
}

fn encode(record: &GroupRecord) -> (Bytes, Option<Bytes>) {
    record.encode().expect("the core generates only records that it can encode")
}

fn output(effects: Effects) -> Output<CoordinatorResponse> {
    let responses = effects.answers.into_iter().map(|response_result| {
        let release = match response_result.when {
            When::Now => Release::Now,
            When::Committed => Release::OnCommit,
        };
        (response_result.token.0, release, response_result.answer.into())
    });
    Output { records: effects.records.iter().map(encode).collect(), responses: responses.collect() }
}
