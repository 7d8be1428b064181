//! Runs a secured cluster through its life with the balancer's commands, under stock producers.

use tidemark_tests::{Broker, binary, directory, free_port, python, script};

#[test]
fn secured_cluster_grows_restarts_replaces_a_voter_and_shrinks() {
    let Some(python) = python().filter(|_| !Broker::skips_own()) else { return };
    let (home, binary) = (directory(), std::path::absolute(binary()).unwrap());
    let mut arguments = vec![binary.display().to_string(), home.path().display().to_string()];
    arguments.extend((0..12).map(|_| free_port().to_string()));
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let output = script(&python, "cluster_life.py", &arguments).expect("cluster_life.py");
    assert_eq!(output.text().matches("acknowledged records were read at their offsets").count(), 2);
}
