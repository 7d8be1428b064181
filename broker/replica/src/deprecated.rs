//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::{
    Advance, Ends, Follower, FollowerAction, Isr, Leader, LeaderResponse, Leadership, ProposalResult, Step,
};
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionEpoch};

#[deprecated = "renamed to `AdmitError`"]
pub use crate::AdmitError as Refusal;
#[deprecated = "renamed to `FetchOutcome`"]
pub use crate::FetchOutcome as Found;
#[deprecated = "renamed to `FollowerAction`"]
pub use crate::FollowerAction as Todo;
#[deprecated = "renamed to `FollowerFetchError`"]
pub use crate::FollowerFetchError as Stranger;
#[deprecated = "renamed to `LeaderConfig`"]
#[doc(hidden)]
pub type Rules = crate::LeaderConfig;
#[deprecated = "renamed to `LeaderResponse`"]
#[doc(hidden)]
pub type Answer = crate::LeaderResponse;
#[deprecated = "renamed to `ProposalResult`"]
pub use crate::ProposalResult as Verdict;

#[doc(hidden)]
impl Leader {
    #[deprecated = "renamed to `followers_with_offset`"]
    pub fn who_has(&self, from: Offset, heard_since: Instant) -> impl Iterator<Item = (BrokerId, Offset)> {
        self.followers_with_offset(from, heard_since)
    }

    #[deprecated = "renamed to `is_isolated`"]
    pub fn is_alone(&self, now: Instant, after: Duration) -> bool {
        self.is_isolated(now, after)
    }

    #[deprecated = "renamed to `is_idle`"]
    pub fn is_at_rest(&self) -> bool {
        self.is_idle()
    }

    #[deprecated = "renamed to `proposal_completed`"]
    pub fn proposal_answered(
        &mut self,
        partition_epoch: PartitionEpoch,
        result: &ProposalResult,
        now: Instant,
    ) -> Step {
        self.proposal_completed(partition_epoch, result, now)
    }

    #[deprecated = "renamed to `isr_changed`"]
    pub fn isr_told(&mut self, isr: Isr, partition_epoch: PartitionEpoch, now: Instant) -> Step {
        self.isr_changed(isr, partition_epoch, now)
    }

    #[deprecated = "renamed to `bump_epoch`"]
    pub fn lead_on(&mut self, leadership: Leadership, now: Instant) -> Step {
        self.bump_epoch(leadership, now)
    }
}

#[doc(hidden)]
impl Follower {
    #[deprecated = "renamed to `handle_response`"]
    pub fn answered(&self, response: &LeaderResponse) -> FollowerAction {
        self.handle_response(response)
    }

    #[deprecated = "renamed to `update_offsets`"]
    pub fn learned(&mut self, response: &LeaderResponse) -> (Option<Advance>, Option<Offset>) {
        self.update_offsets(response)
    }

    #[deprecated = "renamed to `truncated`"]
    pub fn cut(&mut self, ends: Ends) -> Option<Offset> {
        self.truncated(ends)
    }
}
