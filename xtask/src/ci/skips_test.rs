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
