//! Tests of the replicas that the metadata lists.

use super::*;

#[test]
fn only_own_replicas_without_a_log_are_absent() {
    let id = Uuid([1; 16]);
    let replicas = Replicas {
        node: Some(BrokerId(1)),
        topics: [("t".to_owned(), id)].into(),
        partitions: [((id, 0), vec![1, 2]), ((id, 1), vec![2, 1]), ((id, 2), vec![2, 3])].into(),
        ..Replicas::default()
    };
    let absent = replicas.absent_logs(&[PartitionName::new("t", PartitionIndex(0))].into());
    assert_eq!(Vec::from_iter(absent.iter().map(|it| it.path.as_path())), [Path::new("t-1")]);
}
