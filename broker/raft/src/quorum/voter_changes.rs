//! Changes of the voter set (KIP-853; chapter 4 of Ongaro's dissertation).
//!
//! The leader adds or removes one voter at a time, so that every majority of the old set overlaps every
//! majority of the new one. It starts a change only when the previous change and a record of its own epoch
//! are committed. Each replica uses the latest set in its own log, committed or not. Replicas therefore vote
//! for candidates and follow leaders that are not in their set.

use super::{Placement, Quorum};
use crate::effect::Effect;
use crate::role::Role;
use crate::voter_history::{InvalidVoters, VoterHistory, voter_key, voters_of};
use crate::voters::ReplicaKey;
use model::{BrokerId, Instant, Offset, Uuid};
use records::control::{ControlRecord, KRaftVersionRecord, Voter, VotersRecord};

/// Maximum number of voters. Each one makes commits slower, and seven tolerate three failures.
pub const VOTERS_MAX: usize = 15;

/// A change of the voter set.
#[derive(Clone, Debug, PartialEq)]
pub enum VoterChange {
    /// Makes an observer a voter.
    Add(Voter),
    /// Removes a voter. A leader that removes itself resigns when the change is committed.
    Remove(ReplicaKey),
    /// Replaces the endpoints and the supported versions of a voter.
    Update(Voter),
    /// Raises `kraft.version` to 1, by storing the static voters in the log. The leader fills in their
    /// directory IDs.
    Store(Vec<Voter>),
}

/// The reason why the voter set cannot be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VoterChangeError {
    /// This replica is not the leader.
    #[error("This node is not the leader of the metadata quorum.")]
    NotLeader,
    /// The previous change, or the leader's first record, is not committed.
    #[error("The previous voter change or election is not committed yet.")]
    Pending,
    /// The voters are static.
    #[error("The voters are static, because kraft.version is 0.")]
    Static,
    /// The set has a voter with this node ID.
    #[error("Node {0} is a voter already.")]
    Duplicate(BrokerId),
    /// The set has no voter with this node ID and directory ID.
    #[error("The voters do not include node {0} with this directory ID.")]
    NotFound(BrokerId),
    /// The set would be empty.
    #[error("The last voter cannot be removed.")]
    Last,
    /// The set would be larger than [`VOTERS_MAX`].
    #[error("A quorum has at most {VOTERS_MAX} voters.")]
    TooMany,
    /// The replica has not recently fetched the end of the log.
    #[error("Node {0} is not running with this directory ID, or it is lagging behind the leader.")]
    Lagging(BrokerId),
}

impl Quorum {
    /// Makes a new replica use the voter sets in `history` instead of the configured one. While it knows no
    /// leader, it also asks the `bootstrap` servers, for which the caller chooses negative IDs.
    #[must_use]
    pub fn with_voter_history(mut self, history: VoterHistory, bootstrap: Vec<BrokerId>) -> Quorum {
        assert!(!self.running, "the replica has started");
        (self.history, self.bootstrap_servers) = (history, bootstrap);
        if self.history.latest().is_some() {
            // A replaced disk has a new directory ID, which is not a voter.
            self.recovery = None;
        }
        self.apply_voters();
        self
    }

    /// The voter sets in the log.
    pub fn voter_history(&self) -> &VoterHistory {
        &self.history
    }

    /// Whether the voters may differ from the configured ones.
    pub fn has_dynamic_voters(&self) -> bool {
        self.history.latest().is_some() || !self.bootstrap_servers.is_empty()
    }

    /// Passes the voter set of a fetched snapshot. Call it just before `Input::SnapshotInstalled`.
    pub fn snapshot_has_voters(&mut self, history: VoterHistory) {
        self.incoming_voters = history;
    }

    /// Assigns offsets to the control records of a change. The caller appends them as one batch, as for
    /// [`Quorum::propose`]. `None` if the log already has the resulting set.
    pub fn propose_voters(
        &mut self,
        now: Instant,
        change: VoterChange,
    ) -> Result<Option<(Placement, Vec<ControlRecord>)>, VoterChangeError> {
        let Role::Leader(leader) = &self.role else { return Err(VoterChangeError::NotLeader) };
        let latest = self.history.latest();
        let last_change = latest.map_or(leader.start(), |(offset, _)| offset.max(leader.start()));
        if !self.is_committed(last_change) || self.incoming_voters.latest().is_some() {
            return Err(VoterChangeError::Pending);
        }
        let record = VotersRecord { version: 0, voters: self.changed_voters(now, change)? };
        let in_log = latest.filter(|(offset, _)| *offset >= Offset::ZERO).map(|(_, stored)| stored);
        let mut records = match in_log {
            Some(stored) if *stored == record => return Ok(None),
            Some(_) => Vec::new(),
            None => vec![ControlRecord::KRaftVersion(KRaftVersionRecord { version: 0, k_raft_version: 1 })],
        };
        records.push(ControlRecord::Voters(record.clone()));
        let placement = self.propose(records.len()).expect("this replica is the leader");
        let inserted = self.incoming_voters.insert(Offset(placement.end.0 - 1), record);
        inserted.expect("a change keeps the set valid");
        Ok(Some((placement, records)))
    }

    /// The voters after `change`.
    fn changed_voters(&self, now: Instant, change: VoterChange) -> Result<Vec<Voter>, VoterChangeError> {
        let Role::Leader(leader) = &self.role else { return Err(VoterChangeError::NotLeader) };
        let is_recent = |at: Instant| now.since(at) <= self.config.timeouts.fetch;
        let Some((_, latest)) = self.history.latest() else {
            let VoterChange::Store(mut voters) = change else { return Err(VoterChangeError::Static) };
            let ids = voters.iter().map(|voter| BrokerId(voter.voter_id));
            assert!(
                ids.eq(self.config.voters.iter().map(|voter| voter.id)),
                "not the static voters: {voters:?}"
            );
            for voter in &mut voters {
                let id = BrokerId(voter.voter_id);
                let running = leader.voters().get(&id).filter(|it| it.caught_up.is_some_and(is_recent));
                let directory = if id == self.config.me.id {
                    self.config.me.directory
                } else {
                    running.and_then(|it| it.directory)
                };
                voter.voter_directory_id = directory.ok_or(VoterChangeError::Lagging(id))?.0;
            }
            return Ok(voters);
        };
        let mut voters = latest.voters.clone();
        let position = |key: ReplicaKey| {
            let position = latest.voters.iter().position(|voter| voter_key(voter) == key);
            position.ok_or(VoterChangeError::NotFound(key.id))
        };
        match change {
            VoterChange::Store(_) => {}
            VoterChange::Update(voter) => {
                let at = position(voter_key(&voter))?;
                voters[at] = voter;
            }
            VoterChange::Remove(key) => drop(voters.remove(position(key)?)),
            VoterChange::Add(voter) => {
                let key = voter_key(&voter);
                if voters.iter().any(|other| other.voter_id == voter.voter_id) {
                    return Err(VoterChangeError::Duplicate(key.id));
                }
                if voters.len() >= VOTERS_MAX {
                    return Err(VoterChangeError::TooMany);
                }
                let caught_up = leader.observers().get(&key).and_then(|progress| progress.caught_up);
                if key.id.0 < 0 || voter.voter_directory_id == Uuid::ZERO || !caught_up.is_some_and(is_recent)
                {
                    return Err(VoterChangeError::Lagging(key.id));
                }
                voters.push(voter);
            }
        }
        if voters.is_empty() { Err(VoterChangeError::Last) } else { Ok(voters) }
    }

    /// Notes the voter sets in batches that the follower is about to append.
    pub(super) fn expect_voters_of(&mut self, batches: &bytes::Bytes) -> Result<(), InvalidVoters> {
        let mut incoming = VoterHistory::default();
        incoming.read(batches)?;
        self.incoming_voters = incoming;
        Ok(())
    }

    /// Puts the incoming voter sets into effect, as far as the log now has them.
    pub(super) fn voters_appended(&mut self) {
        if self.history.take_below(&mut self.incoming_voters, self.log.end().0) {
            self.apply_voters();
        }
    }

    /// Derives the current voters from the history.
    pub(super) fn apply_voters(&mut self) {
        let latest = self.history.latest().map(|(_, record)| voters_of(record));
        self.config.voters = latest.unwrap_or_else(|| self.static_voters.clone());
        if let Role::Leader(leader) = &mut self.role {
            leader.voters_changed(&self.config, self.now);
        }
    }

    /// Whether this replica may start an election. A removed voter may until it knows that its removal is
    /// committed: it may have the only log that the others would elect. Its own vote does not count.
    pub(super) fn may_be_candidate(&self) -> bool {
        let was_voter = |(offset, _): (Offset, &VotersRecord)| {
            let previous = self.history.below(offset);
            !self.is_committed(offset) && previous.is_some_and(|set| voters_of(set).contains(self.config.me))
        };
        self.config.is_voter() || self.history.latest().is_some_and(was_voter)
    }

    /// Resigns if this replica leads although it is not a voter, once its removal is committed.
    pub(super) fn resign_if_removed(&mut self, effects: &mut Vec<Effect>) {
        if matches!(self.role, Role::Leader(_)) && !self.may_be_candidate() {
            self.resign(effects);
        }
    }

    /// The nodes to ask for the leader.
    pub(super) fn discovery_peers(&self) -> Vec<BrokerId> {
        self.config.peers().map(|peer| peer.id).chain(self.bootstrap_servers.iter().copied()).collect()
    }

    fn is_committed(&self, offset: Offset) -> bool {
        self.high_watermark.is_some_and(|end| offset < end)
    }
}
