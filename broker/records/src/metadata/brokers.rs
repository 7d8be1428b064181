//! The metadata records of brokers and controllers.

use model::Uuid;

crate::message! {
    /// A broker registers. Version 1 added controlled shutdown (KIP-841), 2 the migration from ZooKeeper
    /// (KIP-866), 3 directories (KIP-858), 4 cordoned ones (KIP-1066).
    pub struct RegisterBrokerRecord("0-4", flexible "0+") {
        /// Its id.
        broker_id: i32, "0+";
        /// Whether it is migrating from ZooKeeper.
        is_migrating_zk_broker: bool, "2+";
        /// The incarnation ID of its process.
        incarnation_id: Uuid, "0+";
        /// Its epoch: the offset of this record.
        broker_epoch: i64, "0+";
        /// Its listeners.
        end_points: Vec<BrokerEndpoint>, "0+";
        /// Its supported features.
        features: Vec<BrokerFeature>, "0+";
        /// Its rack, or null. The default is the empty string, so set it explicitly.
        rack: Option<String>, "0+", nullable("0+");
        /// Whether it is fenced.
        fenced: bool, "0+", default_true;
        /// Whether it is in controlled shutdown.
        in_controlled_shutdown: bool, "1+";
        /// Its online log directories.
        log_dirs: Vec<Uuid>, "3+", tag(0, "3+");
        /// The log directories that accept no new partitions. Null until the broker reports them.
        cordoned_log_dirs: Option<Vec<Uuid>>, "4+", nullable("4+"), default_null, tag(1, "4+");
    }

    /// A listener of a broker.
    pub struct BrokerEndpoint {
        /// The listener's name.
        name: String, "0+";
        /// Its host name.
        host: String, "0+";
        /// Its port.
        port: u16, "0+";
        /// Its security protocol, as a number.
        security_protocol: i16, "0+";
    }

    /// A feature that a broker supports.
    pub struct BrokerFeature {
        /// Its name.
        name: String, "0+";
        /// Its lowest level.
        min_supported_version: i16, "0+";
        /// Its highest level.
        max_supported_version: i16, "0+";
    }

    /// A broker's registration ends.
    pub struct UnregisterBrokerRecord("0", flexible "0+") {
        /// Its id.
        broker_id: i32, "0+";
        /// Its epoch.
        broker_epoch: i64, "0+";
    }

    /// A broker's registration changes. Version 1 added controlled shutdown, 2 directories, 3 cordoned ones.
    pub struct BrokerRegistrationChangeRecord("0-3", flexible "0+") {
        /// Its id.
        broker_id: i32, "0+";
        /// Its epoch.
        broker_epoch: i64, "0+";
        /// 1 if it becomes fenced, -1 if it becomes unfenced, 0 if unchanged.
        fenced: i8, "0+", tag(0, "0+");
        /// 1 if it enters controlled shutdown, 0 if unchanged.
        in_controlled_shutdown: i8, "1+", tag(1, "1+");
        /// Its online log directories. Empty if unchanged.
        log_dirs: Vec<Uuid>, "2+", tag(2, "2+");
        /// The log directories that accept no new partitions. Null if unchanged.
        cordoned_log_dirs: Option<Vec<Uuid>>, "3+", nullable("3+"), default_null, tag(3, "3+");
    }

    /// A broker is fenced. No longer written since 3.3.
    pub struct FenceBrokerRecord("0", flexible "0+") {
        /// Its id.
        id: i32, "0+";
        /// Its epoch.
        epoch: i64, "0+";
    }

    /// A broker is unfenced. No longer written since 3.3.
    pub struct UnfenceBrokerRecord("0", flexible "0+") {
        /// Its id.
        id: i32, "0+";
        /// Its epoch.
        epoch: i64, "0+";
    }

    /// A controller registers (KIP-919).
    pub struct RegisterControllerRecord("0", flexible "0+") {
        /// Its id.
        controller_id: i32, "0+";
        /// The incarnation ID of its process.
        incarnation_id: Uuid, "0+";
        /// Whether it is ready for the migration from ZooKeeper.
        zk_migration_ready: bool, "0+";
        /// Its listeners.
        end_points: Vec<ControllerEndpoint>, "0+";
        /// Its supported features.
        features: Vec<ControllerFeature>, "0+";
    }

    /// A listener of a controller.
    pub struct ControllerEndpoint {
        /// The listener's name.
        name: String, "0+";
        /// Its host name.
        host: String, "0+";
        /// Its port.
        port: u16, "0+";
        /// Its security protocol, as a number.
        security_protocol: i16, "0+";
    }

    /// A feature that a controller supports.
    pub struct ControllerFeature {
        /// Its name.
        name: String, "0+";
        /// Its lowest level.
        min_supported_version: i16, "0+";
        /// Its highest level.
        max_supported_version: i16, "0+";
    }

    /// A controller's registration ends (KIP-1312). From 4.4-IV2 on: read, never written at 4.3.
    pub struct UnregisterControllerRecord("0", flexible "0+") {
        /// Its id.
        controller_id: i32, "0+";
    }
}

impl BrokerRegistrationChangeRecord {
    /// The lowest version that holds the record's content, which is the one that Kafka's controller writes.
    pub fn version(&self) -> i16 {
        if self.cordoned_log_dirs.is_some() {
            3
        } else if !self.log_dirs.is_empty() {
            2
        } else {
            i16::from(self.in_controlled_shutdown != 0)
        }
    }
}
