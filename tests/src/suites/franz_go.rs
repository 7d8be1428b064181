//! Runs franz-go's client tests from its Go module.

use crate::process::{ProcessResult, run_checked};
use crate::suite::{Case, Outcome, Outcomes, Part, Suite};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

pub(crate) const SUITE: Suite = Suite { name: "franz-go", version: "franz-go 1.22.2", prepare };

const MODULE: &str = "github.com/twmb/franz-go@v1.22.2";

/// Timeout per test. The longest tests move records through three groups.
const LIMIT: Duration = Duration::from_secs(900);

/// The tests that use a broker. Three times as many do not.
const TESTS: &[&str] = &[
    "Test848RegexBrokerResolves",
    "TestAddRemovePartitions",
    "TestClient_Produce",
    "TestClient_ProduceLargeMessages",
    "TestConsumeMaxDecompressBatchBytes",
    "TestConsumeRegex",
    "TestConsumeRegexShareSkipsInternal",
    "TestConsumeTopicRetrieval",
    "TestConsumeTopicRetrieval_Many",
    "TestDirectPartitionPurge",
    "TestGroupETL",
    "TestGroupSimple",
    "TestHookPollStart",
    "TestIssue1034",
    "TestIssue325",
    "TestIssue337",
    "TestIssue434",
    "TestIssue523",
    "TestIssue648",
    "TestIssue769",
    "TestIssue810",
    "TestIssue831",
    "TestIssue865",
    "TestIssueFetchLargerThanBrokerMaxReadBytes",
    "TestIssueProduceBrokerTooOldFailsRecords",
    "TestIssueProduceSyncManualPartitionNegativeDoesNotPanic",
    "TestPauseIssue489",
    "TestPauseIssueOct2023",
    "TestPing",
    "TestPooling",
    "TestSCRAMAuth",
    "TestSCRAMAuthBadCredentials",
    "TestShareGroup",
    "TestShareGroupAckOnClose",
    "TestShareGroupETL",
    "TestShareGroupOffsetsAdmin",
    "TestTxnEtl",
    "TestUnknownGroupOffsetFetchPinned",
];

fn prepare(cache_dir: &Path) -> Result<Vec<Part>, String> {
    let download =
        run_checked(Command::new("go").args(["mod", "download", "-json", MODULE]).current_dir(cache_dir))?;
    let folder = download.split("\"Dir\": \"").nth(1).and_then(|rest| rest.split('"').next());
    let folder = PathBuf::from(folder.ok_or("go mod download did not report the module directory")?);
    let program = cache_dir.join("kgo.test");
    run_checked(
        Command::new("go").args(["test", "-c", "-o"]).arg(&program).arg("./pkg/kgo").current_dir(folder),
    )?;
    let cases = TESTS.iter().map(|test| case(test, &program)).collect();
    Ok(vec![Part { nodes: 3, settings: &["default.replication.factor=3"], cases }])
}

fn case(test: &'static str, program: &Path) -> Case {
    let program = program.to_path_buf();
    Case {
        name: test.to_string(),
        command: Box::new(move |cluster| {
            let mut command = Command::new(&program);
            command.args(["-test.v", "-test.run", &format!("^{test}$")]);
            command.env("KGO_SEEDS", cluster.bootstrap()).env("KGO_TEST_RF", "3");
            // A tenth of the default, because brokers and clients share one machine.
            command.env("KGO_TEST_RECORDS", "50000");
            command.env("KGO_TEST_SCRAM_SEEDS", cluster.secured());
            command.env("KGO_TEST_SCRAM", "tester:tester-secret");
            command
        }),
        timeout: LIMIT,
        parse: Box::new(move |ended| outcomes(test, ended)),
    }
}

/// Parses lines such as `    --- PASS: TestGroupETL/range (6.12s)`. The top-level test has failed if no line
/// reports it.
fn outcomes(test: &str, ended: &ProcessResult) -> Outcomes {
    let mut outcomes = Outcomes::from([(test.to_string(), Outcome::Failed)]);
    for line in ended.output.lines() {
        let Some((_, report)) = line.split_once("--- ") else { continue };
        let Some((state, rest)) = report.split_once(": Test") else { continue };
        let outcome = match state {
            "PASS" => Outcome::Passed,
            "SKIP" => Outcome::Skipped,
            "FAIL" => Outcome::Failed,
            _ => continue,
        };
        let name = rest.split(' ').next().unwrap_or_default();
        outcomes.insert(format!("Test{name}"), outcome);
    }
    outcomes
}

#[cfg(test)]
#[path = "franz_go_test.rs"]
mod tests;
