//! A shard with real logs on a disk in memory, whose I/O is performed and ends in any order. The machine is
//! its clients, its follower, its leader and its controller.
//!
//! Each request gets a response. An acknowledged record keeps its offset, also through a power loss if its
//! topic is durable. With acks=all the follower has it. Nothing is written after the directory has failed.
//!
//! The model does not predict compaction, repairs, moves, tiering, changes of the ISR, idempotent and
//! transactional producers, or which error a request gets.

mod broker;
mod expected;
mod node;

use crate::check::Checked;
use crate::driver::{Kinds, Machine};
pub(crate) use broker::Broker;
use broker::{PARTITIONS, Setup};
use model::time::Duration;
use proptest::prelude::*;

/// `at` is a partition, and `back` a distance from its log end.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Operation {
    /// To `count` partitions from `at` on.
    Produce {
        at: usize,
        count: usize,
        bytes: usize,
        awaits_all: bool,
    },
    Consume {
        at: usize,
        back: i64,
    },
    FollowerFetch {
        at: usize,
        back: i64,
    },
    /// The leader responds to the shard's fetch.
    Replicate {
        at: usize,
        records: i64,
        commits: bool,
    },
    /// The leader turns out to lack the last records.
    Diverge {
        at: usize,
        back: i64,
    },
    Assign {
        at: usize,
        leads: bool,
    },
    Remove {
        at: usize,
    },
    DeleteRecords {
        at: usize,
        back: i64,
    },
    Perform(usize),
    Deliver(usize),
    Settle,
    Sleep {
        ms: u64,
    },
    Fault {
        fsync: bool,
    },
    SetFull(bool),
    PowerLoss {
        seed: u64,
    },
}

impl Machine for Broker {
    type Setup = Setup;
    type Operation = Operation;

    const LENGTH_MAX: usize = 300;

    fn setup() -> BoxedStrategy<Setup> {
        let (is_durable, has_journal, has_retention) =
            (prop::bool::weighted(0.8), any::<bool>(), any::<bool>());
        let (has_follower, open_files_max) = (any::<bool>(), prop_oneof![Just(2usize), Just(100)]);
        fields!(Setup { is_durable, has_journal, has_retention, has_follower, open_files_max }).boxed()
    }

    fn operations() -> Kinds<Operation> {
        use Operation::*;
        let (at, back) = (|| 0..PARTITIONS, || (0..8i64).prop_map(|back| (back - 3).max(0)));
        kinds![
            20 => fields!(Produce { at: at(), count: 1..3usize, bytes: 0..400usize, awaits_all: any::<bool>() }),
            6 => fields!(Consume { at: at(), back: 0..8i64 }),
            8 => fields!(FollowerFetch { at: at(), back: back() }),
            12 => fields!(Replicate { at: at(), records: 0..4i64, commits: any::<bool>() }),
            3 => fields!(Diverge { at: at(), back: 1..5i64 }),
            6 => fields!(Assign { at: at(), leads: any::<bool>() }),
            1 => fields!(Remove { at: at() }),
            2 => fields!(DeleteRecords { at: at(), back: back() }),
            30 => (0..8usize).prop_map(Perform),
            30 => (0..8usize).prop_map(Deliver),
            6 => Just(Settle),
            6 => fields!(Sleep { ms: prop_oneof![1..20u64, 100..2_000u64] }),
            1 => fields!(Fault { fsync: any::<bool>() }),
            1 => prop::bool::weighted(0.3).prop_map(SetFull),
            2 => fields!(PowerLoss { seed: any::<u64>() }),
        ]
    }

    fn create(setup: Setup) -> Checked<Broker> {
        Broker::start(setup)
    }

    fn apply(&mut self, operation: Operation) -> Checked {
        let took_effect = match operation {
            Operation::Produce { at, count, bytes, awaits_all } => {
                self.produce(at..at + count, bytes, awaits_all)
            }
            Operation::Consume { at, back } => self.consume(at, back)?,
            Operation::FollowerFetch { at, back } => self.fetch_as_follower(at, back),
            Operation::Replicate { at, records, commits } => self.replicate(at, records, commits),
            Operation::Diverge { at, back } => self.diverge(at, back),
            Operation::Assign { at, leads } => self.assign(at, leads),
            Operation::Remove { at } => self.remove(at),
            Operation::DeleteRecords { at, back } => self.delete_records(at, back),
            Operation::Perform(choice) => self.node.perform(choice),
            Operation::Deliver(choice) => self.node.deliver(choice),
            Operation::Settle => self.node.settle(),
            Operation::Sleep { ms } => self.node.sleep(Duration::from_millis(ms)),
            Operation::Fault { fsync } => self.node.fail_next(fsync),
            Operation::SetFull(is_full) => self.node.set_full(is_full),
            Operation::PowerLoss { seed } => self.lose_power(seed),
        };
        self.effects += u64::from(took_effect);
        self.take_responses()
    }

    fn finish(&mut self) -> Checked {
        self.check_at_end()
    }

    fn effects(&self) -> String {
        self.effects.to_string()
    }
}
