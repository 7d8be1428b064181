//! Plants mutants in a small program, builds it with cargo and runs it.

use super::*;
use crate::mutants::file::{self, Keys};
use std::process::Command;

const PROGRAM: &str = r#"
const BASE: u32 = 100;
fn add(a: u32) -> u32 { a + 1 }
fn double(a: u32) -> u32 { a * 2 }
fn main() { print!("{}", BASE + double(add(3))); }
"#;

fn mutant(id: &str, find: &str, replace: &str) -> Mutant {
    let text = format!("source = 'own'\nfile = 'src/main.rs'\nfind = '{find}'\nreplace = '{replace}'");
    file::parse(id, &text, Keys::Edit).unwrap()
}

fn project(program: &str) -> (tempfile::TempDir, SharedBuild) {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().join("project");
    std::fs::create_dir_all(root.join("src")).unwrap();
    let manifest = "[package]\nname = 'small'\nedition = '2024'\n[workspace]\n";
    std::fs::write(root.join("Cargo.toml"), manifest).unwrap();
    std::fs::write(root.join("src/main.rs"), program).unwrap();
    assert!(Command::new("git").args(["init", "--quiet"]).current_dir(&root).status().unwrap().success());
    let build = SharedBuild::new(&root, &folder.path().join("copy"), &["build", "--offline"]).unwrap();
    (folder, build)
}

fn output(build: &SharedBuild, id: &str) -> String {
    let output = Command::new(build.target().join("debug/small")).env(switch::VARIABLE, id).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

#[test]
fn each_mutant_is_behind_the_switch_or_left_out() {
    let (_folder, build) = project(PROGRAM);
    let mutants = [
        mutant("minus", "a + 1", "a - 1"),
        mutant("broken", "a + 1", "a + unknown"),
        mutant("plus_two", "+ 1", "+ 2"),
        mutant("triple", "* 2", "* 3"),
        mutant("constant", "100", "200"),
        mutant("stale", "a / 2", "a"),
        // The linker's error has no location in the source.
        mutant("unlinked", "a * 2", r#"unsafe extern "C" { safe fn undefined() -> u32; } a + undefined()"#),
    ];
    let left_out = build.build(&mutants.iter().collect::<Vec<_>>()).unwrap();
    let ids: Vec<&str> = left_out.iter().map(|(mutant, _)| mutant.id.as_str()).collect();
    assert_eq!(ids, ["constant", "stale", "broken", "unlinked"]);
    let outputs = ["", "minus", "plus_two", "triple"].map(|id| output(&build, id));
    assert_eq!(outputs, ["108", "104", "110", "112"]);

    assert!(build.build_alone(&mutants[1]).unwrap_err().contains("cannot find value `unknown`"));
    assert!(build.build_alone(&mutants[5]).unwrap_err().contains("occurs 0 times"));
    build.build_alone(&mutants[4]).unwrap();
    assert_eq!(output(&build, ""), "208");
}

#[test]
fn broken_tree_is_not_blamed_on_a_mutant() {
    let (_folder, build) = project(&PROGRAM.replace("a + 1", "a + unknown"));
    let error = build.build(&[&mutant("triple", "* 2", "* 3")]).unwrap_err();
    assert!(error.starts_with("the tree does not compile without mutants"), "{error}");
}

#[test]
fn copy_has_one_user_at_a_time() {
    let (_folder, build) = project(PROGRAM);
    let second = SharedBuild::new(&build.root, &build.folder, &["build"]);
    assert!(second.is_err_and(|error| error.starts_with("another command is using")));
}

#[test]
fn failed_build_script_is_reported_without_a_bisection() {
    let (_folder, build) = project(PROGRAM);
    std::fs::write(build.root.join("build.rs"), r#"fn main() { panic!("no C compiler") }"#).unwrap();
    let error = build.build(&[&mutant("triple", "* 2", "* 3")]).unwrap_err();
    assert!(error.starts_with("the build failed without") && error.contains("no C compiler"), "{error}");
}
