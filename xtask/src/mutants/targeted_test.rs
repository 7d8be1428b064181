//! Tests the results of targeted runs, with a shell script in place of the simulator.

use super::*;
use crate::mutants::binaries::tests::install_script;

/// Seed 2 of the scenario `broken` also fails without a mutant.
const SIMULATOR: &str = r#"#!/bin/sh
case "$TIDEMARK_MUTANT $2 $9" in
    "bug "*/bug.json*) echo "VIOLATED I1 (acked) at 1.0: lost" ;;
    "bug "*" 0..5" | " broken 2..3") echo "KILLED by seed 2 after 3 seeds" ;;
    "other "*) echo "  I2 (order)" ;;
esac
"#;

#[test]
fn mutant_is_killed_only_if_it_causes_the_failure_of_its_checker() {
    let folder = tempfile::tempdir().unwrap();
    let binary = install_script(folder.path(), SIMULATOR);
    let without_mutant = Simulator { binary: &binary, mutant: None };
    let runs = Runs { without_mutant, regressions: folder.path().into(), folder: folder.path().join("runs") };
    let result = |id: &str, scenario: &str| {
        let text =
            format!("not_applicable = ''\ninvariant = 'acked'\nscenario = '{scenario}'\nseeds_max = 5");
        let mutant = file::parse(id, &text, Keys::Targeted).unwrap();
        runs.run_one(&mutant, Simulator { binary: &binary, mutant: Some(id) }).unwrap().to_string()
    };
    assert_eq!(result("bug", "swarm"), "killed by seed 2, after 3 seeds");
    assert_eq!(result("bug", "broken"), "SURVIVED: seed 2 of broken also fails without the mutant");
    assert_eq!(result("harmless", "swarm"), "SURVIVED: 5 seeds of swarm; no invariant failed");
    assert_eq!(result("other", "swarm"), "SURVIVED: 5 seeds of swarm; another invariant failed:  I2 (order)");

    std::fs::write(folder.path().join("bug.json"), "").unwrap();
    assert_eq!(result("bug", "swarm"), "killed by seed 2, after 3 seeds; its regression scenario detects it");
}

#[test]
fn result_has_the_other_checkers_that_failed() {
    let keys = "not_applicable = ''\ninvariant = 'acked'\nscenario = 's'\nseeds_max = 5";
    let text = "FAILED s seed 0\n  I2 (order) at 1.0: a (b) at c\n  replay: x\nFAILED s seed 1\n  \
                I1 (acked) at 2.0: lost\nKILLED by seed 1 after 2 seeds";
    let result = parse_result(text, &file::parse("bug", keys, Keys::Targeted).unwrap());
    assert!(matches!(result, MutantResult::Killed { others, .. } if others == ["order".to_string()].into()));
}
