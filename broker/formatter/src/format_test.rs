//! Tests of the error for a directory that belongs to another node or cluster.

use super::*;
use model::BrokerId;

#[test]
fn foreign_directory_is_rejected_with_a_remedy() {
    let meta = MetaProperties { cluster: ClusterId("here".into()), node: BrokerId(2), directory: None };
    let checked = |pairs: &[(&str, &str)]| {
        let (settings, _) = BrokerSettings::from_pairs(pairs.iter().copied()).expect("valid settings");
        check(&meta, &settings).map_err(|error| error.to_string())
    };
    assert_eq!(checked(&[("node.id", "2")]), Ok(()));
    let another = checked(&[("node.id", "3")]).expect_err("the directory belongs to node 2");
    assert!(another.contains("not to node 3") && another.contains("node.id to 2"), "{another}");
    let elsewhere =
        checked(&[("node.id", "2"), ("tidemark.cluster.id", "there")]).expect_err("the cluster ID differs");
    assert!(elsewhere.contains("not to cluster there") && elsewhere.contains("log.dirs"), "{elsewhere}");
    assert!(elsewhere.contains("--replacement"), "{elsewhere}");
}
