//! How `app` runs, ends and repeats a command.

use crate::client::Cluster;
use crate::faults::heartbeat;
use crate::simulator::{Simulator, assert_has, eventually, program};
use protocol::ErrorCode;
use std::fs;
use std::process::Command;

/// A command that leaves its requests to the test. It publishes its variables, and waits for its exit code.
pub const CONTROLLED: &[&str] = &[
    "sh",
    "-c",
    "env > new && mv new variables; until [ -s code ]; do sleep 0.05; done; mv code last; exit $(cat last)",
];
/// A command that prints the ID of a process in another group, and hangs.
const HANGING: &[&str] = &["sh", "-c", "timeout 600 sh -c 'echo $$; exec sleep 600'; true"];

/// The variables of the next start of [`CONTROLLED`], unless the simulator exits first.
pub fn next_start(simulator: &mut Simulator) -> Option<String> {
    let path = simulator.dir.path().join("variables");
    eventually(|| match fs::read(&path) {
        Ok(text) => Some(fs::remove_file(&path).ok().map(|()| String::from_utf8_lossy(&text).into())),
        Err(_) => simulator.child.try_wait().unwrap().map(|_| None),
    })
}

pub fn exit_with(simulator: &Simulator, code: u8) {
    fs::write(simulator.dir.path().join("code"), code.to_string()).unwrap();
}

pub fn assert_ends(pid: &str) {
    let is_running =
        || fs::read_to_string(format!("/proc/{}/stat", pid.trim())).is_ok_and(|it| !it.contains(") Z "));
    eventually(|| (!is_running()).then_some(()));
}

#[test]
fn each_run_has_its_seed_and_directory_and_the_first_failure_ends_the_search() {
    let steps = [
        "--setup",
        "mkdir $TIDEMARK_SIM_DIR/a",
        "--check",
        "test -d $TIDEMARK_SIM_DIR/a/b -a $TIDEMARK_SIM_SEED -lt 5",
    ];
    let command = ["--", "sh", "-c", "mkdir $TIDEMARK_SIM_DIR/a/b"];
    let mut simulator =
        Simulator::start("app --seed 4 --runs 9 --junit-xml j.xml", &[steps, command].concat());
    let output = simulator.finish(1);
    assert_has(&output, &["seed 4 passed", "FAILED seed 5: the check failed", "app --seed 5 --setup 'mkdir"]);
    assert_has(&output, &["never connected", "1 of 2 runs failed"]);
    let xml = fs::read_to_string(simulator.dir.path().join("j.xml")).unwrap();
    assert_has(
        &xml,
        &[r#"tests="3" failures="1""#, r#"<failure message="the check"#, "seed-5.html", "repeat: "],
    );
    assert_eq!(fs::read_dir(&simulator.dir).unwrap().count(), 2, "only the reports are left");
}

#[test]
fn shrinking_keeps_the_fault_that_the_failure_needs() {
    let faults = "--fault throttle@produce:1 --fault lose-response@produce:2 --fault move-leader@produce:3";
    let mut simulator =
        Simulator::start(&format!("app --topic t --shrink-seconds 600 {faults} --"), CONTROLLED);
    while let Some(variables) = next_start(&mut simulator) {
        let cluster = Cluster::from_variables(&variables);
        exit_with(&simulator, (0..3).filter(|n| cluster.produce(-1, &[*n]).is_err()).count() as u8);
    }
    let output = simulator.finish(1);
    assert_has(
        &output,
        &["1 of the 3 faults", "app --seed 0 --fault lose-response@produce:2 --topic t:1 -- sh"],
    );
    assert!(
        fs::exists(simulator.saved("seed-0-shrunk.html")).unwrap() && !output.contains("warning"),
        "{output}"
    );
}

#[test]
fn a_paused_or_killed_command_loses_its_members_and_goes_on() {
    let options = "app --topic t --fault pause-app@offset-commit:1:10ms --fault kill-app@offset-commit:2 --";
    let mut simulator = Simulator::start(options, CONTROLLED);
    let cluster = Cluster::from_variables(&next_start(&mut simulator).unwrap());
    assert_eq!(cluster.commit("m", heartbeat(&cluster, 0)).unwrap(), ErrorCode::UnknownMemberId);
    let epoch = heartbeat(&cluster, 0);
    assert!(cluster.commit("m", epoch).is_err());
    assert!(next_start(&mut simulator).unwrap().contains("TIDEMARK_SIM_RESTARTS=1"));
    assert_eq!(cluster.commit("m", epoch).unwrap(), ErrorCode::UnknownMemberId);
    exit_with(&simulator, 0);
    assert_has(&simulator.finish(0), &["faults: pause-app@offset-commit:1:10ms, kill-app@offset-commit:2"]);
}

#[test]
fn a_hanging_command_times_out_with_a_report() {
    let mut simulator = Simulator::start("app --timeout 1 -- sleep 600", &[]);
    assert_has(&simulator.finish(1), &["FAILED seed 0: the command timed out after 1 s"]);
    assert_has(&fs::read_to_string(simulator.saved("seed-0.html")).unwrap(), &["the command timed out"]);
}

#[test]
fn no_process_outlives_its_run_or_the_simulator() {
    let mut simulator = Simulator::start("app --runs 1 -- sh -c", &["sleep 600 & echo $!"]);
    assert_ends(&simulator.line());
    simulator.finish(0);
    for signal in ["TERM", "KILL"] {
        let mut simulator = Simulator::start("app --", HANGING);
        let pid = simulator.line();
        let kill = format!("kill -{signal} {}", simulator.child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        assert_ends(&pid);
        eventually(|| fs::read_dir(&simulator.dir).unwrap().next().is_none().then_some(()));
    }
}

#[test]
fn invalid_options_fail_at_once() {
    for (options, error) in [
        ("app -- ./missing", "cannot run \"./missing\""),
        ("app --config num.partitions=many -- true", "num.partitions"),
        ("app --config num.partition=1 -- true", "brokers have no config"),
        ("app --topic a/b -- true", "cannot create the topic \"a/b\""),
        ("serve --faults kill-app", "needs `tidemark-sim app`"),
        ("app --fault kill-instance@fetch -- true", "needs `tidemark-sim app --service`"),
        ("app --allow duplicate -- true", "unknown finding"),
        ("app --topic-config t:retention.ms=long -- true", "cannot create the topic \"t\""),
        ("app --tls-keystore /dev/null -- true", "expected a PEM file"),
        ("app --config authorizer.class.name=A -- true", "needs --sasl"),
        ("app --out /dev/null/reports -- true", "/dev/null is not a directory"),
        ("replay /dev/null", "not an input log"),
    ] {
        assert_has(&Simulator::start(options, &[]).finish(1), &[error]);
    }
}

#[test]
fn a_delayed_kill_does_not_hit_the_check() {
    let check = ["--check", "sleep 2; test $TIDEMARK_SIM_RESTARTS = 0", "--"];
    let mut simulator =
        Simulator::start("app --topic t --fault kill-app@produce:1:1000ms", &[&check, CONTROLLED].concat());
    let cluster = Cluster::from_variables(&next_start(&mut simulator).unwrap());
    drop(cluster.produce(-1, b"a"));
    exit_with(&simulator, 0);
    // On a slow machine the kill still hits the command.
    while next_start(&mut simulator).is_some() {
        exit_with(&simulator, 0);
    }
    assert_has(&simulator.finish(0), &["seed 0 passed"]);
}

#[test]
fn a_connection_of_the_setup_does_not_count_for_the_command() {
    let mut simulator =
        Simulator::start("app --runs 1 --faults none --topic t --setup", &[CONTROLLED[2], "--", "true"]);
    Cluster::from_variables(&next_start(&mut simulator).unwrap()).leader();
    exit_with(&simulator, 0);
    assert_has(&simulator.finish(0), &["never connected"]);
}

#[test]
fn a_daemon_outlives_the_setup_but_not_the_run() {
    let steps = [
        "setsid sleep 600 >/dev/null 2>&1 & echo $! | tee pid; sleep 1",
        "--",
        "sh",
        "-c",
        "kill -0 $(cat pid)",
    ];
    let mut simulator = Simulator::start("app --runs 1 --faults none --setup", &steps);
    assert_ends(&simulator.line());
    simulator.finish(0);
}

#[test]
fn a_strict_run_must_connect_and_meet_its_fault() {
    assert_has(
        &Simulator::start("app --strict -- true", &[]).finish(1),
        &["seed 0: the command never connected"],
    );
    let (mut simulator, cluster) = Simulator::serve(&["--strict"]);
    cluster.order(serde_json::json!({"fault": "move-leader", "on": "produce", "topic": "misspelt"}));
    cluster.produce(-1, b"a").unwrap();
    assert_has(&simulator.finish(1), &["move-leader@produce:1 was not injected"]);
}

#[test]
fn version_is_printed() {
    let output = Simulator::start("--version", &[]).finish(0);
    assert_eq!(output, format!("tidemark-sim {}\n", env!("CARGO_PKG_VERSION")));
}

#[test]
fn closed_output_is_no_panic() {
    let (_, closed) = std::io::pipe().unwrap();
    let output = program().args(["print", "restart_loop", "--seed", "0"]).stdout(closed).output().unwrap();
    assert_eq!((output.status.code(), output.stderr), (Some(141), Vec::new()));
}
