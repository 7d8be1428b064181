//! FindCoordinator (key 10), versions 0 to 6: which broker looks after a group, or after a producer's transactions.
//!
//! Version 1 asks for the coordinators of transactions as well (KIP-98), 3 is the first flexible one, 4 asks for many at
//! once (KIP-699), 5 knows TRANSACTION_ABORTABLE (KIP-890), 6 asks for the coordinators of share groups (KIP-932).

use super::pair;

records::message! {
    /// Whose coordinator is wanted: `key` before version 4, `coordinator_keys` from then on.
    pub struct FindCoordinatorRequest("0-6", flexible "3+") {
        /// The group's id, or the producer's transactional id.
        key: String, "0-3";
        /// What the keys are: 0 groups, 1 transactional ids, 2 partitions of share groups (`group:topic id:partition`).
        key_type: i8, "1+";
        /// The keys.
        coordinator_keys: Vec<String>, "4+";
    }

    /// The coordinators: a single one before version 4, `coordinators` from then on.
    pub struct FindCoordinatorResponse("0-6", flexible "3+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "1+", ignorable;
        /// Zero, or why there is no coordinator.
        error_code: i16, "0-3";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "1-3", nullable("1-3"), ignorable, abridged;
        /// The broker; -1 when there is none.
        node_id: i32, "0-3";
        /// Its host.
        host: String, "0-3";
        /// Its port.
        port: i32, "0-3";
        /// The coordinators, in the order of the request.
        coordinators: Vec<Coordinator>, "4+";
    }

    /// The coordinator of one key.
    pub struct Coordinator {
        /// The key.
        key: String, "4+";
        /// The broker; -1 when there is none.
        node_id: i32, "4+";
        /// Its host.
        host: String, "4+";
        /// Its port.
        port: i32, "4+";
        /// Zero, or why there is no coordinator.
        error_code: i16, "4+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "4+", nullable("4+"), ignorable, abridged;
    }
}

pair!(FindCoordinator: FindCoordinatorRequest, FindCoordinatorResponse);
