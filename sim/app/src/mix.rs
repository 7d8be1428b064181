//! Draws the faults of a seed for `serve`, which knows nothing about the application in advance.
//!
//! A test may send one Produce request or thousands. So each API gets a fault at its first request, and at
//! most one in each further range, which is four times as long as the one before. Consecutive seeds take the
//! kinds in turn, so that ten seeds try each of them.

use crate::fault::Kind::{self, *};
use crate::fault::Trigger::{self, *};
use crate::fault::{Fault, named};
use sim_runtime::random::Stream;
use strum::VariantArray;

/// The last range ends at request 4 to the power of this.
const RANGES: u32 = 6;
/// The chance that a range after the first request has a fault.
const RANGE_PPM: u32 = 600_000;
/// An outage takes seconds, so a row gives only this many.
const SLOW_FAULTS_MAX: usize = 2;

/// Each row is drawn by itself. If one request triggers several faults, that of the earliest row goes first.
const ROWS: &[&[(Kind, Trigger)]] = &[
    &[(RegistryDown, Registry)],
    &[(AddPartitions, Produce), (AddPartitions, Fetch)],
    &[(ExpireMember, OffsetCommit), (ExpireMember, TxnOffsetCommit), (ExpireMember, Fetch)],
    &[
        (LoseResponse, Produce),
        (PowerLoss, Produce),
        (MoveLeader, Produce),
        (Throttle, Produce),
        (CutNetwork, Produce),
        (KillBroker, ProduceResponse),
        (SlowNetwork, Produce),
        (CutNetwork, ProduceResponse),
        (RestartBroker, Produce),
    ],
    &[
        (MoveLeader, Fetch),
        (Rebalance, Fetch),
        (LoseResponse, Fetch),
        (KillBroker, Fetch),
        (SlowNetwork, Fetch),
        (CutNetwork, Fetch),
    ],
    &[
        (LoseResponse, OffsetCommit),
        (MoveCoordinator, OffsetCommit),
        (Rebalance, OffsetCommit),
        (PowerLoss, OffsetCommit),
        (RestartBroker, OffsetCommit),
    ],
    &[(MoveCoordinator, TxnOffsetCommit), (LoseResponse, TxnOffsetCommit), (Rebalance, TxnOffsetCommit)],
    &[
        (LoseResponse, EndTxn),
        (MoveCoordinator, EndTxn),
        (PowerLoss, EndTxnResponse),
        (KillBroker, EndTxn),
        (CutNetwork, EndTxnResponse),
    ],
];

/// The kinds that an entry of `--faults` stands for.
pub fn kinds(name: &str) -> Result<Vec<Kind>, String> {
    match name {
        "none" => Ok(Vec::new()),
        "default" => Ok(Kind::VARIANTS.iter().copied().filter(|kind| kind.is_default()).collect()),
        _ => named("fault", name).map(|kind| vec![kind]).map_err(|why| why + ", default, none"),
    }
}

/// The faults of a seed, from these kinds.
pub fn draw(seed: u64, kinds: &[Kind]) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (number, row) in (1..).zip(ROWS) {
        let mut stream = Stream::new(seed, &format!("application/{number}"));
        let row: Vec<_> = row.iter().filter(|(kind, _)| kinds.contains(kind)).collect();
        let Some(turn) = seed.checked_rem(row.len() as u64) else { continue };
        // The step changes with each round of seeds, so that the kinds follow each other in other orders.
        let step = 1 + (seed / row.len() as u64 % row.len() as u64) as usize;
        let mut slow_faults = 0;
        for range in 0..=RANGES {
            let &(kind, on) = row[(turn as usize + range as usize * step) % row.len()];
            let last = 4u64.pow(range);
            let nth = stream.between(last / 4 + 1, last) as u32;
            let is_drawn = range == 0 || stream.chance(RANGE_PPM);
            let is_slow = kind.is_outage() || kind == RegistryDown;
            if is_drawn && !(is_slow && slow_faults == SLOW_FAULTS_MAX) {
                slow_faults += usize::from(is_slow);
                faults.push(Fault::new(kind, on, nth));
            }
        }
    }
    faults
}

#[cfg(test)]
#[path = "mix_prop.rs"]
mod properties;
