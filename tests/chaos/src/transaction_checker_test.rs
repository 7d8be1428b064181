//! Tests that a correct history passes, and that each kind of violation is found.

use super::*;
use serde_json::json;

/// Input `a` and `b` is committed, `x` is aborted, and `y` has an unknown outcome. The first attempt to
/// process the input is aborted.
const CORRECT: &str = "write in1 a b; commit in1; read a 0; committed in1; write in2 x; aborted in2; \
     write in3 y; commit in3; write out1 1:a 2:b; commit out1; aborted out1; \
     write out2 3:a 4:b; commit out2; committed out2; \
     end 9 9; final a 0; final b 1; final 3:a 5; final 4:b 6";

/// Converts the short form above to a history.
fn history(events: &str) -> String {
    let line = |event: &str| {
        let words: Vec<&str> = event.split_whitespace().collect();
        let number = |at: usize| words[at].parse::<i64>().unwrap();
        let event = match words[0] {
            "write" => json!({"event": "write", "transaction": words[1], "values": words[2..]}),
            kind @ ("read" | "final") => json!({
                "event": "read", "partition": "t-0", "value": words[1], "offset": number(2),
                "is_final": kind == "final",
            }),
            "end" => json!({
                "event": "end", "partition": "t-0", "last_stable_offset": number(1), "high_watermark": number(2),
            }),
            kind => json!({"event": kind, "transaction": words[1]}),
        };
        format!("{event}\n")
    };
    events.split(';').filter(|event| !event.trim().is_empty()).map(line).collect()
}

/// The violations of the correct history after one replacement.
fn violations(from: &str, to: &str) -> Vec<Violation> {
    assert_eq!(CORRECT.matches(from).count(), 1, "{from}");
    Checker::run(&history(&CORRECT.replace(from, to)), true).unwrap().violations.into_keys().collect()
}

#[test]
fn correct_history_passes() {
    let summary = "2 transactions committed, 2 aborted, 0 abandoned, 1 with an unknown outcome";
    assert_eq!(check(&history(CORRECT), true).unwrap(), summary);
}

#[test]
fn commit_with_an_unknown_outcome_may_be_visible() {
    assert_eq!(violations("end 9 9", "write out3 5:y; commit out3; end 9 9; final y 3; final 5:y 7"), []);
}

#[test]
fn read_of_an_open_transaction_fails_even_if_it_commits_later() {
    assert_eq!(violations("commit in1; read a 0", "read a 0; commit in1"), [Violation::OpenRead]);
}

#[test]
fn read_of_an_aborted_transaction_fails() {
    assert_eq!(violations("aborted in2", "aborted in2; read x 2"), [Violation::AbortedRead]);
    assert_eq!(violations("aborted out1", "read 1:a 3; aborted out1"), [Violation::AbortedRead]);
}

#[test]
fn partly_visible_transaction_fails() {
    let found = violations("final b 1; final 3:a 5; final 4:b 6", "final 3:a 5");
    assert_eq!(found, [Violation::PartlyVisible]);
}

#[test]
fn lost_commit_fails() {
    assert_eq!(violations("commit in3", "commit in3; committed in3"), [Violation::LostCommit]);
    assert_eq!(violations("commit in3", "commit in3; read y 3"), [Violation::LostCommit]);
}

#[test]
fn duplicate_record_or_output_fails() {
    assert_eq!(violations("final b 1", "final b 1; final b 2"), [Violation::Duplicate]);
    assert_eq!(
        violations("end 9 9", "write out3 5:a; commit out3; end 9 9; final 5:a 7"),
        [Violation::Duplicate]
    );
}

#[test]
fn input_without_output_fails() {
    assert_eq!(violations("final b 1", "final b 1; final y 3"), [Violation::Unprocessed]);
}

#[test]
fn last_stable_offset_below_the_high_watermark_fails() {
    let why = check(&history(&CORRECT.replace("end 9 9", "end 7 9")), true).unwrap_err();
    assert_eq!(why, "a last stable offset did not reach the high watermark (1 in total): t-0 is at 7 of 9");
}

#[test]
fn unknown_record_and_empty_history_fail() {
    assert_eq!(violations("read a 0", "read z 0"), [Violation::UnknownRecord]);
    assert_eq!(violations(CORRECT, ""), [Violation::NoProgress]);
    assert!(check("not JSON\n", true).unwrap_err().starts_with("line 1: "));
}

#[test]
fn unfinished_history_is_checked_without_its_final_read() {
    let unfinished = history("write in1 a; commit in1; committed in1; write in2 x") + "{\"event\"";
    assert!(check(&unfinished, false).is_ok());
    assert!(check(&history("write in2 x; read x 0"), false).is_err());
}
