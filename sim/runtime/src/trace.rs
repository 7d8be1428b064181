//! The trace: an ordered record of everything in a simulation, and a rolling hash that shows whether two runs
//! were identical.
//!
//! Brokers emit events through `Runtime::report`, the world adds process starts and exits, and the harness
//! adds notes (such as the start and end of a fault). Subscribers (checkers, fault triggers, the timeline)
//! receive every record except response events, as soon as it happens. They run outside the world's lock, so
//! they may call back into the world, even to kill the process that emitted the event.

use crate::runtime::NodeId;
use ::runtime::Event;
use std::fmt;
use std::hash::{Hash, Hasher};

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
    /// An event that a process emitted through `Runtime::report`.
    Event(Event),
    /// A process started, exited, was paused or resumed.
    Process(ProcessEvent),
    /// A network segment was sent, delivered or lost. Recorded only after `World::watch_wire(true)`.
    Wire(Wire),
    /// A note from the harness, such as the start of a fault or a phase.
    Note(String),
}

/// A process lifecycle event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ProcessEvent {
    /// A new incarnation starts.
    Booted,
    /// Its main future returned.
    Exited,
    /// The process was killed; the machine and its page cache survive.
    Killed,
    /// The machine lost power; unsynced data is lost or torn.
    PowerLost,
    /// The process was paused, as by SIGSTOP.
    Paused,
    /// The process resumed after a pause.
    Resumed,
}

/// A segment between two machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Wire {
    /// The sending machine.
    pub from: NodeId,
    /// The receiving machine.
    pub to: NodeId,
    /// Number of the connection, unique in a world.
    pub connection: u64,
    /// Payload bytes; 0 for SYN, FIN and RST.
    pub bytes: u32,
    /// The segment's status.
    pub fate: SegmentStatus,
}

/// The status of a network segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SegmentStatus {
    /// The segment was sent and will arrive unless the link is partitioned first.
    Sent,
    /// The segment reached the peer's kernel.
    Delivered,
    /// The segment was lost or blocked and will be retransmitted.
    Lost,
    /// The segment was a reset.
    Reset,
}

/// The rolling hash over everything that happened, 128 bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TraceHash(pub u128);

impl fmt::Display for TraceHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for TraceHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// 128-bit FNV-1a, modified to hash an integer, or eight bytes of a slice, in one step, because a simulated
/// second has thousands of records. Input is always little-endian, so the same records give the same hash on
/// every machine.
#[derive(Clone, Debug)]
pub struct TraceHasher {
    state: u128,
}

impl Default for TraceHasher {
    fn default() -> TraceHasher {
        TraceHasher { state: 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d }
    }
}

impl TraceHasher {
    /// Adds a record.
    pub fn add(&mut self, record: &Record) {
        record.hash(self);
    }

    /// Adds a single number, for events that are too frequent to be records.
    pub fn mix(&mut self, word: u64) {
        const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
        self.state = (self.state ^ u128::from(word)).wrapping_mul(PRIME);
    }

    /// The hash so far.
    pub fn value(&self) -> TraceHash {
        TraceHash(self.state)
    }
}

impl Hasher for TraceHasher {
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks::<8>();
        words.iter().for_each(|word| self.mix(u64::from_le_bytes(*word)));
        rest.iter().for_each(|byte| self.mix(u64::from(*byte)));
    }

    fn finish(&self) -> u64 {
        (self.state >> 64) as u64 ^ self.state as u64
    }

    fn write_u16(&mut self, i: u16) {
        self.mix(u64::from(i));
    }

    fn write_u32(&mut self, i: u32) {
        self.mix(u64::from(i));
    }

    fn write_u64(&mut self, i: u64) {
        self.mix(i);
    }

    fn write_u128(&mut self, i: u128) {
        self.write(&i.to_le_bytes());
    }

    fn write_usize(&mut self, i: usize) {
        self.mix(i as u64);
    }

    fn write_i16(&mut self, i: i16) {
        self.mix(i as u64);
    }

    fn write_i32(&mut self, i: i32) {
        self.mix(i as u64);
    }

    fn write_i64(&mut self, i: i64) {
        self.mix(i as u64);
    }

    fn write_i128(&mut self, i: i128) {
        self.write(&i.to_le_bytes());
    }

    fn write_isize(&mut self, i: isize) {
        self.mix(i as u64);
    }
}

#[cfg(test)]
#[path = "trace_test.rs"]
mod tests;
