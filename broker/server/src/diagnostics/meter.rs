//! Counts the traffic of a connection or a client, in total and for the windows of [`LoadWindow`].
//!
//! A window is divided into slots, and only those with traffic take memory. A rate covers the slots that
//! have ended within the window and the current one, so no task has to sample anything.

use inspection::{LoadWindow, Rates};
use model::Instant;
use std::ops::AddAssign;

/// The complete slots of a window.
const SLOTS: u64 = 5;
const SECOND_NANOS: u64 = 1_000_000_000;
const WINDOWS: [LoadWindow; 2] = [LoadWindow::Short, LoadWindow::Long];

/// Amounts of traffic. [`Rates`] describes the fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub requests: u64,
    pub errors: u64,
    pub throttled_ms: u64,
}

impl AddAssign for Traffic {
    fn add_assign(&mut self, other: Traffic) {
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.requests += other.requests;
        self.errors += other.errors;
        self.throttled_ms += other.throttled_ms;
    }
}

#[derive(Clone, Debug, Default)]
pub struct Meter {
    pub total: Traffic,
    /// The time of the first traffic.
    first: Option<Instant>,
    /// For each of [`WINDOWS`], the numbers of the latest slots with their traffic, in ascending order.
    slots: [Vec<(u64, Traffic)>; 2],
}

fn slot_nanos(window: LoadWindow) -> u64 {
    window.seconds() * SECOND_NANOS / SLOTS
}

impl Meter {
    pub fn add(&mut self, traffic: Traffic, now: Instant) {
        self.total += traffic;
        self.first.get_or_insert(now);
        for (slots, window) in self.slots.iter_mut().zip(WINDOWS) {
            add_to_slot(slots, now.0 / slot_nanos(window), traffic);
        }
    }

    pub fn merge(&mut self, other: &Meter) {
        self.total += other.total;
        self.first = self.first.into_iter().chain(other.first).min();
        for (slots, others) in self.slots.iter_mut().zip(&other.slots) {
            others.iter().for_each(|(number, traffic)| add_to_slot(slots, *number, *traffic));
        }
    }

    /// The averages since the start of the window, or since the first traffic if that is later.
    pub fn rates(&self, window: LoadWindow, now: Instant) -> Rates {
        let oldest = (now.0 / slot_nanos(window)).saturating_sub(SLOTS);
        let start = Instant(oldest * slot_nanos(window)).max(self.first.unwrap_or(now));
        let seconds = now.since(start).as_secs_f64().max(1.0);
        let mut sum = Traffic::default();
        let slots = self.slots[window as usize].iter().filter(|(number, _)| *number >= oldest);
        slots.for_each(|(_, traffic)| sum += *traffic);
        let rate = |amount: u64| amount as f64 / seconds;
        Rates {
            bytes_in: rate(sum.bytes_in),
            bytes_out: rate(sum.bytes_out),
            requests: rate(sum.requests),
            errors: rate(sum.errors),
            throttled_ms: rate(sum.throttled_ms),
        }
    }
}

fn add_to_slot(slots: &mut Vec<(u64, Traffic)>, number: u64, traffic: Traffic) {
    let after = slots.iter().rposition(|slot| slot.0 <= number).map_or(0, |at| at + 1);
    match slots[..after].last_mut() {
        Some(slot) if slot.0 == number => slot.1 += traffic,
        _ => {
            slots.reserve_exact(1);
            slots.insert(after, (number, traffic));
            let newest = slots[slots.len() - 1].0;
            slots.retain(|slot| slot.0 + SLOTS >= newest);
        }
    }
}

#[cfg(test)]
#[path = "meter_prop.rs"]
mod tests;
