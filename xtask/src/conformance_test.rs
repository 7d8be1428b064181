//! Tests for parsing the conformance tests' output.

use super::*;

#[test]
fn client_node_count_and_tally_are_parsed() {
    let output = "running 5 tests\n@platformatic/kafka on 1\n  ok a\n  restart\n  3 passed, 0 failed\n.kafkajs on 3\n  FAILED b: on 4\ntest kafkajs ... FAILED\n";
    let lines: Vec<String> = output.lines().map(str::to_string).collect();
    let run = |client: &str, nodes: &str, tally: &str| Run {
        client: client.to_string(),
        nodes: nodes.to_string(),
        tally: tally.to_string(),
    };
    assert_eq!(
        read(&lines),
        [run("@platformatic/kafka", "1", "3 passed, 0 failed"), run("kafkajs", "3", "")]
    );
}
