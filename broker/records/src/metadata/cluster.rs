//! The metadata records of configs, features, quotas, producer IDs and metadata transactions.

crate::message! {
    /// A configuration is set, or deleted.
    pub struct ConfigRecord("0", flexible "0+") {
        /// The `ConfigResource.Type` ID: 2 for a topic, 4 for a broker.
        resource_type: i8, "0+";
        /// Its name; empty for the default of all brokers.
        resource_name: String, "0+";
        /// The configuration's name.
        name: String, "0+";
        /// Its value, or null to delete it. The default is the empty string, so set it explicitly.
        value: Option<String>, "0+", nullable("0+");
    }

    /// A feature's level changes. The first record of a log and of a snapshot gives `metadata.version`.
    pub struct FeatureLevelRecord("0", flexible "0+") {
        /// The feature's name.
        name: String, "0+";
        /// Its level; 0 when it is no longer supported.
        feature_level: i16, "0+";
    }

    /// A quota is set, or removed.
    pub struct ClientQuotaRecord("0", flexible "0+") {
        /// The entity that the quota applies to.
        entity: Vec<EntityData>, "0+";
        /// The quota's name.
        key: String, "0+";
        /// The quota's value, unless it is removed.
        value: f64, "0+";
        /// Whether the quota is removed.
        remove: bool, "0+";
    }

    /// One component of a quota entity.
    pub struct EntityData {
        /// `user`, `client-id` or `ip`.
        entity_type: String, "0+";
        /// Its name; null for the default.
        entity_name: Option<String>, "0+", nullable("0+");
    }

    /// A block of producer IDs is allocated.
    pub struct ProducerIdsRecord("0", flexible "0+") {
        /// The broker that got it.
        broker_id: i32, "0+";
        /// That broker's epoch.
        broker_epoch: i64, "0+", default(-1);
        /// The first id of the next block.
        next_producer_id: i64, "0+";
    }

    /// A no-op, which an idle controller writes to advance the log end offset.
    pub struct NoOpRecord("0", flexible "0+") {}

    /// Begins a metadata transaction, whose records apply atomically (KIP-868).
    pub struct BeginTransactionRecord("0", flexible "0+") {
        /// A description of the transaction.
        name: Option<String>, "0+", nullable("0+"), default_null, tag(0, "0+");
    }

    /// Commits the current metadata transaction.
    pub struct EndTransactionRecord("0", flexible "0+") {}

    /// Aborts the current metadata transaction.
    pub struct AbortTransactionRecord("0", flexible "0+") {
        /// The reason for the abort.
        reason: Option<String>, "0+", nullable("0+"), default_null, tag(0, "0+");
    }

    /// The state of the migration from ZooKeeper. It occurs in logs that began before Kafka 4.0.
    pub struct ZkMigrationStateRecord("0", flexible "0+") {
        /// 0 for none, 1 for migration, 2 for pre-migration, 3 for post-migration.
        zk_migration_state: i8, "0+";
    }
}
