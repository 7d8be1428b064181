//! The share coordinator, against a model that stores the state of each offset.
//!
//! Every response equals the model's, and a new coordinator loads the model's state from the pruned log.

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use crate::log::{Header, Log, LogChange, LogEvent};
use coordinator::share_state::*;
use model::{PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use proptest::prelude::*;
use records::share_state::ShareStateRecord;

const WALL: Timestamp = Timestamp(1_000);
const KEYS: usize = 4;
const OFFSETS: usize = 50;

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    updates_per_snapshot: u32,
    keys: usize,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Request(usize, StateOperation),
    /// The coordinator writes all snapshots, so that the records before them can be pruned.
    Snapshot {
        deleted_topic: u8,
    },
    Log(LogEvent),
}

/// The model of one share-partition.
#[derive(Clone)]
struct Expected {
    /// The state without its batches.
    summary: StoredState,
    /// The stage of each offset, its delivery count and its state. The highest value that was written
    /// counts.
    offsets: [Option<(u8, i16, DeliveryState)>; OFFSETS],
}

impl Expected {
    fn state(&self) -> StoredState {
        let mut state = self.summary.clone();
        for (offset, value) in (0..).zip(self.offsets).skip(state.start_offset.max(0) as usize) {
            let Some((_, deliveries, kind)) = value else { continue };
            match state.batches.last_mut() {
                Some(it) if (it.last + 1, it.deliveries, it.state) == (offset, deliveries, kind) => {
                    it.last = offset
                }
                _ => state.batches.push(StateBatch { first: offset, last: offset, state: kind, deliveries }),
            }
        }
        state
    }
}

/// Applies a request to the model, and returns its response.
fn respond(model: &mut Option<Expected>, request: &StateOperation) -> Result<StoredState, StateError> {
    match (request, model.as_mut()) {
        (StateOperation::Summary, found) => {
            return Ok(found.map_or(StoredState::NONE, |it| it.summary.clone()));
        }
        (StateOperation::Delete, _) => *model = None,
        (&StateOperation::Initialize { state_epoch, start_offset }, found) => {
            match found.map(|it| &it.summary).filter(|_| state_epoch != -1) {
                Some(it) if state_epoch < it.state_epoch => return Err(StateError::FencedStateEpoch),
                Some(it) if state_epoch == it.state_epoch && it.leader_epoch >= 0 => {}
                _ => {
                    let (complete_count, batches) = (start_offset.min(0) as i32, Vec::new());
                    let summary =
                        StoredState { state_epoch, leader_epoch: -1, start_offset, complete_count, batches };
                    *model = Some(Expected { summary, offsets: [None; OFFSETS] });
                }
            }
        }
        (_, None) => return Err(StateError::Uninitialized),
        (StateOperation::Read { leader_epoch } | StateOperation::Write { leader_epoch, .. }, Some(it))
            if (0..it.summary.leader_epoch).contains(leader_epoch) =>
        {
            return Err(StateError::FencedLeaderEpoch);
        }
        (StateOperation::Read { leader_epoch }, Some(it)) => {
            it.summary.leader_epoch = *leader_epoch;
            return Ok(it.state());
        }
        (
            StateOperation::Write { state_epoch, leader_epoch, changes },
            Some(Expected { summary, offsets }),
        ) => {
            if ![-1, summary.state_epoch].contains(state_epoch)
                || (*leader_epoch >= 0 && summary.leader_epoch < 0)
            {
                return Err(StateError::FencedStateEpoch);
            }
            if *leader_epoch > summary.leader_epoch {
                (summary.leader_epoch, summary.start_offset, summary.complete_count) =
                    (*leader_epoch, -1, -1);
                *offsets = [None; OFFSETS];
            }
            (summary.start_offset, summary.complete_count) = (summary.start_offset, summary.complete_count)
                .max((changes.start_offset, changes.complete_count));
            for batch in &changes.batches {
                for value in &mut offsets[batch.first as usize..=batch.last as usize] {
                    *value = (*value).max(Some((batch.state.stage(), batch.deliveries, batch.state)));
                }
            }
        }
    }
    Ok(StoredState::NONE)
}

pub(crate) struct ShareCoordinator {
    setup: Setup,
    core: ShareStates,
    keys: [SharePartitionKey; KEYS],
    model: [Option<Expected>; KEYS],
    /// Each record with the index of its key, and the model of that key after it.
    log: Log<(ShareStateRecord, usize, Option<Expected>)>,
    /// The offsets of the last snapshots of all keys.
    snapshots: std::ops::Range<usize>,
}

impl ShareCoordinator {
    fn append(&mut self, record: &ShareStateRecord, at: usize) -> Checked {
        let (key, value) = record.encode().required()?;
        let record = ShareStateRecord::decode(key, value).required()?.required()?;
        self.log.append(Header::Unkeyed, (record, at, self.model[at].clone()));
        Ok(())
    }

    fn load(&self) -> ShareStates {
        let mut core = ShareStates::new(self.setup.updates_per_snapshot);
        self.log.stored().for_each(|entry| core.replay(&entry.record.0));
        core
    }
}

impl Machine for ShareCoordinator {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        fields!(Setup { updates_per_snapshot: 0..12u32, keys: 1..=KEYS }).boxed()
    }

    fn operations() -> Kinds<Step> {
        let batch = (0..40i64, 0..10i64, 0..5i8, 0..4i16).prop_map(|(first, more, id, deliveries)| {
            StateBatch { first, last: first + more, state: DeliveryState::from_id(id), deliveries }
        });
        let changes = (-1..30i64, -1..9, prop::collection::vec(batch, 0..4)).prop_map(
            |(start_offset, complete_count, batches)| StateChanges { start_offset, complete_count, batches },
        );
        let kinds = kinds![
            6 => (0..KEYS, -1..3, -1..9i64).prop_map(|(key, state_epoch, start_offset)| {
                Step::Request(key, StateOperation::Initialize { state_epoch, start_offset })
            }),
            8 => (0..KEYS, 0..3)
                .prop_map(|(key, leader_epoch)| Step::Request(key, StateOperation::Read { leader_epoch })),
            36 => (0..KEYS, -1..3, -1..4, changes).prop_map(|(key, state_epoch, leader_epoch, changes)| {
                Step::Request(key, StateOperation::Write { state_epoch, leader_epoch, changes })
            }),
            2 => (0..KEYS).prop_map(|key| Step::Request(key, StateOperation::Delete)),
            2 => (0..12u8).prop_map(|deleted_topic| Step::Snapshot { deleted_topic }),
        ];
        LogEvent::added_to(kinds, 8, Step::Log)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let keys = [("a:b", 1, 0), ("a:b", 1, 3), ("a:b", 2, 0), ("c", 1, 0)].map(|(group, topic, index)| {
            let partition = PartitionKey { topic: TopicId(Uuid([topic; 16])), index: PartitionIndex(index) };
            SharePartitionKey { group: group.into(), partition }
        });
        let core = ShareStates::new(setup.updates_per_snapshot);
        Ok(ShareCoordinator {
            setup,
            core,
            keys,
            model: Default::default(),
            log: Log::new(),
            snapshots: 0..0,
        })
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Request(key, request) => {
                let at = key % self.setup.keys;
                let expected = respond(&mut self.model[at], &request);
                let is_read = matches!(request, StateOperation::Read { .. });
                let (response, record) = self.core.apply(&self.keys[at], request, WALL);
                ensure_eq!(response, expected);
                match record {
                    Some(record) => self.append(&record, at)?,
                    None => {
                        ensure!(!is_read || response.is_err(), "a replaced coordinator could serve a read")
                    }
                }
            }
            Step::Snapshot { deleted_topic } => {
                let (start, deleted) = (self.log.end(), TopicId(Uuid([deleted_topic; 16])));
                let records = self.core.snapshot_all(|topic| topic != deleted, WALL);
                let existing: Vec<_> = (0..KEYS).filter(|at| self.model[*at].is_some()).collect();
                ensure_eq!(records.len(), existing.len());
                for (record, at) in records.iter().zip(existing) {
                    self.model[at].take_if(|_| self.keys[at].partition.topic == deleted);
                    self.append(record, at)?;
                }
                self.snapshots = start..self.log.end();
            }
            Step::Log(LogEvent::Compact { percent, .. }) if self.snapshots.end <= self.log.high_watermark => {
                self.log.delete_before(self.snapshots.start * usize::from(percent) / 100);
            }
            Step::Log(event) => {
                if let LogChange::NewLeader = self.log.apply(event) {
                    let last =
                        |at| self.log.history.iter().rfind(|entry| entry.record.1 == at)?.record.2.clone();
                    (self.model, self.core, self.snapshots) = (std::array::from_fn(last), self.load(), 0..0);
                }
            }
        }
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        for (name, mut core) in [("live", self.core.clone()), ("loaded", self.load())] {
            for (key, mut model) in self.keys.iter().zip(self.model.clone()) {
                for request in [StateOperation::Summary, StateOperation::Read { leader_epoch: i32::MAX }] {
                    let expected = respond(&mut model, &request);
                    ensure_eq!(
                        core.apply(key, request, WALL).0,
                        expected,
                        "the {name} state of {key} is wrong"
                    );
                }
            }
        }
        Ok(())
    }

    fn effects(&self) -> String {
        self.log.effects()
    }
}
