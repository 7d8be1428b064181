//! Tests `tidemark format`, which assigns a data directory to a cluster and node before the first start.

use std::path::Path;
use std::process::{Command, Output};
use tidemark_tests::{binary, directory};

const VOTERS: &str = "controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9094";

fn format(dir: &Path, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(binary());
    command.arg("format");
    command.args(["--set", &format!("log.dirs={}", dir.join("data").display())]);
    for setting in [
        "node.id=1",
        "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
        "controller.listener.names=CONTROLLER",
    ] {
        command.args(["--set", setting]);
    }
    command.args(arguments);
    run_and_capture(&mut command)
}

fn run_and_capture(command: &mut Command) -> (Option<i32>, String) {
    let Output { status, stdout, stderr } = command.output().expect("the binary under test");
    (status.code(), String::from_utf8_lossy(&[stdout, stderr].concat()).into_owned())
}

fn election_state(dir: &Path) -> Option<String> {
    std::fs::read_to_string(dir.join("data/__cluster_metadata-0/quorum-state")).ok()
}

#[test]
fn format_writes_initial_quorum_state_for_new_voter() {
    let dir = directory();
    let (code, text) = format(dir.path(), &["--set", VOTERS]);
    assert_eq!(code, Some(2), "without a cluster ID, each node would create its own cluster: {text}");
    let (code, text) = format(dir.path(), &["-t", "a-cluster", "--set", VOTERS]);
    assert_eq!(code, Some(0), "{text}");
    let meta =
        std::fs::read_to_string(dir.path().join("data/meta.properties")).expect("reading meta.properties");
    assert!(meta.contains("cluster.id=a-cluster") && meta.contains("node.id=1"), "{meta}");
    let voted = election_state(dir.path()).expect("reading quorum-state");
    assert!(voted.contains("\"leaderEpoch\":0") && voted.contains("\"votedId\":-1"), "{voted}");
}

#[test]
fn format_replacement_leaves_no_quorum_state() {
    let dir = directory();
    // Simulate a format that was interrupted just before its last step.
    assert_eq!(format(dir.path(), &["-t", "a-cluster", "--set", VOTERS]).0, Some(0));
    std::fs::remove_file(dir.path().join("data/meta.properties")).expect("removing meta.properties");
    let (code, text) = format(dir.path(), &["-t", "a-cluster", "--set", VOTERS, "--replacement"]);
    assert_eq!((code, election_state(dir.path())), (Some(0), None), "{text}");
}

#[test]
fn voter_on_an_empty_directory_advises_a_replacement() {
    let dir = directory();
    let mut node = Command::new(binary());
    for setting in [
        &format!("log.dirs={}", dir.path().join("data").display()),
        "node.id=1",
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        "controller.listener.names=CONTROLLER",
        VOTERS,
    ] {
        node.args(["--set", setting]);
    }
    let (code, text) = run_and_capture(&mut node);
    assert!(code == Some(4) && text.contains("tidemark format --replacement"), "{code:?}: {text}");
}

#[test]
fn formatted_directory_is_not_formatted_again() {
    let dir = directory();
    assert_eq!(format(dir.path(), &["--cluster-id", "a-cluster"]).0, Some(0));
    assert_eq!(election_state(dir.path()), None, "a single voter needs no quorum-state file");
    let meta =
        || std::fs::read_to_string(dir.path().join("data/meta.properties")).expect("reading meta.properties");
    let before = meta();
    for (arguments, wanted) in [
        (vec!["-t", "a-cluster"], 4),
        (vec!["-t", "a-cluster", "--ignore-formatted"], 0),
        (vec!["-g"], 0),
        (vec!["-t", "another", "--ignore-formatted"], 4),
        (vec!["-g", "--set", "node.id=2"], 4),
        (vec!["-t", "a cluster", "-g"], 2),
    ] {
        let (code, text) = format(dir.path(), &arguments);
        assert_eq!((code, meta()), (Some(wanted), before.clone()), "{arguments:?}: {text}");
    }
    let (_, text) = format(dir.path(), &["-t", "another"]);
    assert!(text.contains("not to cluster another"), "{text}");
}

#[test]
fn further_disk_of_a_dynamic_voter_needs_no_option_for_the_voters() {
    let dir = directory();
    let dynamic = ["-t", "a-cluster", "--set", "controller.quorum.bootstrap.servers=127.0.0.1:9094"];
    let (code, text) = format(dir.path(), &[&dynamic[..], &["--ignore-formatted"]].concat());
    assert!(code == Some(2) && text.contains("give one of --standalone"), "{code:?}: {text}");
    let (code, text) = format(dir.path(), &[&dynamic[..], &["--no-initial-controllers"]].concat());
    assert_eq!(code, Some(0), "{text}");

    let both = format!("log.dirs={0}/data,{0}/second", dir.path().display());
    let (code, text) = format(dir.path(), &[&dynamic[..], &["--ignore-formatted", "--set", &both]].concat());
    assert!(code == Some(0) && dir.path().join("second/meta.properties").is_file(), "{code:?}: {text}");
}

#[test]
fn format_rejects_directory_with_existing_partitions() {
    let dir = directory();
    std::fs::create_dir_all(dir.path().join("data/orders-0")).expect("creating a partition directory");
    let (code, text) = format(dir.path(), &["-t", "a-cluster"]);
    assert_eq!(code, Some(4), "{text}");
    assert!(text.contains("orders-0"), "{text}");
}

#[test]
fn random_uuid_prints_distinct_ids() {
    let generate = || run_and_capture(Command::new(binary()).arg("random-uuid"));
    let ((code, one), (_, other)) = (generate(), generate());
    assert_eq!((code, one.trim().len()), (Some(0), 22), "{one}");
    assert_ne!(one, other);
}
