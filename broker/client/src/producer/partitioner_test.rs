//! Tests that keys are partitioned as in Kafka's Java client, and that records without a key are sticky.

use super::*;
use crate::metadata::Leader;
use model::LeaderEpoch;

/// The cases of Kafka's own test (UtilsTest.testMurmur2), without the sign bit.
#[test]
fn murmur2_matches_kafka() {
    let cases: [(&[u8], i32); 6] = [
        (b"21", -973_932_308),
        (b"foobar", -790_332_482),
        (b"a-little-bit-long-string", -985_981_536),
        (b"a-little-bit-longer-string", -1_486_304_829),
        (b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
        (b"abc", 479_470_107),
    ];
    for (key, hash) in cases {
        assert_eq!(murmur2(key), hash as u32 & 0x7fff_ffff, "{key:?}");
    }
}

fn topic(leaders: &[Option<i32>]) -> Topic {
    let leader =
        |(index, node): (usize, &Option<i32>)| (index as i32, Leader { node: *node, epoch: LeaderEpoch(0) });
    Topic { partitions: leaders.iter().enumerate().map(leader).collect(), ..Topic::default() }
}

#[test]
fn key_partition_does_not_depend_on_leaders() {
    let mut partitioner = Partitioner::default();
    for topic in [topic(&[Some(1), Some(1), Some(1)]), topic(&[Some(1), None, None])] {
        let mut choose = |random| partitioner.choose(("t", &topic), Some(b"foobar"), 10, 100, random);
        assert_eq!(
            (choose(0), choose(1)),
            (Some((murmur2(b"foobar") % 3) as i32), Some((murmur2(b"foobar") % 3) as i32))
        );
    }
}

#[test]
fn keyless_records_stick_to_online_partition_for_one_batch() {
    let mut partitioner = Partitioner::default();
    let topic = topic(&[Some(1), None, Some(2)]);
    let chosen: Vec<Option<i32>> =
        (0..6).map(|random| partitioner.choose(("t", &topic), None, 40, 100, random / 2)).collect();
    assert_eq!(chosen, [0, 0, 2, 2, 0, 0].map(Some));
    assert_eq!(partitioner.choose(("u", &Topic::default()), None, 1, 1, 0), None);
}
