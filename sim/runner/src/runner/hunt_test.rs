//! Tests how a hunt treats known causes, with prepared results in place of runs.

use super::*;
use crate::runner::arguments;
use crate::runner::known::tests::{known, listed, run as result, scenario};
use crate::runner::one::panicked;
use crate::runner::schedule::Kind;
use clap::Parser;
use sim_checkers::checkers::Violation;

/// Calls `test` with a hunt that has one known cause. Returns the text of the results file.
fn with_hunt(test: impl FnOnce(&mut Hunt<'_>)) -> String {
    let dir = tempfile::tempdir().unwrap();
    let command = arguments::Command::parse_from(["sim", "hunt", "--keep", dir.path().to_str().unwrap()]);
    let arguments::Command::Hunt(arguments) = command else { panic!("{command:?}") };
    let (path, known) = (dir.path().join("results.jsonl"), known());
    let (schedule, results) =
        (Schedule::new(&[(1.0, Kind::Named)], 0, (0, 1)), ResultsFile::create(&path).unwrap());
    test(&mut Hunt::new(&arguments, schedule, results, &known));
    std::fs::read_to_string(path).unwrap()
}

fn record(hunt: &mut Hunt<'_>, violation: Violation) {
    hunt.record(Run { counted: result(&[violation]), scenario: Some(scenario()) }).unwrap();
}

#[test]
fn hunt_continues_after_a_known_cause_and_stops_at_any_other() {
    let results = with_hunt(|hunt| {
        record(hunt, listed());
        assert!(hunt.next().is_some() && hunt.first_failure.is_none());
        assert_eq!(hunt.tally.verdict(), Ok(()));

        record(hunt, Violation { what: "broker 1 did not shut down".into(), ..listed() });
        assert!(hunt.next().is_none() && hunt.first_failure.is_some());
        assert_eq!(hunt.tally.verdict(), Err("1 of 2 runs failed".into()));
    });
    let named = results.lines().map(|line| line.contains(r#""known":"entry0""#));
    assert_eq!(Vec::from_iter(named), [true, false]);
}

#[test]
fn outdated_entry_is_reported_and_fails_the_hunt_only_with_another_failure() {
    with_hunt(|hunt| {
        let entry = &hunt.known.entries()[0];
        hunt.check_entry(entry, result(&[listed()])).unwrap();
        assert_eq!((hunt.outdated.len(), hunt.tally.runs), (0, 0));

        hunt.check_entry(entry, result(&[])).unwrap();
        assert!(hunt.outdated[0].contains("no longer fails"));
        assert_eq!(hunt.tally.verdict(), Ok(()));

        hunt.check_entry(entry, result(&[panicked("an assertion failed".into())])).unwrap();
        assert_eq!(hunt.tally.verdict(), Err("1 of 1 runs failed".into()));
    });
}

#[test]
fn summary_fits_on_one_screen_and_the_file_has_all_causes() {
    with_hunt(|hunt| {
        for letter in 'a'..='z' {
            let run = result(&[panicked(format!("{}\nsecond line", letter.to_string().repeat(200)))]);
            hunt.tally.add(CountedResult { known: Some(letter.into()), ..run.clone() });
            hunt.tally.add(run);
            hunt.outdated.push(letter.into());
        }
        let lines = hunt.summarize(Path::new("results.jsonl"));
        // An empty line precedes them. The replay, the report and the errors of two programs follow.
        assert!(lines.len() + 5 <= 24, "{lines:#?}");
        let path = hunt.arguments.keep.join("details.txt").display().to_string();
        assert!(lines.iter().all(|line| line.replace(&path, "").chars().count() <= 110), "{lines:#?}");
        assert!(lines.iter().any(|line| line.ends_with(&path)));
        let details = std::fs::read_to_string(path).unwrap();
        assert!(details.contains("zzz") && details.contains("known cause z"), "{details}");
    });
}
