//! One question, or one alarm, being dealt with: what it may look at, and what follows from it.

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
    /// For records only.
    pub(crate) wall: Timestamp,
    pub(crate) effects: Effects,
}

impl Turn<'_> {
    /// Answers at once.
    pub(crate) fn answer(&mut self, token: Token, answer: Answer) {
        self.effects.answers.push(Answered { token, when: When::Now, answer });
    }

    /// Answers when everything decided so far is committed.
    pub(crate) fn answer_committed(&mut self, token: Token, answer: Answer) {
        self.effects.answers.push(Answered { token, when: When::Committed, answer });
    }

    /// Refuses a JoinGroup, and says which id to come with.
    pub(crate) fn refuse_join(&mut self, token: Token, refusal: Refusal, member: String) {
        self.answer(token, Answer::Joined(Err(JoinRefused { refusal, member })));
    }
}
