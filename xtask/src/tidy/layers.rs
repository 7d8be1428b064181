//! The crate layers: which workspace crates and libraries each crate may depend on.
//!
//! A dependency that is not in [`LAYERS`] is an architecture change. It must be justified in ARCHITECTURE.md
//! and added here. The dependencies come from `cargo metadata`, so renamed, build and dev dependencies are
//! also checked.

use super::Violation;
use crate::cargo;
use serde_json::Value;
use std::collections::BTreeMap;

/// One workspace crate and its allowed dependencies.
struct Layer {
    /// The package name.
    package: &'static str,
    /// Packages of the workspace that it may depend on.
    allowed_crates: &'static [&'static str],
    /// Whether it is a core, with no runtime, clock or I/O. A core may use only [`CORE_LIBRARIES`].
    pure: bool,
    /// Whether it is an adapter, which does real I/O and may use any tokio feature.
    adapter: bool,
}

impl Layer {
    const fn pure(package: &'static str, allowed_crates: &'static [&'static str]) -> Layer {
        Layer { package, allowed_crates, pure: true, adapter: false }
    }
    const fn shell(package: &'static str, allowed_crates: &'static [&'static str]) -> Layer {
        Layer { package, allowed_crates, pure: false, adapter: false }
    }
    const fn adapter(package: &'static str, allowed_crates: &'static [&'static str]) -> Layer {
        Layer { package, allowed_crates, pure: false, adapter: true }
    }
}

/// All crates, lowest layer first.
const LAYERS: &[Layer] = &[
    Layer::pure("tidemark-model", &[]),
    Layer::shell("tidemark-sync", &[]),
    Layer::shell("tidemark-runtime", &["tidemark-model", "tidemark-sync"]),
    Layer::pure("tidemark-inspection", &[]),
    Layer::pure("tidemark-scheduler", &["tidemark-model"]),
    Layer::pure("tidemark-balancer", &["tidemark-model"]),
    Layer::pure("tidemark-records", &["tidemark-model"]),
    Layer::pure("tidemark-protocol", &["tidemark-model", "tidemark-records"]),
    Layer::pure("tidemark-sasl", &["tidemark-model"]),
    Layer::pure("tidemark-schema", &[]),
    Layer::pure("tidemark-formats", &["tidemark-model", "tidemark-schema"]),
    Layer::shell("tidemark-tls", &["tidemark-model", "tidemark-runtime", "tidemark-sync"]),
    Layer::adapter("tidemark-memory-disk", &["tidemark-model", "tidemark-runtime"]),
    Layer::shell(
        "tidemark-log",
        &["tidemark-memory-disk", "tidemark-model", "tidemark-records", "tidemark-runtime", "tidemark-sync"],
    ),
    Layer::pure("tidemark-tiering", &["tidemark-model", "tidemark-records"]),
    Layer::shell(
        "tidemark-remote",
        &["tidemark-model", "tidemark-records", "tidemark-runtime", "tidemark-sync", "tidemark-tiering"],
    ),
    Layer::pure("tidemark-raft", &["tidemark-model", "tidemark-records"]),
    Layer::pure("tidemark-replica", &["tidemark-model"]),
    Layer::pure("tidemark-controller", &["tidemark-balancer", "tidemark-model", "tidemark-records"]),
    Layer::pure("tidemark-coordinator", &["tidemark-model", "tidemark-records"]),
    Layer::pure("tidemark-registry", &["tidemark-schema"]),
    Layer::shell(
        "tidemark-storage",
        &[
            "tidemark-balancer",
            "tidemark-log",
            "tidemark-model",
            "tidemark-runtime",
            "tidemark-scheduler",
            "tidemark-sync",
        ],
    ),
    Layer::shell(
        "tidemark-shard",
        &[
            "tidemark-inspection",
            "tidemark-log",
            "tidemark-memory-disk",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-remote",
            "tidemark-replica",
            "tidemark-runtime",
            "tidemark-scheduler",
            "tidemark-storage",
            "tidemark-sync",
            "tidemark-tiering",
        ],
    ),
    Layer::shell(
        "tidemark-formatter",
        &[
            "tidemark-controller",
            "tidemark-log",
            "tidemark-model",
            "tidemark-raft",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sasl",
        ],
    ),
    Layer::shell(
        "tidemark-client",
        &[
            "tidemark-balancer",
            "tidemark-inspection",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-schema",
            "tidemark-sync",
            "tidemark-tls",
        ],
    ),
    Layer::shell(
        "tidemark-kraft",
        &[
            "tidemark-balancer",
            "tidemark-client",
            "tidemark-controller",
            "tidemark-formatter",
            "tidemark-log",
            "tidemark-memory-disk",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-raft",
            "tidemark-records",
            "tidemark-replica",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-storage",
            "tidemark-sync",
            "tidemark-tls",
        ],
    ),
    Layer::shell(
        "tidemark-http",
        &[
            "tidemark-client",
            "tidemark-formats",
            "tidemark-inspection",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-registry",
            "tidemark-runtime",
            "tidemark-schema",
            "tidemark-sync",
        ],
    ),
    Layer::shell(
        "tidemark-console",
        &[
            "tidemark-balancer",
            "tidemark-client",
            "tidemark-formats",
            "tidemark-http",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-registry",
            "tidemark-runtime",
            "tidemark-schema",
            "tidemark-sync",
        ],
    ),
    Layer::shell(
        "tidemark-server",
        &[
            "tidemark-balancer",
            "tidemark-client",
            "tidemark-controller",
            "tidemark-coordinator",
            "tidemark-formatter",
            "tidemark-http",
            "tidemark-inspection",
            "tidemark-kraft",
            "tidemark-log",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-raft",
            "tidemark-records",
            "tidemark-registry",
            "tidemark-remote",
            "tidemark-replica",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-schema",
            "tidemark-shard",
            "tidemark-storage",
            "tidemark-sync",
            "tidemark-tiering",
            "tidemark-tls",
        ],
    ),
    Layer::adapter("tidemark-runtime-tokio", &["tidemark-model", "tidemark-runtime", "tidemark-sync"]),
    Layer::adapter(
        "tidemark-cli",
        &[
            "tidemark-balancer",
            "tidemark-client",
            "tidemark-formats",
            "tidemark-formatter",
            "tidemark-log",
            "tidemark-model",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-runtime-tokio",
            "tidemark-sasl",
            "tidemark-schema",
            "tidemark-tls",
        ],
    ),
    Layer::adapter(
        "tidemark-node",
        &["tidemark-cli", "tidemark-console", "tidemark-model", "tidemark-runtime-tokio", "tidemark-server"],
    ),
    Layer::adapter("tidemark", &["tidemark-cli", "tidemark-node"]),
    Layer::adapter(
        "tidemark-test-cluster",
        &[
            "tidemark-client",
            "tidemark-formatter",
            "tidemark-model",
            "tidemark-node",
            "tidemark-runtime",
            "tidemark-runtime-tokio",
        ],
    ),
    Layer::adapter(
        "tidemark-log-model",
        &["tidemark-log", "tidemark-memory-disk", "tidemark-model", "tidemark-records", "tidemark-runtime"],
    ),
    Layer::adapter(
        "tidemark-sim-cores",
        &[
            "tidemark-balancer",
            "tidemark-controller",
            "tidemark-coordinator",
            "tidemark-log",
            "tidemark-log-model",
            "tidemark-memory-disk",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-raft",
            "tidemark-records",
            "tidemark-registry",
            "tidemark-replica",
            "tidemark-runtime",
            "tidemark-scheduler",
            "tidemark-shard",
            "tidemark-storage",
            "tidemark-sync",
            "tidemark-tiering",
        ],
    ),
    Layer::adapter("tidemark-sim-runtime", &["tidemark-model", "tidemark-runtime"]),
    Layer::adapter("tidemark-sim-scenario", &["tidemark-model", "tidemark-runtime", "tidemark-sim-runtime"]),
    Layer::adapter(
        "tidemark-sim-checkers",
        &[
            "tidemark-balancer",
            "tidemark-controller",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sim-runtime",
            "tidemark-sim-scenario",
        ],
    ),
    Layer::adapter(
        "tidemark-sim-harness",
        &[
            "tidemark-balancer",
            "tidemark-client",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-sim-checkers",
            "tidemark-sim-runtime",
            "tidemark-sim-scenario",
        ],
    ),
    Layer::adapter(
        "tidemark-sim-app",
        &[
            "tidemark-client",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-sim-checkers",
            "tidemark-sim-harness",
            "tidemark-sim-runtime",
            "tidemark-sim-scenario",
            "tidemark-tls",
        ],
    ),
    Layer::adapter(
        "tidemark-sim-runner",
        &[
            "tidemark-sim-app",
            "tidemark-sim-checkers",
            "tidemark-sim-cores",
            "tidemark-sim-harness",
            "tidemark-sim-runtime",
            "tidemark-sim-scenario",
        ],
    ),
    Layer::adapter(
        "tidemark-sim",
        &[
            "tidemark-client",
            "tidemark-formatter",
            "tidemark-log",
            "tidemark-model",
            "tidemark-protocol",
            "tidemark-records",
            "tidemark-runtime",
            "tidemark-sasl",
            "tidemark-server",
            "tidemark-sim-checkers",
            "tidemark-sim-harness",
            "tidemark-sim-runner",
            "tidemark-sim-runtime",
            "tidemark-sim-scenario",
        ],
    ),
    Layer::adapter("tidemark-launcher", &[]),
    Layer::adapter("tidemark-tests", &["tidemark-launcher"]),
    Layer::adapter(
        "tidemark-store-tests",
        &[
            "tidemark-model",
            "tidemark-records",
            "tidemark-remote",
            "tidemark-runtime",
            "tidemark-runtime-tokio",
            "tidemark-sim-runtime",
            "tidemark-tests",
            "tidemark-tiering",
        ],
    ),
    Layer::adapter("tidemark-bench", &[]),
    Layer::adapter("tidemark-bench-driver", &["tidemark-launcher", "tidemark-model", "tidemark-protocol"]),
    Layer::adapter("tidemark-chaos", &["tidemark-launcher"]),
    Layer::adapter("tidemark-wire-tests", &["tidemark-model", "tidemark-protocol", "tidemark-records"]),
    Layer::adapter(
        "tidemark-differential",
        &["tidemark-model", "tidemark-protocol", "tidemark-tests", "tidemark-wire-tests"],
    ),
    Layer::adapter("xtask", &[]),
];

/// Libraries that a core may use: values, bytes and arithmetic.
const CORE_LIBRARIES: &[&str] = &[
    "apache-avro",
    "base64",
    "bytes",
    "crc32c",
    "encoding_rs",
    "flate2",
    "imbl",
    "jsonc-parser",
    "jsonschema",
    "lz4",
    "lz4_flex",
    "md-5",
    "memchr",
    "num-bigint",
    "percent-encoding",
    "prost",
    "prost-reflect",
    "protox",
    "regex-lite",
    "ring",
    "serde",
    "serde_json",
    "snap",
    "subtle",
    "thiserror",
    "time",
    "twox-hash",
    "zstd",
];

/// The tokio features allowed above the runtime: channels and traits, but no clock, scheduler or sockets.
const TOKIO_FEATURES: &[&str] = &["io-util", "macros", "sync"];

/// Libraries that only adapters may use.
const BANNED_LIBRARIES: &[&str] = &[
    "chrono",
    "fastrand",
    "getrandom",
    "hashbrown",
    "libc",
    "madsim",
    "memmap2",
    "parking_lot",
    "rand",
    "rustix",
    "socket2",
];

/// The cores, and the other libraries above the adapters. Each group must compile without any higher crate.
pub(crate) fn library_groups() -> [Vec<&'static str>; 2] {
    [true, false].map(|pure| {
        let libraries = LAYERS.iter().filter(|layer| !layer.adapter && layer.pure == pure);
        libraries.map(|layer| layer.package).collect()
    })
}

/// The output of `cargo metadata` for the workspace.
pub(crate) fn metadata() -> Result<Value, String> {
    let output = cargo::command(&["metadata", "--format-version=1", "--no-deps"])
        .output()
        .map_err(|e| format!("cargo metadata: {e}"))?;
    if !output.status.success() {
        return Err(format!("cargo metadata: {}", String::from_utf8_lossy(&output.stderr)));
    }
    serde_json::from_slice(&output.stdout).map_err(|e| format!("cargo metadata: {e}"))
}

/// Reports every dependency that the table does not allow.
pub(super) fn check(metadata: &Value) -> Vec<Violation> {
    let packages = metadata["packages"].as_array().map(Vec::as_slice).unwrap_or_default();
    let members: Vec<&str> = packages.iter().filter_map(|package| package["name"].as_str()).collect();
    let mut violations = Vec::new();
    if members.is_empty() {
        violations.push(Violation::new("Cargo.toml", 0, "cargo metadata lists no package"));
    }
    for package in packages {
        let name = package["name"].as_str().unwrap_or("");
        let manifest = manifest(package);
        let Some(layer) = LAYERS.iter().find(|layer| layer.package == name) else {
            let why = format!(
                "{name} has no layer: add it to the table in xtask/src/tidy/layers.rs and to \
                 ARCHITECTURE.md"
            );
            violations.push(Violation::new(&manifest, 0, why));
            continue;
        };
        for dependency in package["dependencies"].as_array().map(Vec::as_slice).unwrap_or_default() {
            if let Some(why) = violation(layer, dependency, &members) {
                violations.push(Violation::new(&manifest, 0, why));
            }
        }
    }
    violations
}

/// The reason why this dependency is not allowed, if any.
fn violation(layer: &Layer, dependency: &Value, members: &[&str]) -> Option<String> {
    let name = dependency["name"].as_str().unwrap_or("");
    if members.contains(&name) {
        // Dev and build dependencies on workspace crates follow the same table.
        return (!layer.allowed_crates.contains(&name))
            .then(|| format!("{} may not depend on {name}: it is not in the layer table", layer.package));
    }
    if layer.adapter || dependency["kind"].as_str() == Some("dev") {
        return None;
    }
    if BANNED_LIBRARIES.contains(&name) {
        return Some(format!(
            "{} may not depend on {name}: only adapters may access the operating system",
            layer.package
        ));
    }
    if layer.pure && !CORE_LIBRARIES.contains(&name) {
        return Some(format!("{} is a core and may not depend on {name}", layer.package));
    }
    if name == "tokio" {
        let features = dependency["features"].as_array().map(Vec::as_slice).unwrap_or_default();
        let mut features = features.iter().filter_map(Value::as_str);
        if let Some(feature) = features.find(|feature| !TOKIO_FEATURES.contains(feature)) {
            return Some(format!("{} may not use tokio's feature {feature:?}", layer.package));
        }
    }
    None
}

/// The workspace crates that each package may depend on, by the package's directory.
pub(super) fn allowed_by_directory(metadata: &Value) -> BTreeMap<String, &'static [&'static str]> {
    let entry = |package: &Value| {
        let layer = LAYERS.iter().find(|layer| package["name"] == layer.package)?;
        Some((manifest(package).strip_suffix("/Cargo.toml")?.to_string(), layer.allowed_crates))
    };
    metadata["packages"].as_array().into_iter().flatten().filter_map(entry).collect()
}

/// The package's Cargo.toml, relative to the root.
fn manifest(package: &Value) -> String {
    let path = package["manifest_path"].as_str().unwrap_or("Cargo.toml");
    let root = cargo::root();
    let relative = std::path::Path::new(path).strip_prefix(&root).map(|path| path.display().to_string());
    relative.unwrap_or_else(|_| path.to_string())
}

#[cfg(test)]
#[path = "layers_test.rs"]
mod tests;
