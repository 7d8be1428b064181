//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::harness::{Recorder, Stop};
use crate::workload::Client;

/// Re-exported by `workload`.
pub(crate) mod workload {
    #[deprecated = "renamed to `ClientContext`"]
    pub use crate::workload::ClientContext as Surroundings;
}

/// Re-exported by `timeline`.
pub(crate) mod timeline {
    #[deprecated = "renamed to `Timeline`"]
    pub use crate::timeline::Timeline as Story;
}

/// Re-exported by `harness`.
pub(crate) mod harness {
    #[deprecated = "renamed to `Recorder`"]
    pub use crate::harness::Recorder as Hub;
    #[deprecated = "renamed to `world_params`"]
    pub use crate::harness::world_params as world_knobs;
}

#[doc(hidden)]
impl Client {
    #[deprecated = "renamed to `recorder`"]
    pub fn hub(&self) -> &Recorder {
        self.recorder()
    }
}

#[doc(hidden)]
impl Recorder {
    #[deprecated = "renamed to `injected`"]
    pub fn struck(&self, fault: &str, broker: i32) {
        self.injected(fault, broker)
    }
}

#[doc(hidden)]
impl Stop {
    #[deprecated = "renamed to `requested`"]
    pub async fn asked(&mut self) {
        self.requested().await
    }
}
