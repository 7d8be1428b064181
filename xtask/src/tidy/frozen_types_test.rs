//! Tests the rule against the use of frozen types.

use super::*;

fn lines_flagged(path: &str, text: &str) -> Vec<usize> {
    let files = [
        ("broker/a/src/deprecated/old.rs", "pub enum Old {}"),
        ("broker/b/src/state/deprecated.rs", "pub struct Batch {}"),
        (path, text),
    ];
    let files = files.map(|(path, text)| File { path: path.into(), text: text.into() });
    check(&files).iter().map(|violation| violation.line).collect()
}

#[test]
fn each_path_to_a_frozen_type_is_flagged() {
    for (path, text) in [
        ("c.rs", "use a::Old;"),
        ("c.rs", "use ::a::{\n    inner::{X, Y},\n    Old as Other,\n};"),
        ("c.rs", "use a::*;\nfn f(_: Old) {}"),
        ("c.rs", "let it = tidemark_a::Old::Variant;"),
        ("c.rs", "use a::Old;\nfn observe(_: Old) {}\nfn f(_: Old) {}"),
        ("c.rs", "use b::state::Batch;"),
        ("broker/a/src/c.rs", "use crate::Old;"),
        ("broker/b/src/c.rs", "use crate::state::Batch;"),
        ("broker/b/src/state/c.rs", "use super::Batch;"),
    ] {
        assert_eq!(lines_flagged(path, &format!("// A comment.\n{text}")), [2], "{text}");
    }
}

#[test]
fn successors_and_conversions_are_not_flagged() {
    for (path, text) in [
        ("c.rs", "use a::{Older, internal::{X, Old}};\nuse a::internal::Old;"),
        ("c.rs", "use other::a::Old;\nuse data::Old;\nuse crate::Old;\n// a::Old"),
        ("c.rs", "fn observe(_: a::Old) {}"),
        ("c.rs", "use a::Old;\nfn observe(_: Old) {}"),
        ("sim/runtime/src/deprecated.rs", "use a::Old;"),
        ("sim/src/c.rs", "use a::Old;"),
        ("tests/released-api/src/c.rs", "use a::Old;"),
    ] {
        assert!(lines_flagged(path, text).is_empty(), "{text}");
    }
}
