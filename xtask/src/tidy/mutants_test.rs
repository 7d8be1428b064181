//! Tests each way in which a mutant can be invalid.

use super::*;

const MUTANT: &str = "source = \"own\"\nfile = \"broker/x.rs\"\nfind = \"sync()\"\nreplace = \"\"\n\
                      invariant = \"acked\"\nscenario = \"storm\"\nseeds_max = 5\n";

fn flagged(mutant: &str, source: &str) -> Vec<String> {
    let file = |path: &str, text: &str| File { path: path.to_string(), text: text.to_string() };
    let files = [
        file("broker/x.rs", source),
        file("scenarios/storm.toml", ""),
        file("sim/checkers/src/checkers/acked.rs", ""),
        file("scenarios/mutants/m.toml", mutant),
    ];
    check(&files).into_iter().map(|violation| format!("{}: {}", violation.path, violation.why)).collect()
}

#[test]
fn valid_mutant_passes() {
    assert_eq!(flagged(MUTANT, "a.sync();"), [""; 0]);
    let later = "source = \"own\"\nnot_applicable = \"comes later\"\n";
    assert_eq!(flagged(later, ""), [""; 0]);
}

#[test]
fn changed_or_missing_source_is_reported() {
    for source in ["a.flush();", "a.sync(); b.sync();"] {
        let flagged = flagged(MUTANT, source);
        assert_eq!(flagged.len(), 1);
        assert!(
            flagged[0].starts_with("scenarios/mutants/m.toml: the text to replace occurs"),
            "{flagged:?}"
        );
    }
    let elsewhere = MUTANT.replace("x.rs", "y.rs");
    assert_eq!(flagged(&elsewhere, "a.sync();"), ["scenarios/mutants/m.toml: broker/y.rs does not exist"]);
}

#[test]
fn missing_scenario_or_checker_is_reported() {
    let missing = MUTANT.replace("storm", "calm").replace("\"acked\"", "\"I1\"");
    let expected = [
        "scenarios/mutants/m.toml: scenarios/calm.toml does not exist",
        "scenarios/mutants/m.toml: sim/checkers/src/checkers/I1.rs does not exist",
    ];
    assert_eq!(flagged(&missing, "a.sync();"), expected);
    assert_eq!(flagged("colour = \"red\"\n", "").len(), 1);
}

/// The reasons of all violations in these files.
fn reasons(files: &[(&str, &str)]) -> Vec<String> {
    let files = files.iter().map(|(path, text)| File { path: path.to_string(), text: text.to_string() });
    check(&Vec::from_iter(files)).into_iter().map(|violation| violation.why).collect()
}

#[test]
fn blind_mutant_must_apply_and_name_no_scenario() {
    for path in ["scenarios/blind/m.toml", "scenarios/unseen/m.toml"] {
        let flagged = |mutant: &str, source: &str| reasons(&[("broker/x.rs", source), (path, mutant)]);
        let edit = MUTANT.split("invariant").next().unwrap();
        assert_eq!(flagged(edit, "a.sync();"), [""; 0]);
        assert_eq!(flagged(edit, "a.flush();"), ["the text to replace occurs 0 times in broker/x.rs"]);
        assert_eq!(flagged(MUTANT, "a.sync();"), ["a blind mutant has no scenario, invariant or seeds_max"]);
    }
}

#[test]
fn checker_needs_an_applicable_mutant() {
    let flagged = |mutant: &str| {
        reasons(&[
            ("broker/x.rs", "a.sync();"),
            ("sim/checkers/src/checkers/log/acked.rs", "impl Checker for Acked {}"),
            ("sim/checkers/src/checkers/log/mod.rs", "mod acked;"),
            ("sim/checkers/src/checkers/mod_test.rs", "impl Checker for Fake {}"),
            ("scenarios/mutants/m.toml", mutant),
        ])
    };
    let mutant = MUTANT.replace("storm", "swarm");
    assert_eq!(flagged(&mutant), [""; 0]);
    for other in [mutant.replace("acked", "panic"), format!("{mutant}not_applicable = 'later'")] {
        assert_eq!(flagged(&other), ["acked needs a mutant in scenarios/mutants"]);
    }
}

#[test]
fn machine_needs_a_mutant_that_fails_its_model() {
    let flagged = |scenario: &str, checker: &str| {
        reasons(&[
            ("broker/x.rs", "a.sync();"),
            (CORES, "cores! {\n    \"raft\": raft::Cluster, 1;\n}\n#[path = \"lib_test.rs\"]"),
            (
                "scenarios/mutants/m.toml",
                MUTANT.replace("storm", scenario).replace("acked", checker).as_str(),
            ),
        ])
    };
    let missing = "core.raft needs a mutant in scenarios/mutants";
    assert_eq!(flagged("core.raft", "model"), [""; 0]);
    assert_eq!(flagged("core.raft", "panic"), [missing]);
    assert_eq!(flagged("core.raft", "acked"), ["the checker of a core is model", missing]);
    assert_eq!(flagged("core.log", "model"), ["core.log is not in sim/cores/src/lib.rs", missing]);
}

#[test]
fn regression_needs_an_applicable_targeted_mutant_of_its_name() {
    let flagged = |path: &str, mutant: &str| {
        reasons(&[("broker/x.rs", "a.sync();"), ("scenarios/regressions/lost.json", "{}"), (path, mutant)])
    };
    let mutant = MUTANT.replace("storm", "swarm").replace("acked", "panic");
    assert_eq!(flagged("scenarios/mutants/lost.toml", &mutant), [""; 0]);
    let missing = [UNNAMED_REGRESSION];
    assert_eq!(flagged("scenarios/mutants/m.toml", &mutant), missing);
    assert_eq!(flagged("scenarios/mutants/lost.toml", &format!("{mutant}not_applicable = 'later'")), missing);
    assert_eq!(flagged("scenarios/blind/lost.toml", MUTANT.split("invariant").next().unwrap()), missing);
}
