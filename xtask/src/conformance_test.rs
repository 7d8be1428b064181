//! Tests for parsing the conformance tests' output.

use super::*;

#[test]
fn a_run_is_a_client_on_so_many_nodes_and_its_tally() {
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
