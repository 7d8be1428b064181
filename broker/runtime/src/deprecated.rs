//! Released types that the broker no longer uses, and aliases for names that release c6f19e4 exported.

pub(crate) mod event;

/// Re-exported by `conformance`.
pub(crate) mod conformance {
    #[deprecated = "renamed to `HANG_TIMEOUT`"]
    #[doc(hidden)]
    pub const PATIENCE: std::time::Duration = crate::conformance::HANG_TIMEOUT;
}

#[deprecated = "renamed to `CompletedRequest`"]
#[doc(hidden)]
pub type Answer = crate::CompletedRequest;
#[deprecated = "renamed to `CounterSample`"]
#[doc(hidden)]
pub type Counted = crate::CounterSample;
#[deprecated = "renamed to `FencingReason`"]
pub use crate::FencingReason as Sign;
#[deprecated = "renamed to `LATENCY_BUCKETS`"]
#[doc(hidden)]
pub const ANSWERED_WITHIN: [u64; 16] = crate::LATENCY_BUCKETS;
#[deprecated = "renamed to `LatencyHistogram`"]
#[doc(hidden)]
pub type Answered = crate::LatencyHistogram;
#[deprecated = "renamed to `OfflineReason`"]
pub use crate::OfflineReason as Fence;
#[deprecated = "renamed to `RuntimeMetrics`"]
#[doc(hidden)]
pub type Figures = crate::RuntimeMetrics;
