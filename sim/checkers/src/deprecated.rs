//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::checkers::{Context, TopicPartition};
use crate::scenario::Scenario;
use crate::scenario::distribution::Distribution;

/// Re-exported by `scenario`.
pub(crate) mod scenario {
    #[deprecated = "renamed to `BrokerParams`"]
    pub use crate::scenario::BrokerParams as Knobs;
}

/// Re-exported by `checkers`.
pub(crate) mod checkers {
    #[deprecated = "renamed to `InconsistentFile`"]
    pub use crate::checkers::InconsistentFile as Rubbish;
    #[deprecated = "renamed to `TopicPartition`"]
    pub use crate::checkers::TopicPartition as Place;
}

#[doc(hidden)]
impl Distribution {
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, seed: u64) -> Scenario {
        self.sample(seed)
    }
}

#[doc(hidden)]
impl Context {
    #[deprecated = "renamed to `was_recreated`"]
    pub fn began_anew(&self, place: &TopicPartition) -> bool {
        self.was_recreated(place)
    }
}
