//! ControllerRegistration (key 70), version 0: a controller registers with the active controller (KIP-919).

use super::pair;
use model::Uuid;

records::message! {
    /// The ControllerRegistration request.
    pub struct ControllerRegistrationRequest("0", flexible "0+") {
        /// Controller id.
        controller_id: i32, "0+";
        /// A unique id of this process. It changes on every restart.
        incarnation_id: Uuid, "0+";
        /// Whether the controller is ready for a migration from ZooKeeper.
        zk_migration_ready: bool, "0+";
        /// The controller's listeners.
        listeners: Vec<Listener>, "0+";
        /// The supported features.
        features: Vec<Feature>, "0+";
    }

    /// One listener.
    pub struct Listener {
        /// Listener name.
        name: String, "0+";
        /// Host name.
        host: String, "0+";
        /// Port number.
        port: u16, "0+";
        /// A `SecurityProtocol` id: 0 plaintext, 1 TLS, 2 SASL, 3 SASL over TLS.
        security_protocol: i16, "0+";
    }

    /// One feature.
    pub struct Feature {
        /// Feature name.
        name: String, "0+";
        /// The lowest level supported.
        min_supported_version: i16, "0+";
        /// The highest level supported.
        max_supported_version: i16, "0+";
    }

    /// The ControllerRegistration response.
    pub struct ControllerRegistrationResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), abridged;
    }
}

pair!(ControllerRegistration: ControllerRegistrationRequest, ControllerRegistrationResponse);
