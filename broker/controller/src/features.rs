//! The supported features, and the levels at which a new cluster finalizes them.
//!
//! A feature is listed only once it is implemented, because clients rely on advertised and finalized
//! features. With `transaction.version` 2, for example, producers stop sending AddPartitionsToTxn.

use crate::image::broker::FeatureRange;
use std::collections::BTreeMap;

/// The feature that determines the format of metadata records.
pub const METADATA_VERSION: &str = "metadata.version";

/// Kafka's 4.0-IV1, the first level with the partition records that `records` writes.
pub const METADATA_VERSION_MIN: i16 = 23;

/// Kafka's 4.4-IV2.
pub const METADATA_VERSION_MAX: i16 = 33;

/// The supported levels that add records or fields. As in Kafka, a downgrade cannot go below one of them.
pub(crate) const METADATA_VERSIONS_WITH_NEW_RECORDS: [i16; 3] = [METADATA_VERSION_4_3, 32, 33];

/// Kafka's 4.3-IV0, the level of a new cluster.
pub const METADATA_VERSION_4_3: i16 = records::metadata::METADATA_VERSION;

/// The feature that enables eligible leader replicas (KIP-966).
pub const ELIGIBLE_LEADER_REPLICAS: &str = "eligible.leader.replicas.version";

/// The level at which eligible leader replicas are enabled.
const ELIGIBLE_LEADER_REPLICAS_ENABLED: i16 = 1;

/// The feature that selects the transaction protocol (KIP-890). Level 1 stores transaction state with tagged
/// fields. At level 2, clients bump their epoch with each transaction.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// The highest level of [`TRANSACTION_VERSION`].
const TRANSACTION_VERSION_MAX: i16 = 2;

/// The feature that enables the consumer group protocol (KIP-848) at level 1.
pub const GROUP_VERSION: &str = "group.version";

/// The feature that enables share groups (KIP-932) from level 1 on, and their dead-letter topics (KIP-1191)
/// at level 2.
pub const SHARE_VERSION: &str = "share.version";

/// The feature that enables streams groups (KIP-1071) at level 1.
pub const STREAMS_VERSION: &str = "streams.version";

/// The quorum's feature. Its level is stored in control records, and a FeatureLevelRecord for it is ignored.
pub const KRAFT_VERSION: &str = "kraft.version";

/// Features that affect only clients and not the metadata records, so a log can be replayed at any of their
/// levels. No broker can register while an unsupported one is finalized.
pub const CLIENT_FEATURES: [&str; 4] =
    ["group.version", "share.version", "streams.version", "transaction.version"];

/// The supported feature ranges, for registrations and ApiVersions.
pub fn supported() -> BTreeMap<String, FeatureRange> {
    let metadata = FeatureRange { min: METADATA_VERSION_MIN, max: METADATA_VERSION_MAX };
    let eligible = FeatureRange { min: 0, max: ELIGIBLE_LEADER_REPLICAS_ENABLED };
    BTreeMap::from([
        (METADATA_VERSION.to_owned(), metadata),
        (KRAFT_VERSION.to_owned(), FeatureRange { min: 0, max: 1 }),
        (ELIGIBLE_LEADER_REPLICAS.to_owned(), eligible),
        (GROUP_VERSION.to_owned(), FeatureRange { min: 0, max: 1 }),
        (SHARE_VERSION.to_owned(), FeatureRange { min: 0, max: 2 }),
        (STREAMS_VERSION.to_owned(), FeatureRange { min: 0, max: 1 }),
        (TRANSACTION_VERSION.to_owned(), FeatureRange { min: 0, max: TRANSACTION_VERSION_MAX }),
    ])
}

/// The features that a new cluster's first leader finalizes, in write order.
///
/// These are Kafka's defaults for [`METADATA_VERSION_4_3`]. Kafka starts [`SHARE_VERSION`] at 2 only from
/// 4.4-IV0 on, and a broker of Kafka 4.3 cannot register at that level.
pub fn bootstrap() -> &'static [(&'static str, i16)] {
    &[
        (METADATA_VERSION, METADATA_VERSION_4_3),
        (ELIGIBLE_LEADER_REPLICAS, ELIGIBLE_LEADER_REPLICAS_ENABLED),
        (TRANSACTION_VERSION, TRANSACTION_VERSION_MAX),
        (GROUP_VERSION, 1),
        (SHARE_VERSION, 1),
        (STREAMS_VERSION, 1),
    ]
}
