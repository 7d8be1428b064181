//! The actions of replicas and the controller, and the network faults between them.

use crate::driver::Kinds;
use proptest::prelude::*;

/// One step of a test run. The first `usize` is the index of a replica, except in `Min`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    /// The replica appends this many records, if it considers itself the leader.
    Produce(usize, u8),
    Sync(usize),
    /// The replica advances its log start offset over part of its committed and fsynced records.
    AdvanceStart(usize, u8),
    /// A follower fetches from its current leader. The flag is whether the response is delivered.
    Fetch(usize, bool),
    /// A fetch request is delayed in the network until `Late`.
    Hold(usize),
    Late,
    Tick(usize, u8),
    /// The leader appends and all followers fetch several times, at an interval of this many milliseconds.
    Load(u8),
    /// A leader's proposal reaches the controller. The flag is whether the response is delivered.
    Propose(usize, bool),
    /// A copy of a leader's proposal is delayed in the network until `LateProposal`.
    HoldProposal(usize),
    LateProposal,
    /// A leader sends a proposal twice. The first copy is delayed, and the controller handles the second
    /// while the other broker is fenced.
    ProposeTwice(usize, usize),
    /// `min.insync.replicas` is changed.
    Min(usize),
    /// A broker receives the current metadata.
    Publish(usize),
    /// The controller fences a live broker. `Unfence` reverses that.
    Fence(usize),
    Unfence(usize),
    Kill(usize),
    PowerCut(usize),
    Start(usize),
}

impl Event {
    /// Index of the replica that the event applies to.
    pub(super) fn at(self) -> Option<usize> {
        match self {
            Event::Produce(at, _)
            | Event::Tick(at, _)
            | Event::Propose(at, _)
            | Event::AdvanceStart(at, _) => Some(at),
            Event::Sync(at) | Event::Fetch(at, _) | Event::Hold(at) | Event::Publish(at) => Some(at),
            Event::HoldProposal(at) | Event::ProposeTwice(at, _) => Some(at),
            Event::Fence(at)
            | Event::Unfence(at)
            | Event::Kill(at)
            | Event::PowerCut(at)
            | Event::Start(at) => Some(at),
            Event::Late | Event::LateProposal | Event::Min(_) | Event::Load(_) => None,
        }
    }
}

/// All events, with normal operation more frequent than faults.
pub(super) fn events() -> Kinds<Event> {
    let at = 0..3usize;
    kinds![
        4 => (at.clone(), 1..4u8).prop_map(|(at, records)| Event::Produce(at, records)),
        5 => at.clone().prop_map(Event::Sync),
        2 => (at.clone(), any::<u8>()).prop_map(|(at, share)| Event::AdvanceStart(at, share)),
        9 => (at.clone(), prop::bool::weighted(0.8)).prop_map(|(at, delivered)| Event::Fetch(at, delivered)),
        2 => at.clone().prop_map(Event::Hold),
        2 => Just(Event::Late),
        1 => (1..200u8).prop_map(Event::Load),
        2 => (at.clone(), 1..200u8).prop_map(|(at, ms)| Event::Tick(at, ms)),
        4 => (at.clone(), any::<bool>()).prop_map(|(at, delivered)| Event::Propose(at, delivered)),
        2 => at.clone().prop_map(Event::HoldProposal),
        2 => Just(Event::LateProposal),
        2 => (at.clone(), at.clone()).prop_map(|(at, fenced)| Event::ProposeTwice(at, fenced)),
        1 => (1..4usize).prop_map(Event::Min),
        6 => at.clone().prop_map(Event::Publish),
        1 => at.clone().prop_map(Event::Fence),
        2 => at.clone().prop_map(Event::Unfence),
        1 => at.clone().prop_map(Event::Kill),
        1 => at.clone().prop_map(Event::PowerCut),
        3 => at.prop_map(Event::Start),
    ]
}
