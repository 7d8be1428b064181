//! Shows the progress of moves on standard error: a bar on a terminal, and occasional lines elsewhere.

use super::report::{format_duration, format_size};
use crate::output::eprintln_escaped;
use model::time::{Duration, Instant};
use std::io::{self, IsTerminal};

/// The time between two lines if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// The shortest time over which the rate is computed.
const RATE_TIME_MIN: Duration = Duration::from_millis(500);
const BAR_WIDTH: usize = 20;

/// How far some moves are.
#[derive(Clone, Copy, Debug, Default)]
pub struct Totals {
    pub copied_bytes: u64,
    pub bytes: u64,
    pub complete: usize,
    pub count: usize,
    /// What `count` counts, in the plural.
    pub unit: &'static str,
}

/// Dropping it erases the bar.
pub struct ProgressBar {
    is_terminal: bool,
    /// Says on a terminal what Ctrl-C does.
    hint: &'static str,
    next_line: Instant,
    /// The time and the copied bytes at the first update.
    first: Option<(Instant, u64)>,
}

impl Totals {
    /// One line that fits in 80 columns. `bytes_per_second` is 0 if it is unknown.
    pub fn line(&self, bytes_per_second: f64) -> String {
        let Totals { copied_bytes: copied, bytes: total, complete, count, unit } = *self;
        let fraction = if total > 0 { copied as f64 / total as f64 } else { complete as f64 / count as f64 };
        let bar = "#".repeat((fraction * BAR_WIDTH as f64) as usize);
        let percent = ((fraction * 100.0) as u32).min(99);
        let mut line =
            format!("[{bar:-<BAR_WIDTH$}] {percent}% of {}, {complete}/{count} {unit}", format_size(total));
        if bytes_per_second > 0.0 && copied < total {
            line += &format!(
                ", {} left",
                format_duration(((total - copied) as f64 / bytes_per_second * 1e3) as u64)
            );
        }
        line
    }
}

impl ProgressBar {
    pub fn new(now: Instant, hint: &'static str) -> ProgressBar {
        ProgressBar { is_terminal: io::stderr().is_terminal(), hint, next_line: now, first: None }
    }

    /// Prints a line that stays above the bar.
    pub fn notice(&self, line: &str) {
        if self.is_terminal {
            eprint!("\r\x1b[K");
        }
        eprintln_escaped!("{line}");
    }

    pub fn show(&mut self, totals: &Totals, now: Instant) {
        if self.first.is_none() && self.is_terminal {
            eprintln_escaped!("{}", self.hint);
        }
        let (since, copied_then) = *self.first.get_or_insert((now, totals.copied_bytes));
        let seconds = (now - since).max(RATE_TIME_MIN).as_secs_f64();
        let line = totals.line(totals.copied_bytes.saturating_sub(copied_then) as f64 / seconds);
        if self.is_terminal {
            eprint!("\r{line}\x1b[K");
        } else if now >= self.next_line {
            eprintln!("{line}");
            self.next_line = now + LINE_INTERVAL;
        }
    }
}

impl Drop for ProgressBar {
    fn drop(&mut self) {
        if self.is_terminal && self.first.is_some() {
            eprint!("\r\x1b[K");
        }
    }
}
