//! Tests which groups a transaction blocks.

use super::*;

#[test]
fn groups_at_or_before_the_first_offset_are_blocked() {
    let partition = TopicPartition::new("t", 0);
    let mut held =
        HeldPartition { partition, start: Start::At(10), high_watermark: Some(25), groups: Vec::new() };
    for (group, index, committed) in
        [("waits", 0, 10), ("behind", 0, 4), ("passed", 0, 11), ("elsewhere", 1, 10)]
    {
        held.add_group(group, &BTreeMap::from([(TopicPartition::new("t", index), committed)]));
    }
    assert_eq!(held.groups, [(0, "waits".to_owned()), (6, "behind".to_owned())]);
    assert_eq!(held.held_back(), Some(15));
}
