//! Tests that each skipped test is collected once.

use super::*;

#[test]
fn each_test_is_listed_once_even_if_the_program_fails() {
    std::fs::create_dir_all(cargo::target_dir()).unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", r#"printf 'a\tno kcat\nb\tno JDK\na\tno kcat\n' >>"$TIDEMARK_SKIP_LOG"; exit 1"#]);
    let mut skips = Vec::new();
    assert!(collect(&mut command, &mut skips, cargo::run_command).is_err());
    assert_eq!(skips, ["a: no kcat", "b: no JDK"]);
}

#[test]
fn only_a_release_check_rejects_a_skip_for_a_feature_of_the_kernel() {
    let accepts = |why: &str| {
        [Rejected::None, Rejected::MissingTools, Rejected::All]
            .map(|it| it.check(&[format!("a: {why}")]).is_ok())
    };
    assert_eq!(accepts("the kernel lacks FUSE"), [true, true, false]);
    assert_eq!(accepts("kcat is missing"), [true, false, false]);
}
