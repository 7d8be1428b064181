//! Deprecated methods of the released types that the facade re-exports. The documentation hides them.

use crate::disk::{DiskControl, DiskParams, NextFailure};
use crate::net::{Latency, NetControl, NetParams};
use crate::random::Stream;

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
