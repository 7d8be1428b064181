//! Delta debugging (Zeller and Hildebrandt, 2002): finds a minimal failing subset of a list, or the least
//! failing number. The functions are pure; the caller's predicate decides what fails.

/// The result of testing a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The candidate fails as the original does.
    Fails,
    /// The candidate passes, or fails differently.
    Passes,
    /// The candidate was not run, because the budget is used up.
    Stop,
}

/// Removes parts from a failing list, larger chunks first, until no single part can be removed. The result
/// fails, keeps the order of `parts`, and is deterministic for the same verdicts. After a `Stop` it is the
/// best found so far.
pub fn ddmin<T: Clone>(parts: &[T], mut test: impl FnMut(&[T]) -> Verdict) -> Vec<T> {
    let mut kept = parts.to_vec();
    let mut size = kept.len();
    while size > 0 {
        let (mut start, mut reduced) = (0, false);
        while start < kept.len() {
            let end = kept.len().min(start + size);
            let rest = [&kept[..start], &kept[end..]].concat();
            match test(&rest) {
                Verdict::Fails => {
                    kept = rest;
                    reduced = true;
                }
                Verdict::Passes => start = end,
                Verdict::Stop => return kept,
            }
        }
        size = match size {
            // A removal may have made other parts removable.
            1 if reduced => 1,
            1 => 0,
            _ => size.div_ceil(2).min(kept.len()),
        };
    }
    kept
}

/// Finds the least failing number in `low..=high`, given that `high` fails, by exponential and then binary
/// search. The result always fails. It is the minimum if every number above a failing one also fails.
pub fn least(low: u64, high: u64, mut test: impl FnMut(u64) -> Verdict) -> u64 {
    let (mut low, mut high, mut step) = (low, high, 1);
    while low < high {
        let middle = low + (high - low) / 2;
        let next = middle.min(low + step - 1);
        match test(next) {
            Verdict::Fails => high = next,
            Verdict::Passes => {
                low = next + 1;
                step *= 2;
            }
            Verdict::Stop => return high,
        }
    }
    high
}

#[cfg(test)]
#[path = "ddmin_prop.rs"]
mod properties;
