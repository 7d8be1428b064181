//! Tests of how the handlers show brokers and partitions.

use super::*;
use crate::support::test_image::image;
use model::PartitionIndex;

#[test]
fn a_broker_names_itself_as_the_controller_or_one_that_it_shows() {
    for (me, online, named) in
        [(2, vec![1, 2, 3], 2), (2, vec![1, 3, 4], 3), (4, vec![2, 1], 1), (1, vec![1], 1), (1, vec![], -1)]
    {
        assert_eq!(controller(BrokerId(me), online.clone()), named, "{me} of {online:?}");
    }
}

#[test]
fn fenced_and_unknown_brokers_are_not_there() {
    let image = image();
    let online: Vec<i32> = (0..5).filter(|id| is_online(&image, BrokerId(*id))).collect();
    assert_eq!(online, [1, 2]);
    let b = image.topic_named("b").unwrap();
    let (led, leaderless) =
        (b.partition(PartitionIndex(0)).unwrap(), b.partition(PartitionIndex(1)).unwrap());
    assert_eq!((leader(&image, led), leader(&image, leaderless)), (Some(BrokerId(1)), None));
    assert_eq!(offline_replicas(&image, led), [3]);
    assert_eq!(ids(&leaderless.replicas), [3, 2]);
}
