//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

use crate::disk::{DiskControl, DiskParams, NextFailure};
use crate::net::{Latency, NetControl, NetParams};
use crate::random::Stream;

/// Re-exported by `trace`.
pub(crate) mod trace {
    #[deprecated = "renamed to `ProcessEvent`"]
    pub use crate::trace::ProcessEvent as Life;
    #[deprecated = "renamed to `RecordKind`"]
    pub use crate::trace::RecordKind as What;
    #[deprecated = "renamed to `SegmentStatus`"]
    pub use crate::trace::SegmentStatus as Fate;
    #[deprecated = "renamed to `TraceHasher`"]
    pub use crate::trace::TraceHasher as Roll;
}

/// Re-exported by `runtime`.
pub(crate) mod runtime {
    #[deprecated = "renamed to `WorldParams`"]
    pub use crate::runtime::WorldParams as WorldKnobs;
}

/// Re-exported by `net`.
pub(crate) mod net {
    #[deprecated = "renamed to `LinkParams`"]
    pub use crate::net::LinkParams as LinkKnobs;
    #[deprecated = "renamed to `NetParams`"]
    pub use crate::net::NetParams as NetKnobs;
}

/// Re-exported by `disk`.
pub(crate) mod disk {
    #[deprecated = "renamed to `DiskParams`"]
    pub use crate::disk::DiskParams as DiskKnobs;
}

#[doc(hidden)]
impl Latency {
    #[deprecated = "renamed to `sample`"]
    pub fn draw(&self, stream: &mut Stream) -> u64 {
        self.sample(stream)
    }
}

#[doc(hidden)]
impl NetControl {
    #[deprecated = "renamed to `params`"]
    pub fn knobs(&self) -> NetParams {
        self.params()
    }

    #[deprecated = "renamed to `set_params`"]
    pub fn set_knobs(&self, params: NetParams) {
        self.set_params(params)
    }
}

#[doc(hidden)]
impl DiskControl {
    #[deprecated = "renamed to `params`"]
    pub fn knobs(&self) -> DiskParams {
        self.params()
    }

    #[deprecated = "renamed to `set_params`"]
    pub fn set_knobs(&self, params: DiskParams) {
        self.set_params(params)
    }

    #[deprecated = "renamed to `cancel_failure`"]
    pub fn spare(&self, failure: &NextFailure) {
        self.cancel_failure(failure)
    }
}
