//! The context for handling one request or timer tick: shared coordinator state, the time, and the effects so
//! far.

use crate::cluster::ClusterView;
use crate::memory::Memory;
use crate::persisted_group::PersistedGroup;
use crate::settings::Settings;
use crate::timers::Timers;
use crate::uncommitted::Uncommitted;
use crate::{Effects, GroupError, GroupResponse, JoinGroupError, OutgoingResponse, Rebalance, Token, When};
use model::{Instant, Timestamp};
use records::group::GroupRecord;

pub(crate) struct StepContext<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) cluster: &'a dyn ClusterView,
    pub(crate) timers: &'a mut Timers,
    pub(crate) uncommitted: &'a mut Uncommitted,
    pub(crate) memory: &'a mut Memory,
    pub(crate) now: Instant,
    /// The wall-clock time, used only for records.
    pub(crate) wall: Timestamp,
    pub(crate) effects: Effects,
    pub(crate) rebalances: &'a mut Vec<Rebalance>,
}

impl StepContext<'_> {
    /// Queues a record that is not an offset for appending. The caller applies it to its own state.
    pub(crate) fn append(&mut self, record: GroupRecord) {
        self.uncommitted.track(&record, &PersistedGroup::default());
        self.effects.records.push(record);
    }

    /// Responds immediately.
    pub(crate) fn respond(&mut self, token: Token, response: GroupResponse) {
        self.effects.answers.push(OutgoingResponse { token, when: When::Now, answer: response });
    }

    /// Responds once all records generated so far are committed.
    pub(crate) fn respond_after_commit(&mut self, token: Token, response: GroupResponse) {
        self.effects.answers.push(OutgoingResponse { token, when: When::Committed, answer: response });
    }

    /// Rejects a JoinGroup, and names the member ID for the next attempt.
    pub(crate) fn reject_join(&mut self, token: Token, error: GroupError, member: String) {
        self.respond(token, GroupResponse::Joined(Err(JoinGroupError { refusal: error, member })));
    }
}
