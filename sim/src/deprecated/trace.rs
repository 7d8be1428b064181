//! The trace: an ordered record of everything in a simulation, and a rolling hash that shows whether two runs
//! were identical.
//!
//! Brokers emit events through `Runtime::observe`, the world adds process starts and exits, and the harness
//! adds notes (such as the start and end of a fault). Subscribers (checkers, fault triggers, the timeline)
//! receive every record except response events, as soon as it happens. They run outside the world's lock, so
//! they may call back into the world, even to kill the process that emitted the event.

pub use sim_runtime::trace::{ProcessEvent, SegmentStatus, TraceHash, Wire};

// A program can import the variants of an enum through a re-export, but not through a type alias.
#[doc(hidden)]
#[deprecated = "renamed to `ProcessEvent`"]
pub use self::ProcessEvent as Life;
#[doc(hidden)]
#[deprecated = "renamed to `RecordKind`"]
pub use self::RecordKind as What;
#[doc(hidden)]
#[deprecated = "renamed to `SegmentStatus`"]
pub use self::SegmentStatus as Fate;

use crate::runtime::NodeId;
use runtime::Event;
use sim_runtime::trace as inner;
use std::hash::Hasher;

#[doc(hidden)]
#[deprecated = "renamed to `TraceHasher`"]
pub type Roll = TraceHasher;

/// One trace record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Record {
    /// True simulated time, nanoseconds since the world began.
    pub at_nanos: u64,
    /// The machine, or `NodeId::WORLD` if the record concerns no machine.
    pub node: NodeId,
    /// The machine's process number, starting at 1; 0 before its first process.
    pub incarnation: u32,
    /// The record's content.
    pub what: RecordKind,
}

/// The content of a trace record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RecordKind {
    /// An event that a process emitted through `Runtime::observe`.
    Event(Event),
    /// A process started, exited, was paused or resumed.
    Process(ProcessEvent),
    /// A network segment was sent, delivered or lost. Recorded only after `World::watch_wire(true)`.
    Wire(Wire),
    /// A note from the harness, such as the start of a fault or a phase.
    Note(String),
}

impl Record {
    /// Returns `None` for an event that was not released.
    pub(super) fn from_inner(record: &inner::Record) -> Option<Record> {
        let what = match record.what.clone() {
            inner::RecordKind::Event(event) => RecordKind::Event(event.into_released()?),
            inner::RecordKind::Process(event) => RecordKind::Process(event),
            inner::RecordKind::Wire(wire) => RecordKind::Wire(wire),
            inner::RecordKind::Note(text) => RecordKind::Note(text),
        };
        Some(Record { at_nanos: record.at_nanos, node: record.node, incarnation: record.incarnation, what })
    }

    pub(super) fn to_inner(&self) -> inner::Record {
        let what = match self.what.clone() {
            RecordKind::Event(event) => inner::RecordKind::Event(event.into()),
            RecordKind::Process(event) => inner::RecordKind::Process(event),
            RecordKind::Wire(wire) => inner::RecordKind::Wire(wire),
            RecordKind::Note(text) => inner::RecordKind::Note(text),
        };
        inner::Record { at_nanos: self.at_nanos, node: self.node, incarnation: self.incarnation, what }
    }
}

/// Computes a [`TraceHash`]. The same records give the same hash on every machine.
#[derive(Clone, Debug, Default)]
pub struct TraceHasher(inner::TraceHasher);

impl TraceHasher {
    /// Adds a record.
    pub fn add(&mut self, record: &Record) {
        self.0.add(&record.to_inner());
    }

    /// Adds a single number, for events that are too frequent to be records.
    pub fn mix(&mut self, word: u64) {
        self.0.mix(word)
    }

    /// The hash so far.
    pub fn value(&self) -> TraceHash {
        self.0.value()
    }
}

macro_rules! forward_writes {
    ($($method:ident($input:ty)),*) => {
        $(fn $method(&mut self, input: $input) {
            self.0.$method(input);
        })*
    };
}

impl Hasher for TraceHasher {
    forward_writes!(write(&[u8]), write_usize(usize), write_isize(isize));
    forward_writes!(write_u16(u16), write_u32(u32), write_u64(u64), write_u128(u128));
    forward_writes!(write_i16(i16), write_i32(i32), write_i64(i64), write_i128(i128));

    fn finish(&self) -> u64 {
        self.0.finish()
    }
}
