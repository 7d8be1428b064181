//! PushTelemetry (key 72), version 0: carries a client's metrics (KIP-714).

use super::pair;
use bytes::Bytes;
use model::Uuid;

records::message! {
    /// The PushTelemetry request.
    pub struct PushTelemetryRequest("0", flexible "0+") {
        /// The client's instance ID.
        client_instance_id: Uuid, "0+";
        /// From the last GetTelemetrySubscriptions response.
        subscription_id: i32, "0+";
        /// Whether this is the client's last push.
        terminating: bool, "0+";
        /// The ID of the codec of `metrics`.
        compression_type: i8, "0+";
        /// OpenTelemetry's `MetricsData`, in Protobuf.
        metrics: Bytes, "0+";
    }

    /// The PushTelemetry response.
    pub struct PushTelemetryResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(PushTelemetry: PushTelemetryRequest, PushTelemetryResponse);
