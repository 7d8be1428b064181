//! Chooses a client's next step from a table of weights.

/// Evaluates one row of `weight => expression`, with a probability in proportion to its weight. The last row
/// also gets the weight of each row `weight if condition => expression` whose condition is false.
macro_rules! weighted {
    ($stream:expr, { $($weight:literal $(if $condition:expr)? => $row:expr,)+ }) => {{
        let mut draw = $crate::workload::weighted::Draw::new(&[$($weight),+], |total| $stream.below(total));
        match () {
            $(() if draw.selects_next($weight) $(&& draw.stays_if($condition))? => $row,)+
            () => unreachable!("the last row has no condition"),
        }
    }};
}

/// A random number, which `weighted!` compares with one row after another.
pub(super) struct Draw {
    number: u64,
    total: u64,
    /// The sum of the weights of the rows so far.
    compared: u64,
}

impl Draw {
    pub(super) fn new(weights: &[u64], below: impl FnOnce(u64) -> u64) -> Draw {
        let total = weights.iter().sum();
        Draw { number: below(total), total, compared: 0 }
    }

    pub(super) fn selects_next(&mut self, weight: u64) -> bool {
        self.compared += weight;
        self.number < self.compared
    }

    /// Returns `condition`, and selects the last row if it is false.
    pub(super) fn stays_if(&mut self, condition: bool) -> bool {
        if !condition {
            self.number = self.total - 1;
        }
        condition
    }
}
