//! Tests of the choice of the simulator's subcommand.

use super::*;

#[test]
fn arguments_without_a_scenario_start_a_hunt() {
    for (args, expected) in [
        ("", "hunt"),
        ("--hours 2 --no-shrink", "hunt"),
        ("hunt --shard=0/4", "hunt"),
        ("all --minutes 1", "run"),
        ("--seed 1 slow_disk", "run"),
        ("--twice all", "run"),
        ("merge a.jsonl", "merge"),
        ("shrink all", "shrink"),
        ("--help", "--help"),
    ] {
        let command = command(Path::new("sim"), args.split_whitespace().map(String::from).collect());
        assert_eq!(command.get_args().next().unwrap(), expected, "{args}");
    }
}
