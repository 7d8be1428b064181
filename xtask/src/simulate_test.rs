//! Tests of the choice of the simulator's subcommand.

use super::*;

#[test]
fn arguments_without_a_scenario_start_a_hunt() {
    for (args, expected) in [
        ("", "hunt"),
        ("--hours 2 --no-shrink", "hunt"),
        ("hunt --shard=0/4", "hunt"),
        ("all --minutes 1", "run"),
        ("--seed 1 slow_disk", "run"),
        ("--twice all", "run"),
        ("merge a.jsonl", "merge"),
        ("shrink all", "shrink"),
        ("--help", "--help"),
    ] {
        let command = command(Path::new("sim"), args.split_whitespace().map(String::from).collect());
        assert_eq!(command.get_args().next().unwrap(), expected, "{args}");
    }
}

#[test]
fn binary_is_outdated_after_a_source_has_changed() {
    let directory = tempfile::tempdir().unwrap();
    let (binary, source) = (directory.path().join("sim"), directory.path().join("a b.rs"));
    let write_at = |path: &Path, second| {
        let time = std::time::UNIX_EPOCH + std::time::Duration::from_secs(second);
        std::fs::File::create(path).unwrap().set_modified(time).unwrap();
    };
    assert!(!is_outdated(&binary), "the first build is the optimized one");
    let rule = format!("sim: {}\n", source.display().to_string().replace(' ', "\\ "));
    std::fs::write(binary.with_extension("d"), rule).unwrap();
    write_at(&source, 1);
    write_at(&binary, 2);
    assert!(!is_outdated(&binary));
    write_at(&source, 3);
    assert!(is_outdated(&binary));
}
