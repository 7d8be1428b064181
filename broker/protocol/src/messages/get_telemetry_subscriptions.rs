//! GetTelemetrySubscriptions (key 71), version 0: tells a client which metrics to push (KIP-714).

use super::pair;
use model::Uuid;

records::message! {
    /// The GetTelemetrySubscriptions request.
    pub struct GetTelemetrySubscriptionsRequest("0", flexible "0+") {
        /// The client's instance ID; zero if it has none yet.
        client_instance_id: Uuid, "0+";
    }

    /// The GetTelemetrySubscriptions response.
    pub struct GetTelemetrySubscriptionsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The client's instance ID.
        client_instance_id: Uuid, "0+";
        /// Changes with the requested metrics and the interval.
        subscription_id: i32, "0+";
        /// The IDs of the codecs for a push, the preferred one first.
        accepted_compression_types: Vec<i8>, "0+";
        /// Time between two pushes, in milliseconds.
        push_interval_ms: i32, "0+";
        /// Maximum size of a push.
        telemetry_max_bytes: i32, "0+";
        /// Whether a counter is sent as its change since the last push.
        delta_temporality: bool, "0+";
        /// Prefixes of metric names, or `*` for all.
        requested_metrics: Vec<String>, "0+";
    }
}

pair!(GetTelemetrySubscriptions: GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse);
