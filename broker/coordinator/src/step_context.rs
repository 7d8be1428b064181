//! The context for handling one request or timer tick: shared coordinator state, the time, and the effects so
//! far.

use crate::memory::Memory;
use crate::settings::Settings;
use crate::timers::Timers;
use crate::uncommitted::Uncommitted;
use crate::{Answer, Answered, Effects, JoinRefused, Refusal, Token, When};
use model::{Instant, Timestamp};

pub(crate) struct Turn<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) timers: &'a mut Timers,
    pub(crate) uncommitted: &'a mut Uncommitted,
    pub(crate) memory: &'a mut Memory,
    pub(crate) now: Instant,
    /// The wall-clock time, used only for records.
    pub(crate) wall: Timestamp,
    pub(crate) effects: Effects,
}

impl Turn<'_> {
    /// Responds immediately.
    pub(crate) fn answer(&mut self, token: Token, answer: Answer) {
        self.effects.answers.push(Answered { token, when: When::Now, answer });
    }

    /// Responds once all records generated so far are committed.
    pub(crate) fn answer_committed(&mut self, token: Token, answer: Answer) {
        self.effects.answers.push(Answered { token, when: When::Committed, answer });
    }

    /// Rejects a JoinGroup, and names the member ID for the next attempt.
    pub(crate) fn refuse_join(&mut self, token: Token, refusal: Refusal, member: String) {
        self.answer(token, Answer::Joined(Err(JoinRefused { refusal, member })));
    }
}
