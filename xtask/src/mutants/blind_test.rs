//! Tests the verdicts, with a shell script in place of the simulator.

use super::*;
use crate::mutants::binaries::in_parallel;
use crate::mutants::binaries::tests::install_script;

/// The seed of `late` is reported as taking 9 s. An input with `false_alarm` also fails in a worker. A mutant
/// with the name of a core fails in that core, and no file is kept.
const SIMULATOR: &str = r#"#!/bin/sh
violation='{"invariant":"I1","checker":"acked"}'
if [ "$1" = worker ]; then
    grep -q false_alarm || violation=
    echo "{\"violations\":[$violation]}"
    exit
fi
results=$8 keep=${10} nanos=2000000000 status=1 name=swarm
case "$TIDEMARK_MUTANT" in
    "" | harmless) violation= status=0 ;;
    error) violation= ;;
    late) nanos=9000000000 ;;
    core.*) name=$TIDEMARK_MUTANT ;;
esac
echo "{\"name\":\"$name\",\"seed\":4,\"cpu_nanos\":$nanos,\"violations\":[$violation]}" > "$results"
echo "{\"name\":\"$TIDEMARK_MUTANT\"}" > "$keep/swarm-4.json"
exit $status
"#;

#[test]
fn only_a_timely_failure_that_the_mutant_causes_is_found() {
    let folder = tempfile::tempdir().unwrap();
    let shared = install_script(folder.path(), SIMULATOR);
    let without_mutant = Simulator { binary: &shared, mutant: None };
    let hunts =
        Hunts { without_mutant, folder: folder.path().join("hunts"), cpu_seconds: 5, from: 0, only: None };
    assert_eq!(hunts.control(&folder.path().join("control")), Ok(()));

    let mutants = ["bug", "core.false_alarm", "core.raft", "error", "false_alarm", "harmless", "late"]
        .map(|id| file::parse(id, "not_applicable = 'in a test'", Keys::Edit).unwrap());
    let mut verdicts = std::collections::BTreeMap::new();
    let mut report = |mutant: Mutant, verdict: Result<Verdict, String>| {
        verdicts.insert(mutant.id, verdict.map(|verdict| (verdict.found, verdict.text)));
        Ok(())
    };
    let test =
        |mutant: &Mutant| hunts.run_one(mutant, Simulator { binary: &shared, mutant: Some(&mutant.id) });
    in_parallel(mutants.into(), 2, &test, &mut report).unwrap();
    assert_eq!(
        verdicts["bug"],
        Ok((true, "found in 2.0 CPU s, 1 seeds: swarm seed 4, checker acked".into()))
    );
    assert_eq!(verdicts["harmless"], Ok((false, "missed in 2.0 CPU s, 1 seeds".into())));
    assert!(matches!(&verdicts["late"], Ok((false, text)) if text.contains("only after 9.0 CPU s")));
    assert!(matches!(&verdicts["error"], Err(why) if why.contains("no failing seed")));
    assert!(matches!(&verdicts["core.raft"], Ok((true, text)) if text.contains("core.raft seed 4")));
    for id in ["false_alarm", "core.false_alarm"] {
        assert!(matches!(&verdicts[id], Err(why) if why.contains("also fails without the mutant")), "{id}");
    }
}
