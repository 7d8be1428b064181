//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::scenario::Scenario;
use crate::scenario::distribution::Distribution;

/// Re-exported by `scenario`.
pub(crate) mod scenario {
    #[deprecated = "renamed to `BrokerParams`"]
    pub use crate::scenario::BrokerParams as Knobs;
}

#[doc(hidden)]
impl Distribution {
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, seed: u64) -> Scenario {
        self.sample(seed)
    }
}
