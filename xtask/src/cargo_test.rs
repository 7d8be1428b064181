//! Tests that `--cfg madsim` is kept when the environment sets its own flags.

use super::*;

#[test]
fn the_flag_is_appended_once() {
    assert_eq!(with_flag(""), "--cfg madsim");
    assert_eq!(with_flag("-D warnings"), "-D warnings --cfg madsim");
    assert_eq!(with_flag("--cfg madsim -C debuginfo=0"), "--cfg madsim -C debuginfo=0");
}

#[test]
fn root_is_the_workspace_directory() {
    assert!(root().join("Cargo.toml").is_file());
    assert!(root().join("broker").is_dir());
}

#[test]
fn a_program_that_runs_cargo_does_not_inherit_the_package_variables() {
    let output = caller("env").output().unwrap();
    let variables = String::from_utf8_lossy(&output.stdout);
    let has = |prefix| variables.lines().any(|line| line.starts_with(prefix));
    assert!(has("PATH=") && !has("CARGO_PKG_") && !has("CARGO_MANIFEST_"));
}
