//! Tests the selection of tests, their stored results, the causes of failures and the page.

use super::results::Case;
use super::*;
use std::process::Command;

const KNOWN: &str = "[disks]\ncause = 'One disk.'\n'DiskTest.moves' = 'no such disk'";

fn test(method: &str) -> Test {
    Test { jar: "tools".into(), class: "kafka.DiskTest".into(), method: method.into() }
}

fn result(lines: &str) -> Option<TestResult> {
    Some(TestResult { commit: "abc".into(), cases: lines.lines().map(Case::parse).collect::<Option<_>>()? })
}

#[test]
fn committed_causes_are_valid() {
    Causes::read(&cargo::root().join(CAUSES)).unwrap();
    assert!(Causes::parse("[any]\ncause = 'Anything.'\nDiskTest = ''").is_err());
}

#[test]
fn every_failed_case_needs_its_own_cause() {
    let causes = Causes::parse(KNOWN).unwrap();
    let unexplained =
        |method, here, kafka| Row::new(&test(method), result(here), result(kafka), &causes).is_unexplained();
    assert!(!unexplained("moves", "passed\t\nfailed\tline 3: no such disk", ""));
    assert!(unexplained("movesBack", "failed\tno such disk", ""));
    assert!(unexplained("moves", "failed\tno such disk\nfailed\tlost", "passed\t"));
    assert!(unexplained("moves", "failed\tlost", "failed\ttimeout"));
    assert!(!unexplained("moves", "failed\tlost", "failed\tlost"));
}

#[test]
fn options_select_by_name_and_result() {
    let (causes, test) = (Causes::parse(KNOWN).unwrap(), test("moves"));
    let selects = |arg, lines| {
        Options::parse_from(["kafka", arg]).selects(&Row::new(&test, result(lines), None, &causes))
    };
    assert!(selects("tools/DiskTest.mov", "passed\t") && !selects("server/", "passed\t"));
    assert!(selects("--failed", "failed\tno such disk") && !selects("--failed", "passed\t"));
    assert!(selects("--unexplained", "failed\tlost") && !selects("--unexplained", "failed\tno such disk"));
}

#[test]
fn result_is_kept_until_it_is_removed() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Store::open(directory.path().into()).unwrap();
    let stored = result("passed\t\nfailed\tlost").unwrap();
    open().put(&test("moves"), &stored).unwrap();
    assert_eq!((open().get(&test("moves")), open().get(&test("lists"))), (Some(stored), None));
    open().remove(&test("moves")).unwrap();
    assert_eq!(open().get(&test("moves")), None);
}

#[test]
fn test_that_does_not_finish_has_failed() {
    let run = |script: &str, seconds| {
        let mut worker =
            Worker::spawn(Command::new("sh").arg("-c").arg(format!("read l; {script}"))).unwrap();
        let cases = worker.run(&test("moves"), Path::new("log"), Duration::from_secs(seconds));
        (TestResult { commit: String::new(), cases }.to_string(), worker.is_reusable())
    };
    assert_eq!(run(r"printf 'passed\t\ndone\n'", 60), ("passed".into(), true));
    assert_eq!(run(r"printf 'passed\t\ndone, with threads left\n'", 60), ("passed".into(), false));
    assert_eq!(run(r"printf 'passed\t\n'", 60), ("failed: the JVM has exited".into(), false));
    assert_eq!(run("echo done", 60), ("failed: JUnit ran nothing".into(), false));
    assert_eq!(run("read l", 0), ("failed: timeout after 0ns".into(), false));
}

#[test]
fn page_counts_tests_and_names_failures() {
    let (causes, tests) = (Causes::parse(KNOWN).unwrap(), ["moves", "lists", "reads", "fills"].map(test));
    let results = [
        "failed\tno such disk",
        "passed\t\nnot applicable\tuses JMX",
        "not applicable\tuses JMX",
        "failed\tlost",
    ];
    let rows = tests.iter().zip(results).map(|(test, lines)| Row::new(test, result(lines), None, &causes));
    let page = page::render("4.4.0", &Vec::from_iter(rows));
    for line in [
        "abc (4)",
        "| tools/DiskTest | 4 | 1 | 2 | 1 |",
        "| One disk. | **DiskTest**: moves |",
        "| **Unexplained.** | **DiskTest**: fills |",
        "| uses JMX | 1 | 1 |",
    ] {
        assert!(page.contains(line), "{line} is not in {page}");
    }
}
