//! The purgatory: everything in a shard that waits for a line to be passed, or for its deadline.
//!
//! A line is a partition's local end (what acks=1 waits for), its high watermark (acks=all, and a consumer's fetch that
//! found too little), the end of its log (a follower's fetch) or the beginning of all its replicas' logs (DeleteRecords). Nobody
//! polls: whoever moves a line calls `passed`, and gets back what was waiting for it.
//! Pure: `now` is an argument, tokens are numbers, and what is parked is the caller's own type.
//!
//! ```text
//! park ──▶ parked ──passed (Any: one of its waits, All: the last of them)──▶ returned
//!            ├────expire (deadline reached)──────────────────────────────▶ returned, with what was not passed
//!            └────evict (its partition goes away)───────────────────────────▶ returned, unless others are left to wait for
//! ```

use model::{Instant, Offset, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Which line of a partition is waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Line {
    /// The leader's own log, as far as the partition's durability mode counts it.
    Local,
    /// The high watermark.
    Committed,
    /// The end of the log: what a follower's fetch waits for.
    End,
    /// The lowest first offset of the replicas that live: what a deletion of records waits for.
    Deleted,
}

/// One condition: `line` of `partition` at or above `at`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wait {
    /// Whose line.
    pub partition: PartitionKey,
    /// Which one.
    pub line: Line,
    /// The lowest value that satisfies it.
    pub at: Offset,
}

/// When what is parked comes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// One of its waits is satisfied.
    Any,
    /// All of its waits are satisfied.
    All,
}

/// Names something parked. Never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(u64);

/// What a shard has parked.
#[derive(Debug)]
pub struct Waiters<T> {
    /// Everything parked. Invariant: each of its `waits` stands in `lines`, its deadline in `deadlines`.
    parked: BTreeMap<Token, Parked<T>>,
    /// The waits of everything parked, those of one line in the order in which it satisfies them as it rises. One set for all lines: a
    /// follower's fetch waits for thousands, and hardly any of them has two waiters.
    lines: BTreeSet<(Wait, Token)>,
    deadlines: BTreeSet<(Instant, Token)>,
    next: u64,
    parked_max: usize,
}

#[derive(Debug)]
struct Parked<T> {
    what: T,
    until: Until,
    /// Not satisfied yet. Never empty while parked.
    waits: Vec<Wait>,
    deadline: Instant,
}

impl<T> Waiters<T> {
    /// At most `parked_max` things wait at a time.
    pub fn new(parked_max: usize) -> Waiters<T> {
        Waiters {
            parked: BTreeMap::new(),
            lines: BTreeSet::new(),
            deadlines: BTreeSet::new(),
            next: 0,
            parked_max,
        }
    }

    /// Parks `what`. Gives it back when the house is full: the caller answers it as if its deadline had come.
    ///
    /// The waits must be unsatisfied at the time of the call and not empty.
    pub fn park(
        &mut self,
        what: T,
        until: Until,
        mut waits: Vec<Wait>,
        deadline: Instant,
    ) -> Result<Token, T> {
        assert!(!waits.is_empty(), "parked without anything to wait for");
        if self.parked.len() >= self.parked_max {
            return Err(what);
        }
        waits.sort_unstable();
        waits.dedup();
        let token = Token(self.next);
        self.next += 1;
        self.lines.extend(waits.iter().map(|wait| (*wait, token)));
        self.deadlines.insert((deadline, token));
        self.parked.insert(token, Parked { what, until, waits, deadline });
        Ok(token)
    }

    /// `line` of `partition` is at `to` now. Appends what that frees to `freed`, in the order of their offsets.
    pub fn passed(&mut self, partition: PartitionKey, line: Line, to: Offset, freed: &mut Vec<T>) {
        let satisfied: Vec<_> = self.lines.extract_if(waits_up_to(partition, line, to), |_| true).collect();
        for (over, token) in satisfied {
            let Some(parked) = self.parked.get_mut(&token) else { continue };
            parked.waits.retain(|wait| *wait != over);
            if parked.until == Until::Any || parked.waits.is_empty() {
                freed.extend(self.remove(token).map(|parked| parked.what));
            }
        }
    }

    /// Whatever has reached its deadline, with the waits that were still open.
    pub fn expire(&mut self, now: Instant) -> Vec<(T, Vec<Wait>)> {
        let mut expired = Vec::new();
        while let Some(&(deadline, token)) = self.deadlines.first() {
            if deadline > now {
                break;
            }
            let parked = self.remove(token).expect("a deadline without its waiter");
            expired.push((parked.what, parked.waits));
        }
        expired
    }

    /// Nobody waits any longer for these lines of `partition`: it is going away, or they don't move. `lost` hears of each thing
    /// that has, which comes back unless it waits for all of its waits and has others left.
    pub fn evict(&mut self, partition: PartitionKey, lines: &[Line], mut lost: impl FnMut(&mut T)) -> Vec<T> {
        let mut tokens = BTreeSet::new();
        for line in lines.iter().copied() {
            let waiting = self.lines.extract_if(waits_up_to(partition, line, Offset(i64::MAX)), |_| true);
            tokens.extend(waiting.map(|(_, token)| token));
        }
        let mut freed = Vec::new();
        for token in tokens {
            let parked = self.parked.get_mut(&token).expect("a line without its waiter");
            parked.waits.retain(|wait| wait.partition != partition || !lines.contains(&wait.line));
            lost(&mut parked.what);
            if parked.until == Until::Any || parked.waits.is_empty() {
                freed.extend(self.remove(token).map(|parked| parked.what));
            }
        }
        freed
    }

    /// Takes back everything for which `keep` says no.
    pub fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        let gone: Vec<Token> = self.parked.iter().filter(|(_, p)| !keep(&p.what)).map(|(t, _)| *t).collect();
        for token in gone {
            self.remove(token);
        }
    }

    /// The partitions of which somebody waits for this line, each once.
    pub fn waited_for(&self, line: Line) -> impl Iterator<Item = PartitionKey> + '_ {
        let waits = self.lines.iter().map(|(wait, _)| *wait).filter(move |wait| wait.line == line);
        let mut last = None;
        waits.map(|wait| wait.partition).filter(move |partition| last.replace(*partition) != Some(*partition))
    }

    /// When `expire` has something to do next.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    /// How many are parked.
    pub fn parked(&self) -> usize {
        self.parked.len()
    }

    fn remove(&mut self, token: Token) -> Option<Parked<T>> {
        let parked = self.parked.remove(&token)?;
        let had_deadline = self.deadlines.remove(&(parked.deadline, token));
        assert!(had_deadline, "a waiter without its deadline");
        for wait in &parked.waits {
            self.lines.remove(&(*wait, token));
        }
        Some(parked)
    }
}

/// What waits for a line to be at `to`, or below.
fn waits_up_to(partition: PartitionKey, line: Line, to: Offset) -> RangeInclusive<(Wait, Token)> {
    let wait = |at| Wait { partition, line, at };
    (wait(Offset(i64::MIN)), Token(0))..=(wait(to), Token(u64::MAX))
}

#[cfg(test)]
#[path = "purgatory_test.rs"]
mod tests;
