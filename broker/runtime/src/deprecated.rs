//! Released types that the broker no longer uses, and aliases for names that release c6f19e4 exported.

pub(crate) mod event;

/// Re-exported by `conformance`.
pub(crate) mod conformance {
    #[deprecated = "renamed to `HANG_TIMEOUT`"]
    pub use crate::conformance::HANG_TIMEOUT as PATIENCE;
}

#[deprecated = "renamed to `CompletedRequest`"]
pub use crate::CompletedRequest as Answer;
#[deprecated = "renamed to `CounterSample`"]
pub use crate::CounterSample as Counted;
#[deprecated = "renamed to `FencingReason`"]
pub use crate::FencingReason as Sign;
#[deprecated = "renamed to `LATENCY_BUCKETS`"]
pub use crate::LATENCY_BUCKETS as ANSWERED_WITHIN;
#[deprecated = "renamed to `LatencyHistogram`"]
pub use crate::LatencyHistogram as Answered;
#[deprecated = "renamed to `OfflineReason`"]
pub use crate::OfflineReason as Fence;
#[deprecated = "renamed to `RuntimeMetrics`"]
pub use crate::RuntimeMetrics as Figures;
