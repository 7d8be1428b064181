//! Tests of the layer rule for `broker/server` and `broker/shard`.

use super::*;

fn violations(path: &str, text: &str) -> Vec<usize> {
    let file = File { path: format!("broker/server/src/{path}"), text: text.to_owned() };
    check(&file).iter().map(|violation| violation.line).collect()
}

#[test]
fn import_of_a_lower_or_the_same_layer_is_accepted() {
    let text =
        "use crate::quotas::Limit;\nuse crate::cluster::handle;\nuse super::partition;\n// crate::broker";
    assert_eq!(violations("cluster/fetch/read.rs", text), [0; 0]);
}

#[test]
fn import_of_a_higher_layer_is_rejected_in_every_form() {
    let text = "use crate::handlers::Outcome;\nlet x = crate::context::new();\nuse super::super::network;\nuse crate::{broker, support};";
    assert_eq!(violations("cluster/handle.rs", text), [1, 2, 3, 4]);
    assert_eq!(violations("cluster/mod.rs", "use super::network;"), [1]);
    assert_eq!(violations("context_test.rs", "use super::*;\nuse crate::handlers;"), [2]);
}

#[test]
fn module_without_a_layer_is_rejected() {
    assert_eq!(violations("tiered/mod.rs", ""), [0]);
}

#[test]
fn part_of_the_shard_imports_only_earlier_parts() {
    let text = "use crate::store::Store;\nuse crate::requests::Requests;".to_owned();
    let found = check(&File { path: "broker/shard/src/replicas/roles.rs".to_owned(), text });
    assert_eq!(Vec::from_iter(found.iter().map(|violation| violation.line)), [2]);
}
