//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::{Quorum, Timeouts};
use model::time::Duration;

#[deprecated = "renamed to `InconsistentLog`"]
pub use crate::InconsistentLog as UnfitLog;
#[deprecated = "renamed to `ProposeError`"]
pub use crate::ProposeError as Refusal;
#[deprecated = "renamed to `ResponseBody`"]
pub use crate::ResponseBody as Answer;

#[doc(hidden)]
impl Quorum {
    #[deprecated = "renamed to `has_live_leader`"]
    pub fn is_led(&self) -> bool {
        self.has_live_leader()
    }

    #[deprecated = "renamed to `is_announcing_resignation`"]
    pub fn is_telling(&self) -> bool {
        self.is_announcing_resignation()
    }
}

#[doc(hidden)]
impl Timeouts {
    #[deprecated = "renamed to `election_duration_max`"]
    pub fn candidacies_over(&self) -> Duration {
        self.election_duration_max()
    }
}
