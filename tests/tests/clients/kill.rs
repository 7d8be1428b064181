//! Runs `kill -9` in a loop under load, and checks that no acknowledged record is lost, duplicated or
//! reordered.
//!
//! Stock clients generate the load and record a history, which the simulator's checkers validate. At the end
//! three clients read every value and compare it byte for byte with what was sent.

use tidemark_tests::{Broker, History, binary, full, kcat, python, script};

#[test]
fn kills_do_not_lose_or_duplicate_acknowledged_records() {
    let Some(python) = python() else { return };
    // Only the port and directory are needed, because the script starts and kills the binary itself.
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    broker.stop();
    let history = History(broker.scratch().join("history.jsonl"));
    let (kills, records_per_life, value_bytes) =
        if full() { ("40", "1500", "16384") } else { ("3", "500", "1024") };
    let mut arguments = vec![
        ("--binary", binary().display().to_string()),
        ("--port", broker.port().to_string()),
        ("--directory", broker.data().display().to_string()),
        ("--history", history.0.display().to_string()),
        ("--kills", kills.to_string()),
        ("--records-per-life", records_per_life.to_string()),
        ("--value-bytes", value_bytes.to_string()),
    ];
    if let Some(kcat) = kcat(&broker.address(), &[]) {
        arguments.push(("--kcat", kcat.get_program().display().to_string()));
    }
    let arguments: Vec<&str> = arguments.iter().flat_map(|(name, value)| [*name, value]).collect();
    script(&python, "kill_loop.py", &arguments).expect("the kill loop");
    history.check().expect("checking the history");
}
