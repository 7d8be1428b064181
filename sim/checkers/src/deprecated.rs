//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::checkers::{Context, TopicPartition};

/// Re-exported by `checkers`.
pub(crate) mod checkers {
    #[deprecated = "renamed to `InconsistentFile`"]
    pub use crate::checkers::InconsistentFile as Rubbish;
    #[deprecated = "renamed to `TopicPartition`"]
    pub use crate::checkers::TopicPartition as Place;
}

#[doc(hidden)]
impl Context {
    #[deprecated = "renamed to `was_recreated`"]
    pub fn began_anew(&self, place: &TopicPartition) -> bool {
        self.was_recreated(place)
    }
}
