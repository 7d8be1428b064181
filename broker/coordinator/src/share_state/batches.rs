//! State batches, and the rule that merges them.

use std::collections::BTreeMap;

/// The stored state of a record, with Kafka's ids. An acquired record is stored as available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryState {
    /// It may be delivered.
    Available = 0,
    /// A member has accepted it.
    Acknowledged = 2,
    /// It is not delivered again, but its dead letter may not have been written yet (KIP-1191).
    Archiving = 3,
    /// A member has rejected it, it has reached the delivery limit, or the offset has nothing to deliver.
    Archived = 4,
}

impl DeliveryState {
    /// The state with this id. Kafka's ACQUIRED counts as available.
    pub fn from_id(id: i8) -> DeliveryState {
        match id {
            2 => DeliveryState::Acknowledged,
            3 => DeliveryState::Archiving,
            4 => DeliveryState::Archived,
            _ => DeliveryState::Available,
        }
    }

    /// Whether the start offset may pass the record.
    pub fn is_complete(self) -> bool {
        matches!(self, DeliveryState::Acknowledged | DeliveryState::Archived)
    }

    /// A number that never decreases for a record.
    pub fn stage(self) -> u8 {
        match self {
            DeliveryState::Available => 0,
            DeliveryState::Archiving => 1,
            DeliveryState::Acknowledged | DeliveryState::Archived => 2,
        }
    }
}

/// Consecutive offsets with one state and delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// The state.
    pub state: DeliveryState,
    /// The number of deliveries so far.
    pub deliveries: i16,
}

/// Orders the states of one offset: the greatest is the latest. Kafka compares the delivery counts first,
/// so there a late release can undo an acknowledgement.
type Rank = (u8, i16, DeliveryState);

/// Merges batches that may overlap, in any order, and drops the offsets below `start`. The result is sorted,
/// and has no overlapping batches and no adjacent equal ones.
pub fn combine(batches: impl IntoIterator<Item = StateBatch>, start: i64) -> Vec<StateBatch> {
    let mut edges: Vec<(i64, bool, Rank)> = Vec::new();
    for batch in batches {
        let (first, end) = (batch.first.max(start), batch.last.saturating_add(1));
        if first < end {
            let rank = (batch.state.stage(), batch.deliveries, batch.state);
            edges.extend([(first, true, rank), (end, false, rank)]);
        }
    }
    edges.sort_unstable();
    let mut combined: Vec<StateBatch> = Vec::new();
    // The number of batches of each rank that contain the offset `from`.
    let mut open: BTreeMap<Rank, usize> = BTreeMap::new();
    let mut from = start;
    for (offset, opens, rank) in edges {
        if let Some((&(_, deliveries, state), _)) = open.last_key_value()
            && from < offset
        {
            match combined.last_mut() {
                Some(it) if (it.last + 1, it.state, it.deliveries) == (from, state, deliveries) => {
                    it.last = offset - 1;
                }
                _ => combined.push(StateBatch { first: from, last: offset - 1, state, deliveries }),
            }
        }
        from = offset;
        let count = open.entry(rank).or_default();
        *count = if opens { *count + 1 } else { *count - 1 };
        if *count == 0 {
            open.remove(&rank);
        }
    }
    combined
}
