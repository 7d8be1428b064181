//! Tests which topics the `[tiering]` table changes.

use super::*;
use crate::scenario::distribution::Distribution;

#[test]
fn every_topic_but_the_compacted_one_is_tiered_within_its_total_retention() {
    let text =
        "name = 'a'\nclaim = 'b'\n[topics]\ncount = 1\nretention_bytes = [1, 100]\n[transactions]\n[tiering]";
    let distribution = Distribution::from_toml(text).unwrap();
    for seed in 0..20 {
        let scenario = distribution.sample(seed);
        assert_eq!(
            Vec::from_iter(scenario.tiered_topics()),
            ["t0", "transactional", "transactional_retained"]
        );
        let number = |key| scenario.topology.topics[0].configs.get(key).map(|it| it.parse::<u64>().unwrap());
        assert!(number("retention.bytes").is_none_or(|total| number(LOCAL_BYTES).unwrap() <= total));
    }
}
