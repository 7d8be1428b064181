//! The records that a new leader of the metadata quorum writes first.
//!
//! An empty log gets the bootstrap records, as one metadata transaction (KIP-868). If the previous leader
//! stopped inside a transaction, the new one aborts it, and writes the bootstrap records again if they were
//! the aborted ones. Otherwise it writes nothing.
//!
//! The bootstrap records are a new cluster's feature levels and the cluster-wide `min.insync.replicas` from
//! the first leader's config file, or else the default (`topics::default_min_isr`). Eligible leader replicas
//! depend on that value, so it must be the same on all brokers (KIP-966). They also hold the SCRAM
//! credentials that the first leader was formatted with.

use crate::alter_configs::MIN_INSYNC_REPLICAS;
use crate::decision::Decision;
use crate::features;
use crate::image::ClusterImage;
use crate::image::configs::ResourceKind;
use crate::settings::Settings;
use crate::topics::default_min_isr::default_min_isr;
use model::BrokerId;
use model::config::ElectionConfig;
use records::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, ConfigRecord, EndTransactionRecord, FeatureLevelRecord,
    MetadataRecord, UserScramCredentialRecord,
};

/// Returns the records that must be replayed into `image` before the controller handles requests.
pub(crate) fn activate(
    image: &ClusterImage,
    settings: &Settings,
    levels: &[FeatureLevelRecord],
    credentials: &[UserScramCredentialRecord],
) -> Decision<()> {
    let mut records = Vec::new();
    if image.transaction().is_some() {
        let reason = Some("Controller failover".to_owned());
        records.push(MetadataRecord::AbortTransaction(AbortTransactionRecord { reason }));
    }
    if !image.is_bootstrapped() {
        let name = Some("Bootstrap records".to_owned());
        records.push(MetadataRecord::BeginTransaction(BeginTransactionRecord { name }));
        records.extend(levels.iter().cloned().map(MetadataRecord::from));
        for (name, level) in features::bootstrap().iter().filter(|_| levels.is_empty()) {
            let record = FeatureLevelRecord { name: (*name).to_owned(), feature_level: *level };
            records.push(MetadataRecord::FeatureLevel(record));
        }
        records.push(match settings.fixed.contains_key(MIN_INSYNC_REPLICAS) {
            true => min_insync_replicas(image, settings),
            false => cluster_min_isr(default_min_isr(1).to_owned()),
        });
        records.extend(credentials.iter().cloned().map(MetadataRecord::from));
        records.push(MetadataRecord::EndTransaction(EndTransactionRecord {}));
    }
    Decision::atomic(records, ())
}

/// The record that sets the cluster-wide `min.insync.replicas`. If it is unset, the value comes from this
/// controller's config file.
pub(crate) fn min_insync_replicas(image: &ClusterImage, settings: &Settings) -> MetadataRecord {
    // A dynamic config for this broker alone must not apply to the others.
    let layers = image.layers_below(BrokerId::NONE, &settings.fixed);
    cluster_min_isr(ElectionConfig::resolve(&layers).min_insync_replicas.to_string())
}

fn cluster_min_isr(value: String) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: ResourceKind::Broker.code(),
        resource_name: String::new(),
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value: Some(value),
    })
}
