//! How `app` runs the instances of a service. These tests need kcat.
#![cfg(target_os = "linux")]

use crate::commands::assert_ends;
use crate::simulator::{Simulator, assert_has};
use std::fs;
use std::io::Write;

const CONSUMER: &str = "echo $TIDEMARK_SIM_INSTANCE.$TIDEMARK_SIM_RESTARTS $$ >> starts; \
                        exec kcat -quE -b $KAFKA_BOOTSTRAP_SERVERS -X heartbeat.interval.ms=200 \
                        -X auto.commit.interval.ms=200 -G g >> $TIDEMARK_SIM_DIR/got";
const PRODUCER: &str = "seq 20 | kcat -P -b $KAFKA_BOOTSTRAP_SERVERS -t t -X linger.ms=500";
const HAS_ALL: &str = "test $(sort -u $TIDEMARK_SIM_DIR/got | wc -l) = 20";

pub fn lacks_kcat() -> bool {
    let Err(why) = std::process::Command::new("kcat").arg("-V").output() else { return false };
    assert!(std::env::var("CI").as_deref() != Ok("true"), "cannot run kcat: {why}");
    // The test harness hides the output of `eprintln!`.
    writeln!(std::io::stderr().lock(), "skipped: cannot run kcat: {why}").unwrap();
    true
}

fn start(options: &str, reset: &str, check: &str) -> Simulator {
    let service = format!("{CONSUMER} -X auto.offset.reset={reset} t");
    Simulator::start(
        &format!("app --topic t {options}"),
        &["--service", &service, "--check", check, "--", "sh", "-c", PRODUCER],
    )
}

#[test]
fn each_fault_hits_one_instance_and_the_check_waits_for_the_group() {
    if lacks_kcat() {
        return;
    }
    let faults = [("kill", 3, 1), ("stop", 3, 1), ("pause", 2, 0), ("isolate", 2, 0), ("add", 3, 0)];
    let options = |kind| format!("--strict --fault {kind}-instance@offset-commit");
    let running = faults.map(|(kind, ..)| start(&options(kind), "earliest", HAS_ALL));
    for (mut simulator, (kind, starts, restarts)) in running.into_iter().zip(faults) {
        simulator.finish(0);
        let started = fs::read_to_string(simulator.dir.path().join("starts")).unwrap();
        assert_eq!((started.lines().count(), started.matches(".1 ").count()), (starts, restarts), "{kind}");
        started.lines().for_each(|line| assert_ends(line.split_once(' ').unwrap().1));
    }
}

#[test]
fn a_redelivery_explains_a_failed_check_and_the_run_is_shrunk_and_replayed() {
    if lacks_kcat() {
        return;
    }
    let options = "--shrink-seconds 600 --fault move-leader@fetch --fault kill-instance@offset-commit";
    let mut simulator = start(options, "earliest", "test $(wc -l < $TIDEMARK_SIM_DIR/got) = 20");
    let output = simulator.finish(1);
    assert_has(
        &output,
        &["hint redelivered_records: After kill-instance", "offsets 0 to 19 of t-0", "1 of the 2 faults"],
    );
    assert!(!output.contains("finding") && !output.contains("warning"), "{output}");
}

#[test]
fn a_reset_to_the_end_after_a_kill_is_found() {
    if lacks_kcat() {
        return;
    }
    let mut simulator = start("--no-shrink --fault kill-instance@offset-commit", "latest", "true");
    assert_has(&simulator.finish(1), &["finding skipped_records", "offsets 0 to 19"]);
}

#[test]
fn an_output_that_differs_from_the_runs_without_faults_is_found() {
    if lacks_kcat() {
        return;
    }
    let service = format!(
        "echo k:$TIDEMARK_SIM_RESTARTS | kcat -P -b $KAFKA_BOOTSTRAP_SERVERS -t out -K :; \
         {CONSUMER} -X auto.offset.reset=earliest t"
    );
    let options = "app --topic t --topic out --instances 1 --no-shrink --strict --compare \
                   --fault kill-instance@offset-commit";
    let output = Simulator::start(options, &["--service", &service, "--", "sh", "-c", PRODUCER]).finish(1);
    assert_has(&output, &["finding changed_output", "\"k\" ends with another value", "--strict --compare"]);
}

#[test]
fn a_service_that_exits_without_a_fault_fails_the_run() {
    let mut simulator = Simulator::start("app --instances 1 --service", &["exit 3", "--", "true"]);
    assert_has(&simulator.finish(1), &["service-1 ended before any fault, with exit status: 3"]);
}

#[test]
fn a_kill_ends_the_instance_s_transaction_before_the_check() {
    if lacks_kcat() {
        return;
    }
    // Only the first process writes. Its transaction would block the check for ten minutes.
    let service = "test $TIDEMARK_SIM_RESTARTS = 0 || exec kcat -Cq -b $KAFKA_BOOTSTRAP_SERVERS -t t; echo a | kcat -P \
                   -b $KAFKA_BOOTSTRAP_SERVERS -t t -X transactional.id=x -X transaction.timeout.ms=600000";
    let check = "echo b | kcat -P -b $KAFKA_BOOTSTRAP_SERVERS -t t && \
                 test \"$(kcat -Ceq -b $KAFKA_BOOTSTRAP_SERVERS -t t)\" = b";
    let options = "app --strict --topic t --instances 1 --fault kill-instance@end-txn";
    Simulator::start(options, &["--service", service, "--check", check, "--", "true"]).finish(0);
}

#[test]
fn a_service_that_keeps_exiting_after_a_fault_fails_the_run() {
    if lacks_kcat() {
        return;
    }
    let service = "test $TIDEMARK_SIM_RESTARTS = 0 && exec kcat -Cq -b $KAFKA_BOOTSTRAP_SERVERS -t t";
    let options = "app --topic t --instances 1 --no-shrink --fault kill-instance@metadata";
    assert_has(
        &Simulator::start(options, &["--service", service, "--", "true"]).finish(1),
        &["keep exiting"],
    );
}

#[test]
fn a_strict_run_fails_if_no_service_gets_a_record() {
    if lacks_kcat() {
        return;
    }
    let service = "exec kcat -Cq -b $KAFKA_BOOTSTRAP_SERVERS -t misspelt";
    let options = "app --strict --topic t --topic misspelt --instances 1";
    let mut simulator = Simulator::start(options, &["--service", service, "--", "sh", "-c", PRODUCER]);
    assert_has(&simulator.finish(1), &["seed 0: no instance of a service has sent or got any record"]);
}
