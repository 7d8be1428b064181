//! Deprecated methods of the released types that the facade re-exports. The documentation hides them.

use crate::checkers::{Context, TopicPartition};

#[doc(hidden)]
impl Context {
    #[deprecated = "renamed to `was_recreated`"]
    pub fn began_anew(&self, tp: &TopicPartition) -> bool {
        self.was_recreated(tp)
    }
}
