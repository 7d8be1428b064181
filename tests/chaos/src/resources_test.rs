//! Tests for finding the resources of dead runs.

use super::*;

#[test]
fn owner_is_parsed_from_resource_name() {
    assert_eq!(owner(&name(4711)), Some(4711));
    assert_eq!(owner("tidemark-chaos-4711-2"), Some(4711));
    assert_eq!(owner("tidemark-chaos-2x"), None);
    assert_eq!(owner("tidemark-4711"), None);
}

#[test]
fn resources_of_dead_process_are_found_and_removed() {
    let parent = tempfile::tempdir().expect("a directory");
    // Larger than any process ID that the kernel assigns.
    let dead_pid = u32::MAX;
    for name in [name(dead_pid), name(std::process::id()), "else".to_string()] {
        std::fs::create_dir(parent.path().join(name)).expect("a directory");
    }
    let found = left_behind(parent.path());
    assert!(found.contains(&dead_pid) && !found.contains(&std::process::id()), "{found:?}");
    clean_up(parent.path(), dead_pid);
    assert_eq!(left_behind(parent.path()).iter().find(|pid| **pid == dead_pid), None);
}

#[test]
fn other_processes_are_not_taken_for_a_run() {
    // The test process has a different name.
    assert!(!is_active_run(std::process::id()) && !is_active_run(1) && !is_active_run(u32::MAX));
}
