//! The state of a voter that lost its disk, until it has contacted enough other voters to vote again.

use crate::effect::RequestId;
use model::{BrokerId, Instant};
use std::collections::BTreeSet;

/// The state of a voter that started without a `quorum-state` file. It may be new, or its disk may have been
/// replaced, in which case it has lost its votes and the records that it acknowledged. It grants no vote and
/// writes no file until it has all committed records, or knows that nothing can have been committed.
///
/// It also must not follow, and thereby acknowledge, the first leader that it learns of. Before the disk was
/// lost, it may have left that leader's epoch by voting or by following another leader. The replica that it
/// voted for or followed had reached the later epoch, so responses from all other voters reveal an epoch at
/// least as high.
///
/// If a voter is down, it instead waits until no running election can still count its lost vote. A finished
/// election has a majority in its epoch, of which this voter is at most one member. After the wait, responses
/// from enough voters to intersect the rest of every majority reveal that epoch.
#[derive(Clone, Debug)]
pub(super) struct VoterRecovery {
    /// The voters that have not been seen in epoch 0.
    pub(super) not_seen_in_epoch_zero: BTreeSet<BrokerId>,
    /// The voters that have responded.
    pub(super) responded: BTreeSet<BrokerId>,
    /// The time from which no candidate can count a lost vote. `None` before the start.
    pub(super) votes_expire_at: Option<Instant>,
    /// The first request sent after that time. Responses to earlier requests may predate it.
    pub(super) first_request_after_expiry: Option<RequestId>,
    /// The voters that have responded to that request or a later one.
    pub(super) responded_after_expiry: BTreeSet<BrokerId>,
}

impl VoterRecovery {
    pub(super) fn new(peers: BTreeSet<BrokerId>) -> VoterRecovery {
        let (responded, responded_after_expiry) = (BTreeSet::new(), BTreeSet::new());
        VoterRecovery {
            not_seen_in_epoch_zero: peers,
            responded,
            votes_expire_at: None,
            first_request_after_expiry: None,
            responded_after_expiry,
        }
    }

    /// Records that `peer` responded to request `id`.
    pub(super) fn on_response(&mut self, peer: BrokerId, id: RequestId) {
        self.responded.insert(peer);
        if self.first_request_after_expiry.is_some_and(|first| first <= id) {
            self.responded_after_expiry.insert(peer);
        }
    }

    /// Whether the responses so far must have revealed every epoch that this voter may have entered.
    pub(super) fn has_enough_responses(&self, voters: usize, majority: usize) -> bool {
        self.responded.len() == voters - 1 || self.responded_after_expiry.len() + majority > voters
    }
}
