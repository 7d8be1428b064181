//! Tests of which metadata records prevent a start.

use super::*;
use records::metadata::{
    AbortTransactionRecord, AccessControlEntryRecord, BeginTransactionRecord, FeatureLevelRecord,
    UserScramCredentialRecord,
};

fn feature(name: &str, feature_level: i16) -> MetadataRecord {
    MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.to_owned(), feature_level })
}

fn findings(records: &[MetadataRecord]) -> Findings {
    let mut findings = Findings::new();
    records.iter().for_each(|record| findings.record(record));
    findings
}

#[test]
fn every_kind_of_unsupported_record_is_named() {
    let acl = MetadataRecord::AccessControlEntry(AccessControlEntryRecord::default());
    let scram = MetadataRecord::UserScramCredential(UserScramCredentialRecord::default());
    let refusals = findings(&[feature("metadata.version", 21), acl.clone(), scram, acl]).errors();
    let expected =
        ["metadata.version is finalized at level 21", "2 record(s) of ACLs", "1 record(s) of SCRAM"];
    assert_eq!(refusals.len(), expected.len(), "{refusals:?}");
    assert!(refusals.iter().zip(expected).all(|(refusal, part)| refusal.contains(part)), "{refusals:?}");
}

#[test]
fn features_count_at_their_last_committed_level() {
    let found = findings(&[
        feature("metadata.version", features::METADATA_VERSION_4_3),
        feature("group.version", 1),
        feature("share.version", 1),
        feature("transaction.version", 3),
        feature("share.version", 0),
        MetadataRecord::BeginTransaction(BeginTransactionRecord::default()),
        feature("streams.version", 1),
        MetadataRecord::AbortTransaction(AbortTransactionRecord::default()),
    ]);
    assert_eq!(found.errors(), [""; 0]);
    let refusal = feature_error(&unsupported_features(found.image.finalized_features())).unwrap();
    assert!(refusal.contains("(group.version=1, transaction.version=3)"), "{refusal}");
    assert!(refusal.contains("downgrade --feature group.version=0 --feature transaction.version=0`"));
    assert_eq!(feature_error(&[]), None);
}
