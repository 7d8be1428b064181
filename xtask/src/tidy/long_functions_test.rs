//! Tests the limit on the length of functions, and its exceptions.

use super::*;

fn method(lines: usize) -> String {
    format!("    pub(crate) async fn run<T>(\n    ) {{\n{}    }}\n", "        if a {}\n".repeat(lines - 3))
}

fn flagged(path: &str, text: &str, exceptions: &str) -> Vec<String> {
    let files = [(path, text), (EXCEPTIONS, exceptions)]
        .map(|(path, text)| File { path: path.into(), text: text.into() });
    check(&files).iter().map(|it| format!("{}:{}", it.path, it.line)).collect()
}

#[test]
fn long_function_is_flagged_outside_tests() {
    let others =
        "    fn declared<T>()\n    where\n        T: Send;\n    fn empty() {}\n    // fn comment() {\n";
    assert!(flagged("a.rs", &format!("{others}{}", method(70)), "").is_empty());
    assert_eq!(flagged("a.rs", &format!("{others}{}", method(71)), ""), ["a.rs:6"]);
    assert!(flagged("a_test.rs", &method(71), "").is_empty());
}

#[test]
fn exception_exempts_exactly_one_function() {
    let list = "# A comment.\na.rs run\n";
    assert!(flagged("a.rs", &method(71), list).is_empty());
    assert_eq!(flagged("a.rs", &method(71).repeat(2), list), ["a.rs:72"]);
    assert_eq!(flagged("a.rs", &method(70), list), [format!("{EXCEPTIONS}:2")]);
}
