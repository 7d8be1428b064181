//! Tests of how the handlers show brokers and partitions.

use super::*;
use crate::support::test_image::image;
use model::PartitionIndex;

#[test]
fn broker_reports_itself_or_next_online_broker_as_controller() {
    for (me, online, named) in
        [(2, vec![1, 2, 3], 2), (2, vec![1, 3, 4], 3), (4, vec![2, 1], 1), (1, vec![1], 1), (1, vec![], -1)]
    {
        assert_eq!(controller(BrokerId(me), online.clone()), named, "{me} of {online:?}");
    }
}

#[test]
fn fenced_and_unknown_brokers_are_offline() {
    let image = image();
    let online: Vec<i32> = (0..5).filter(|id| is_online(&image, BrokerId(*id))).collect();
    assert_eq!(online, [1, 2]);
    let b = image.topic_named("b").unwrap();
    let (led, leaderless) =
        (b.partition(PartitionIndex(0)).unwrap(), b.partition(PartitionIndex(1)).unwrap());
    assert_eq!((leader(&image, led), leader(&image, leaderless)), (Some(BrokerId(1)), None));
    assert_eq!(offline_replicas(&image, led, "PLAINTEXT"), [3]);
    assert_eq!(offline_replicas(&image, led, "OTHER"), [1, 3]);
    assert_eq!(ids(&leaderless.replicas), [3, 2]);
}

#[test]
fn client_has_all_cluster_operations_without_an_authorizer() {
    assert_eq!(cluster_operations(&Access::UNRESTRICTED), CLUSTER_OPERATIONS);
}
