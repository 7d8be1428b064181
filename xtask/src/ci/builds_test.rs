//! Tests which build compiles each package of the real workspace, and that warnings are found.

use super::*;

#[test]
fn each_build_adds_to_the_one_before_and_the_last_has_every_package() {
    let packages = workspace::packages().unwrap();
    let parts = [Part::Cores, Part::Broker, Part::Simulator];
    let selected = parts.map(|part| BTreeSet::from_iter(part.selection(&packages)));
    assert_eq!(selected[0], BTreeSet::from_iter(first_selection()));
    assert!(selected.windows(2).all(|pair| pair[0].is_subset(&pair[1]) && pair[0] != pair[1]));
    let left_out = packages.iter().map(|it| it.name.as_str()).filter(|name| !selected[2].contains(name));
    assert_eq!(Vec::from_iter(left_out), [BENCH]);
}

#[test]
fn named_packages_exist() {
    let packages = workspace::packages().unwrap();
    for name in BROKER_TESTS {
        assert!(packages.iter().any(|package| package.name == *name), "{name}");
    }
}

#[test]
fn lint_of_a_compiled_crate_is_reported_once_also_when_it_is_up_to_date_or_has_no_tests() {
    let root = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(root.path().join(name), text).unwrap();
    write("Cargo.lock", "version = 4\n[[package]]\nname = \"a\"\nversion = \"0.0.0\"\n");
    write("a.rs", "pub fn one() -> u8 { return 1; }");
    for has_tests in [true, true, false] {
        let library = format!("lib.path = 'a.rs'\nlib.test = {has_tests}");
        write(
            "Cargo.toml",
            &format!("package.name = 'a'\n{library}\nprofile.ci.inherits = 'dev'\n[workspace]"),
        );
        if !has_tests {
            write("a.rs", "pub fn two() -> u8 { return 2; }");
        }
        let mut build = compile("build");
        build.args(["--lib", "--tests", "--message-format=json", "--target-dir=target"]);
        let output = build.current_dir(root.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let found = Vec::from_iter(diagnostics(&String::from_utf8_lossy(&output.stdout)));
        assert!(matches!(&found[..], [only] if only.contains("needless_return")), "{found:?}");
    }
}
