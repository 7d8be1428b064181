//! Tests that exactly the checkers that match on broker events are registered to receive them.

use super::*;
use std::path::Path;

#[test]
fn checkers_that_match_events_receive_them() {
    let budget = Usage { memory_bytes: 1, descriptors: 1, tasks: 1, disk_bytes: 1 };
    let all = Checkers::of_simulation(&Expected { budget, voters: 3, calm: true, sound: true });
    for RegisteredChecker { checker, wants_events: heeds_events, .. } in all.checkers {
        let folders = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/checkers")).unwrap();
        let name = match checker.name() {
            "cluster_recovery" | "majority_progress" | "periodic_work" => "progress",
            name => name,
        };
        let mut files = folders.map(|folder| folder.unwrap().path().join(format!("{name}.rs")));
        let file = files.find(|file| file.exists()).expect("each checker has a file of its name");
        let text = std::fs::read_to_string(file).unwrap();
        let matches_events = text.contains("Seen::Event") || text.contains("records.report(");
        assert_eq!(heeds_events, matches_events, "{}", checker.name());
    }
}
