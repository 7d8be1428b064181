//! Tests of reading the memory limit from copies of the kernel's files.

use super::*;

fn limit(membership: &str, files: &[(&str, &str)]) -> Option<u64> {
    let root = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let file = root.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, format!("{text}\n")).unwrap();
    }
    lowest_limit(membership, root.path())
}

#[test]
fn version_2_gives_the_lowest_limit_of_the_cgroup_and_its_ancestors() {
    assert_eq!(limit("0::/\n", &[("memory.max", "700"), ("memory.high", "max")]), Some(700));
    assert_eq!(limit("0::/\n", &[("memory.max", "700"), ("memory.high", "600")]), Some(600));
    let files = [("a/memory.max", "500"), ("a/b:c/memory.max", "900"), ("other/memory.max", "100")];
    assert_eq!(limit("0::/a/b:c\n", &files), Some(500));
}

#[test]
fn version_1_gives_the_limit_on_a_host_and_in_a_container() {
    let membership = "5:cpu,cpuacct:/other\n4:memory:/docker/1f\n0::/\n";
    let root = "memory/memory.limit_in_bytes";
    let host = [
        (root, "9223372036854771712"),
        ("memory/docker/1f/memory.limit_in_bytes", "800"),
        ("memory/other/memory.limit_in_bytes", "100"),
    ];
    assert_eq!(limit(membership, &host), Some(800));
    assert_eq!(limit(membership, &[(root, "800")]), Some(800));
}

#[test]
fn missing_or_unrelated_files_give_no_limit() {
    assert_eq!(limit("0::/a\n", &[("a/memory.max", "max")]), None);
    assert_eq!(limit("0::/a\n", &[]), None);
    assert_eq!(limit("0::/../a\n", &[("memory.max", "700")]), None);
    assert_eq!(limit("invalid\n", &[("memory.max", "700")]), None);
}
