//! Tests the verdicts, with a shell script in place of the simulator.

use super::*;
use std::os::unix::fs::PermissionsExt;

/// The seed of `late` is reported as taking 9 s. The scenario of `false_alarm` also fails in a worker.
const SIMULATOR: &str = r#"#!/bin/sh
violation='{"invariant":"I1","checker":"acked"}'
if [ "$1" = worker ]; then
    grep -q false_alarm || violation=
    echo "{\"violations\":[$violation]}"
    exit
fi
results=$8 keep=${10} nanos=2000000000 status=1
case "$TIDEMARK_MUTANT" in
    "" | harmless) violation= status=0 ;;
    error) violation= ;;
    late) nanos=9000000000 ;;
esac
echo "{\"name\":\"swarm\",\"seed\":4,\"cpu_nanos\":$nanos,\"violations\":[$violation]}" > "$results"
echo "{\"name\":\"$TIDEMARK_MUTANT\"}" > "$keep/swarm-4.json"
exit $status
"#;

#[test]
fn only_a_timely_failure_that_the_mutant_causes_is_found() {
    let folder = tempfile::tempdir().unwrap();
    let (source, shared) = (folder.path().join("source"), folder.path().join("simulator"));
    std::fs::write(&source, SIMULATOR).unwrap();
    std::fs::set_permissions(&source, std::fs::Permissions::from_mode(0o755)).unwrap();
    // A file that this process wrote may still be open in another test's child, and then cannot be executed.
    assert!(std::process::Command::new("cp").args([&source, &shared]).status().unwrap().success());
    let hunts =
        Hunts { shared, folder: folder.path().join("hunts"), cpu_seconds: 5, from: 0, only: None, jobs: 2 };
    assert_eq!(hunts.control(&folder.path().join("control")), Ok(()));

    let mutants = ["bug", "error", "false_alarm", "harmless", "late"]
        .map(|id| file::parse(id, "not_applicable = 'in a test'", Keys::Edit).unwrap());
    let mut verdicts = std::collections::BTreeMap::new();
    let mut report = |mutant: &Mutant, verdict: Result<Verdict, String>| {
        verdicts.insert(mutant.id.clone(), verdict.map(|verdict| (verdict.found, verdict.text)));
        Ok(())
    };
    hunts.run_all(mutants.iter().map(|mutant| (mutant, None)).collect(), &mut report).unwrap();
    assert_eq!(
        verdicts["bug"],
        Ok((true, "found in 2.0 CPU s, 1 seeds: swarm seed 4, checker acked".into()))
    );
    assert_eq!(verdicts["harmless"], Ok((false, "missed in 2.0 CPU s, 1 seeds".into())));
    assert!(matches!(&verdicts["late"], Ok((false, text)) if text.contains("only after 9.0 CPU s")));
    assert!(matches!(&verdicts["error"], Err(why) if why.contains("no failing seed")));
    assert!(matches!(&verdicts["false_alarm"], Err(why) if why.contains("also fails without the mutant")));
}
