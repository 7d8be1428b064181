//! FindCoordinator (key 10), versions 0 to 6: finds the coordinator of a group or a transactional id.
//!
//! Version 1 adds transaction coordinators (KIP-98), 3 is the first flexible one, 4 batches keys (KIP-699), 5
//! adds TRANSACTION_ABORTABLE (KIP-890), and 6 adds share coordinators (KIP-932).

use super::pair;

records::message! {
    /// The request. It uses `key` before version 4 and `coordinator_keys` from then on.
    pub struct FindCoordinatorRequest("0-6", flexible "3+") {
        /// The group's id, or the producer's transactional id.
        key: String, "0-3";
        /// Key type: 0 group id, 1 transactional id, 2 share partition (`group:topic id:partition`).
        key_type: i8, "1+";
        /// The keys.
        coordinator_keys: Vec<String>, "4+";
    }

    /// The coordinators: a single one before version 4, `coordinators` from then on.
    pub struct FindCoordinatorResponse("0-6", flexible "3+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "1+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0-3";
        /// Human-readable error details, or null.
        error_message: Option<String>, "1-3", nullable("1-3"), ignorable, abridged;
        /// The coordinator's broker id; -1 for none.
        node_id: i32, "0-3";
        /// Host name.
        host: String, "0-3";
        /// Port number.
        port: i32, "0-3";
        /// The coordinators, in the order of the request.
        coordinators: Vec<Coordinator>, "4+";
    }

    /// The coordinator of one key.
    pub struct Coordinator {
        /// The key.
        key: String, "4+";
        /// The coordinator's broker id; -1 for none.
        node_id: i32, "4+";
        /// Host name.
        host: String, "4+";
        /// Port number.
        port: i32, "4+";
        /// Error code; 0 on success.
        error_code: i16, "4+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "4+", nullable("4+"), ignorable, abridged;
    }
}

pair!(FindCoordinator: FindCoordinatorRequest, FindCoordinatorResponse);
