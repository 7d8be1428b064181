//! Tests the rule for licence files.

use super::*;

#[test]
fn each_crate_needs_the_licence() {
    let manifest = "license.workspace = true";
    let files = [
        ("LICENSE", "terms"),
        ("a/Cargo.toml", manifest),
        ("a/LICENSE", "terms"),
        ("b/Cargo.toml", manifest),
    ];
    let violations = check(&files.map(|(path, text)| File { path: path.into(), text: text.into() }));
    assert_eq!(Vec::from_iter(violations.iter().map(|it| &it.path)), ["b/LICENSE"]);
}
