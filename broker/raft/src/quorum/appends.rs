//! Handles the results of appends and fsyncs, and advances the high watermark.

use crate::effect::Effect;
use crate::log_view::EpochStart;
use crate::quorum::Quorum;
use crate::role::{FetchState, Follower, Role};
use model::{DurableEnd, LogEnd, Offset};

impl Quorum {
    pub(crate) fn appended(&mut self, end: LogEnd, effects: &mut Vec<Effect>) {
        match &mut self.role {
            Role::Leader(leader) => {
                assert!(end.0 <= self.placed_end, "appended up to {end}, placed up to {}", self.placed_end);
                let epoch = EpochStart { epoch: leader.epoch(), start: leader.start() };
                self.log.appended(&[epoch], end);
                self.voters_appended();
                // Followers may fetch the records while the leader's own fsync is in progress.
                self.complete_delayed_fetches(effects);
            }
            Role::Follower(Follower { fetching: fetching @ FetchState::Appending(_), .. }) => {
                let next = FetchState::NotBefore(self.now);
                let FetchState::Appending(batches) = std::mem::replace(fetching, next) else {
                    unreachable!()
                };
                assert_eq!(
                    end.0, batches.end,
                    "the appended end differs from the end of the fetched batches"
                );
                self.log.appended(&batches.epochs, end);
                self.placed_end = end.0;
                self.voters_appended();
            }
            // Effects are performed in order, so the role cannot change between an append and its report.
            role => panic!("unexpected append in role {}, up to {end}", role.name()),
        }
    }

    /// Handles a failed append. No outstanding placement will reach the log.
    pub(crate) fn append_failed(&mut self, effects: &mut Vec<Effect>) {
        self.placed_end = self.log.end().0;
        self.incoming_voters.truncate(self.placed_end);
        match &mut self.role {
            Role::Leader(_) => self.resign(effects),
            Role::Follower(follower) => {
                follower.fetching = FetchState::NotBefore(self.now + self.config.timeouts.backoff);
            }
            _ => {}
        }
    }

    pub(crate) fn synced(&mut self, end: DurableEnd, effects: &mut Vec<Effect>) {
        self.log.synced(end);
        self.advance_as_leader(effects);
        self.advance_as_follower(effects);
    }

    /// Advances a leader's high watermark to the majority's durable end, and completes the delayed fetches
    /// that this affects.
    pub(crate) fn advance_as_leader(&mut self, effects: &mut Vec<Effect>) {
        let Role::Leader(leader) = &self.role else { return };
        let (voters, me) = (&self.config.voters, self.config.me.id);
        let (epoch, start) = (leader.epoch(), leader.start());
        // A majority may have more than the leader has made durable. Those records are committed, but not
        // reported yet.
        let Some(to) = leader.committed_end(self.log.durable(), voters, me) else { return };
        let to = to.min(self.log.durable().0);
        let first = self.high_watermark.is_none_or(|before| before <= start);
        if to > start && self.advance_high_watermark(to, effects) && first {
            effects.push(Effect::LeaderAccepted { epoch });
        }
        self.complete_delayed_fetches(effects);
    }

    /// The only writer of the high watermark, which never decreases.
    pub(crate) fn advance_high_watermark(&mut self, to: Offset, effects: &mut Vec<Effect>) -> bool {
        if self.high_watermark.is_some_and(|from| to <= from) {
            return false;
        }
        self.high_watermark = Some(to);
        effects.push(Effect::HighWatermark { to });
        true
    }
}
