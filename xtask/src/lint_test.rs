//! Tests which files the linters receive.

use super::*;

#[test]
fn only_exact_paths_are_exempt() {
    let all = ["a/old.py", "b/a/old.py", "a/new.py", "a/new.go"].map(String::from);
    assert_eq!(select(&all, "# A comment.\na/old.py\n", &[".py"]), ["b/a/old.py", "a/new.py"]);
}

#[test]
fn mypy_checks_scripts_but_not_python_tests() {
    assert!(["a/test_x.py", "a/x_test.py", "conftest.py"].into_iter().all(is_python_test));
    assert!(!is_python_test("tests/stalls/measure.py"));
}

#[test]
fn every_exempt_file_exists() {
    let exempt = std::fs::read_to_string(cargo::root().join(EXEMPT)).unwrap();
    for path in exempt.lines().filter(|line| !line.starts_with('#')) {
        assert!(cargo::root().join(path).is_file(), "remove {path} from {EXEMPT}");
    }
}
