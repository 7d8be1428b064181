//! Tests the layer table with synthetic workspaces that each have one forbidden dependency.

use super::*;
use serde_json::json;

/// A workspace in which `from` depends on `dependency`, and no other crate has dependencies.
fn workspace(from: &str, dependency: Value) -> Value {
    let packages: Vec<Value> = LAYERS
        .iter()
        .map(|layer| {
            let dependencies = if layer.package == from { vec![dependency.clone()] } else { Vec::new() };
            json!({"name": layer.package, "manifest_path": "Cargo.toml", "dependencies": dependencies})
        })
        .collect();
    json!({ "packages": packages })
}

fn rejected(from: &str, dependency: Value) -> bool {
    let violations = check(&workspace(from, dependency));
    assert!(violations.len() <= 1, "{violations:?}");
    violations.len() == 1
}

#[test]
fn upward_dependency_is_rejected() {
    assert!(rejected("tidemark-raft", json!({"name": "tidemark-log", "kind": null})));
    assert!(rejected("tidemark-replica", json!({"name": "tidemark-protocol", "kind": null})));
    assert!(rejected("tidemark-log", json!({"name": "tidemark-server", "kind": null})));
    assert!(rejected("tidemark-sim-harness", json!({"name": "tidemark-server", "kind": null})));
    assert!(rejected("tidemark-server", json!({"name": "tidemark-sim", "kind": null})));
    assert!(rejected("xtask", json!({"name": "tidemark-model", "kind": null})));
    assert!(!rejected("tidemark-server", json!({"name": "tidemark-log", "kind": null})));
}

#[test]
fn dev_and_build_dependencies_are_checked() {
    assert!(rejected("tidemark-log", json!({"name": "tidemark-sim", "kind": "dev"})));
    assert!(rejected("tidemark-raft", json!({"name": "tidemark-log", "kind": "build"})));
}

#[test]
fn a_core_has_no_runtime_and_no_io() {
    for library in ["tokio", "rand", "tracing", "hyper", "madsim", "tempfile"] {
        assert!(
            rejected("tidemark-controller", json!({"name": library, "kind": null, "features": []})),
            "{library}"
        );
    }
    assert!(!rejected("tidemark-controller", json!({"name": "imbl", "kind": null})));
    assert!(!rejected("tidemark-controller", json!({"name": "proptest", "kind": "dev"})));
}

#[test]
fn tokio_above_the_runtime_is_limited_to_channels_and_traits() {
    let tokio = |feature: &str| json!({"name": "tokio", "kind": null, "features": [feature]});
    for feature in ["rt", "rt-multi-thread", "time", "net", "fs", "full", "process", "signal"] {
        assert!(rejected("tidemark-server", tokio(feature)), "{feature}");
    }
    assert!(!rejected("tidemark-server", tokio("sync")));
    assert!(!rejected("tidemark-runtime-tokio", tokio("rt-multi-thread")));
}

#[test]
fn only_adapters_may_use_banned_libraries() {
    for library in BANNED_LIBRARIES {
        assert!(rejected("tidemark-server", json!({"name": library, "kind": null})), "{library}");
    }
    assert!(!rejected("tidemark-runtime-tokio", json!({"name": "rustix", "kind": null})));
}

#[test]
fn crate_without_layer_is_rejected() {
    let workspace =
        json!({"packages": [{"name": "tidemark-attic", "manifest_path": "Cargo.toml", "dependencies": []}]});
    assert_eq!(check(&workspace).len(), 1);
    assert_eq!(check(&json!({})).len(), 1);
}

#[test]
fn the_table_has_no_cycle() {
    for (index, layer) in LAYERS.iter().enumerate() {
        for below in layer.allowed_crates {
            let at = LAYERS.iter().position(|other| other.package == *below);
            assert!(at.is_some_and(|at| at < index), "{} → {below}", layer.package);
        }
    }
}
