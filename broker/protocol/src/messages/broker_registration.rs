//! BrokerRegistration (key 62), versions 0 to 4: a broker registers with the controller at startup (KIP-631).
//!
//! Version 1 supports migration from ZooKeeper, 2 adds log directories (KIP-858), 3 adds the broker epoch
//! before a clean shutdown (KIP-966), and 4 allows features with a minimum level of 0 (KAFKA-17011).

use super::pair;
use model::Uuid;

records::message! {
    /// The BrokerRegistration request.
    pub struct BrokerRegistrationRequest("0-4", flexible "0+") {
        /// Broker id.
        broker_id: i32, "0+";
        /// The broker's cluster id.
        cluster_id: String, "0+";
        /// A unique id of this process. It changes on every restart.
        incarnation_id: Uuid, "0+";
        /// The broker's advertised listeners.
        listeners: Vec<Listener>, "0+";
        /// The supported features. Before version 4, those with a minimum level of 0 are omitted.
        features: Vec<Feature>, "0+";
        /// Rack, if any.
        rack: Option<String>, "0+", nullable("0+");
        /// Whether the broker is migrating from ZooKeeper.
        is_migrating_zk_broker: bool, "1+";
        /// The broker's online log directories.
        log_dirs: Vec<Uuid>, "2+", ignorable;
        /// The broker epoch at the last clean shutdown; -1 after an unclean one.
        previous_broker_epoch: i64, "3+", default(-1), ignorable;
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

    /// The BrokerRegistration response.
    pub struct BrokerRegistrationResponse("0-4", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The assigned broker epoch; -1 if registration failed.
        broker_epoch: i64, "0+", default(-1);
    }
}

pair!(BrokerRegistration: BrokerRegistrationRequest, BrokerRegistrationResponse);
