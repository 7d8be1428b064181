//! Tests that `all` skips exactly the heavy scenarios.

use super::*;

#[test]
fn all_selects_every_non_heavy_scenario() {
    let all: Vec<String> = all().unwrap().into_iter().map(|distribution| distribution.name).collect();
    let (heavy, light): (Vec<_>, Vec<_>) =
        names().into_iter().partition(|name| distribution(name).unwrap().heavy);
    assert_eq!(all, light);
    assert!(heavy.contains(&"a_hundred_brokers".to_string()), "{heavy:?}");
}
