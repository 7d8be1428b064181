//! Deprecated methods of the released types that the facade re-exports. The documentation hides them.

use crate::harness::Stop;

#[doc(hidden)]
impl Stop {
    #[deprecated = "renamed to `requested`"]
    pub async fn asked(&mut self) {
        self.requested().await
    }
}
