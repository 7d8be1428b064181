//! The context for handling one request or timer tick: shared coordinator state, the time, and the effects so
//! far.

use crate::memory::Memory;
use crate::settings::Settings;
use crate::timers::Timers;
use crate::uncommitted::Uncommitted;
use crate::{Effects, GroupError, GroupResponse, JoinGroupError, OutgoingResponse, Token, When};
use model::{Instant, Timestamp};

pub(crate) struct StepContext<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) timers: &'a mut Timers,
    pub(crate) uncommitted: &'a mut Uncommitted,
    pub(crate) memory: &'a mut Memory,
    pub(crate) now: Instant,
    /// The wall-clock time, used only for records.
    pub(crate) wall: Timestamp,
    pub(crate) effects: Effects,
}

impl StepContext<'_> {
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
