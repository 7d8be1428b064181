//! Adapts the group coordinator core (`coordinator::Groups`) to the coordinator runtime.

use super::deleted_topics;
use super::loader::GroupLoader;
use super::memory::{GroupMemory, Sender, Share};
use crate::coordinator_runtime::{Coordinator, Output, Release, RequestClass, Time, Token};
use ::coordinator::{Answer, Effects, Groups, Question, Settings, Topics, When};
use controller::ClusterImage;
use model::{Instant, PartitionKey, Uuid};
use records::group::GroupRecord;
use runtime::Runtime;
use std::sync::Arc;
use sync::Snapshot;

/// The group coordinator of one partition of `__consumer_offsets`.
pub(super) struct GroupCoordinator<R> {
    rt: R,
    partition: PartitionKey,
    settings: Settings,
    image: Arc<Snapshot<ClusterImage>>,
    memory: Arc<GroupMemory>,
    /// Deleted topics whose offsets the groups still hold. Bound: the topics that have existed.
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
        image: Arc<Snapshot<ClusterImage>>,
        memory: Arc<GroupMemory>,
    ) -> GroupCoordinator<R> {
        GroupCoordinator {
            rt,
            partition,
            settings,
            image,
            memory,
            deleted_topics: Topics::new(),
            next_topic_check: Instant(0),
        }
    }

    /// Finds the deleted topics for which groups have committed offsets.
    fn check_topics(&mut self, groups: &Groups, now: Instant) {
        self.next_topic_check = now + self.settings.expiry_check_every;
        self.deleted_topics.extend(deleted_topics::gone(&self.image.load(), groups.topics()));
    }
}

impl<R: Runtime> Coordinator for GroupCoordinator<R> {
    type Request = Question;
    type Response = Answer;
    type Loader = GroupLoader;
    type State = GroupState;

    fn loader(&self) -> GroupLoader {
        GroupLoader::new(self.partition, Groups::new(self.settings.clone()))
    }

    fn loaded(&mut self, loader: GroupLoader, time: Time) -> (GroupState, Output<Answer>) {
        let mut state = GroupState { groups: loader.finish(), memory: Share::new(self.memory.clone()) };
        self.check_topics(&state.groups, time.now);
        let effects = state.groups.loaded(time.now, time.wall);
        state.memory.update(&mut state.groups);
        (state, output(effects))
    }

    fn defer(&mut self, request: Question) -> Option<Question> {
        let Question::TopicsDeleted(topics) = request else { return Some(request) };
        self.deleted_topics.extend(topics);
        None
    }

    fn classify(request: &Question) -> RequestClass {
        let writes = !matches!(
            request,
            Question::Heartbeat(_)
                | Question::Describe(_)
                | Question::List(_)
                | Question::Survey
                | Question::Fetch(_)
        );
        RequestClass {
            writes,
            // An OffsetFetch with `require_stable` waits for the commits before it.
            waits_for_commit: writes || matches!(request, Question::Fetch(fetch) if fetch.stable),
            waits_for_clients: matches!(request, Question::Join(_) | Question::Sync(_)),
        }
    }

    /// Removes the offsets of deleted topics, before a client commits offsets for a new topic of the same name.
    fn apply_deferred(&mut self, state: &mut GroupState, token: Token, time: Time) -> Output<Answer> {
        if time.now >= self.next_topic_check {
            self.check_topics(&state.groups, time.now);
        }
        let topics = std::mem::take(&mut self.deleted_topics);
        if topics.is_empty() {
            Output::default()
        } else {
            self.handle(state, token, Question::TopicsDeleted(topics), time)
        }
    }

    fn handle(
        &mut self,
        state: &mut GroupState,
        token: Token,
        request: Question,
        time: Time,
    ) -> Output<Answer> {
        let random_id = Uuid::from_draws(self.rt.draw(), self.rt.draw());
        let sender = Sender::of(&request);
        if sender.is_some() {
            state.memory.update(&mut state.groups);
        }
        let effects = state.groups.ask(::coordinator::Token(token), request, time.now, time.wall, random_id);
        if let Some(sender) = sender {
            state.memory.update(&mut state.groups);
            state.memory.report(&sender, &effects, time.now);
        }
        output(effects)
    }

    fn next_deadline(&self, state: &GroupState) -> Option<Instant> {
        if !self.deleted_topics.is_empty() {
            return Some(Instant(0));
        }
        state.groups.next_deadline().map(|deadline| deadline.min(self.next_topic_check))
    }

    fn tick(&mut self, state: &mut GroupState, time: Time) -> Output<Answer> {
        let effects = state.groups.tick(time.now, time.wall);
        state.memory.update(&mut state.groups);
        output(effects)
    }

    fn committed(&mut self, state: &mut GroupState, records: usize) {
        state.groups.committed(records);
    }

    fn needs_current_leader(response: &Answer) -> bool {
        matches!(response, Answer::Offsets(_))
    }
}

fn output(effects: Effects) -> Output<Answer> {
    let encode =
        |record: &GroupRecord| record.encode().expect("the core generates only records that it can encode");
    let responses = effects.answers.into_iter().map(|answered| {
        let release = match answered.when {
            When::Now => Release::Now,
            When::Committed => Release::OnCommit,
        };
        (answered.token.0, release, answered.answer)
    });
    Output { records: effects.records.iter().map(encode).collect(), responses: responses.collect() }
}
