//! BrokerHeartbeat (key 63), versions 0 to 2: a broker renews its session with the controller, and reports
//! its metadata offset and desired state (KIP-631).
//!
//! Version 1 adds failed log directories (KIP-858), and 2 adds cordoned ones (KIP-1066).

use super::pair;
use model::Uuid;

records::message! {
    /// The BrokerHeartbeat request.
    pub struct BrokerHeartbeatRequest("0-2", flexible "0+") {
        /// Broker id.
        broker_id: i32, "0+";
        /// The broker epoch assigned at registration; -1 for none.
        broker_epoch: i64, "0+", default(-1);
        /// The highest metadata log offset that the broker has applied.
        current_metadata_offset: i64, "0+";
        /// Whether the broker requests to be fenced.
        want_fence: bool, "0+";
        /// Whether the broker requests a controlled shutdown.
        want_shut_down: bool, "0+";
        /// The broker's failed log directories.
        offline_log_dirs: Vec<Uuid>, "1+", tag(0, "1+");
        /// The log directories that accept no new partitions; null if not reported yet.
        cordoned_log_dirs: Option<Vec<Uuid>>, "2+", nullable("2+"), default_null, tag(1, "2+");
    }

    /// The BrokerHeartbeat response.
    pub struct BrokerHeartbeatResponse("0-2", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Whether the broker has caught up with the metadata log.
        is_caught_up: bool, "0+";
        /// Whether the broker is fenced and must not serve clients.
        is_fenced: bool, "0+", default_true;
        /// Whether the broker may now shut down.
        should_shut_down: bool, "0+";
    }
}

pair!(BrokerHeartbeat: BrokerHeartbeatRequest, BrokerHeartbeatResponse);
