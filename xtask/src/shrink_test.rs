//! Tests the arguments that are forwarded to the simulator.

use super::*;

fn forwarded(words: &str) -> Result<String, String> {
    let words: Vec<String> = words.split_whitespace().map(str::to_string).collect();
    arguments(&words).map(|args| args.join(" "))
}

#[test]
fn requires_scenario_with_seed_or_file() {
    assert_eq!(forwarded("slow_disk --seed 7 --minutes 1"), Ok("slow_disk --seed 7 --minutes 1".into()));
    assert_eq!(forwarded("--file a.json --attempts 9"), Ok("a.json --attempts 9".into()));
    assert_eq!(forwarded("a.json"), Ok("a.json".into()));
    for wrong in ["", "slow_disk", "--file", "--file a.json --seed 3"] {
        assert_eq!(forwarded(wrong), Err(USAGE.to_string()));
    }
}
