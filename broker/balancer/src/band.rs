//! The range around a mean in which a load counts as balanced.

/// An inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Band {
    pub low: u64,
    pub high: u64,
}

/// A band at whose edges balancing begins, and a narrower one that it then aims for. Without the gap, each
/// small change of a load at the edge would start another move.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bands {
    pub outer: Band,
    pub inner: Band,
}

impl Bands {
    /// The bands around `total / parts`. The outer one extends by `percent`, and by at least `minimum`.
    pub(crate) fn around(total: u128, parts: u128, percent: u64, minimum: u64) -> Bands {
        let parts = parts.max(1);
        let band = |divisor: u128| {
            let width = (total * u128::from(percent) / 100).max(u128::from(minimum) * parts) / divisor;
            let narrow = |value: u128| u64::try_from(value).unwrap_or(u64::MAX);
            // The band always has the two whole numbers next to the mean.
            let low = total.saturating_sub(width).div_ceil(parts).min(total / parts);
            let high = ((total + width) / parts).max(total.div_ceil(parts));
            Band { low: narrow(low), high: narrow(high) }
        };
        Bands { outer: band(1), inner: band(2) }
    }

    /// The bands around the mean of `loads`.
    pub(crate) fn of(loads: impl Iterator<Item = u64>, percent: u64, minimum: u64) -> Bands {
        let (total, parts) = loads.fold((0, 0), |(total, parts), load| (total + u128::from(load), parts + 1));
        Bands::around(total, parts, percent, minimum)
    }
}

impl Band {
    /// How far `load` is outside the band.
    pub(crate) fn distance(self, load: u64) -> u64 {
        load.saturating_sub(self.high).max(self.low.saturating_sub(load))
    }

    /// How much nearer to the band a load gets by a change. Negative if it gets further away.
    pub(crate) fn approach(self, before: u64, after: u64) -> i128 {
        i128::from(self.distance(before)) - i128::from(self.distance(after))
    }

    /// How much nearer to the band two loads get together, if `amount` moves from one to the other.
    pub(crate) fn gain(self, from: u64, to: u64, amount: u64) -> i128 {
        self.approach(from, from - amount) + self.approach(to, to + amount)
    }

    /// Whether one unit should move between two counts.
    pub(crate) fn separates(self, from: u64, to: u64) -> bool {
        from >= to + 2 && (from > self.high || to < self.low)
    }
}

/// The largest deviation of a load from their mean, as a fraction of the mean.
pub fn deviation(loads: impl Iterator<Item = u64> + Clone) -> f64 {
    let mean = loads.clone().map(|load| load as f64).sum::<f64>() / loads.clone().count() as f64;
    if mean > 0.0 { loads.map(|load| (load as f64 - mean).abs() / mean).fold(0.0, f64::max) } else { 0.0 }
}
