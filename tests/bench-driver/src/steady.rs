//! Decides when a warm-up ends: when the rate has stopped rising, or at a limit.

/// The duration of one round of the warm-up, in seconds.
pub(super) const ROUND_SECONDS: u64 = 3;
/// The limit of a warm-up.
const ROUNDS_MAX: usize = 40;
/// The number of rounds in each of the two means, which smooth the noise of single rounds.
const ROUNDS_PER_MEAN: usize = 3;
/// The largest ratio between the last mean and the one before it that counts as level.
const RISE_MAX: f64 = 1.05;
/// The consecutive rounds after which the rate must be level, so that one slow round does not end a warm-up.
const LEVEL_ROUNDS: usize = 3;

/// The state of a warm-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WarmUp {
    Rising,
    Steady,
    LimitReached,
}

/// The state after rounds with these rates.
pub(super) fn state(rates: &[f64]) -> WarmUp {
    let is_level = |earlier| is_level(&rates[..rates.len().saturating_sub(earlier)]);
    if (0..LEVEL_ROUNDS).all(is_level) {
        WarmUp::Steady
    } else if rates.len() >= ROUNDS_MAX {
        WarmUp::LimitReached
    } else {
        WarmUp::Rising
    }
}

/// Whether the mean of the last rounds has not risen much above the mean of the rounds before them.
fn is_level(rates: &[f64]) -> bool {
    let mut sums = rates.rchunks_exact(ROUNDS_PER_MEAN).map(|rounds| rounds.iter().sum::<f64>());
    sums.next().zip(sums.next()).is_some_and(|(last, before)| last > 0.0 && last <= before * RISE_MAX)
}

#[cfg(test)]
#[path = "steady_test.rs"]
mod tests;
