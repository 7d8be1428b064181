//! The order of the modules in `broker/server` and `broker/shard`: a module imports only those that come
//! before it.

use super::{File, Violation};

/// Each crate's top-level modules, lowest first. Its `lib.rs` describes them.
const CRATES: [(&str, &[&str]); 2] = [("broker/server/src/", SERVER), ("broker/shard/src/", SHARD)];

const SHARD: &[&str] = &[
    "corruption",
    "file_records",
    "idle_fetch_wait",
    "io_throttler",
    "pauses",
    "sequence_gate",
    "topic_requests",
    "topic_stats",
    "watchers",
    "remote_reads",
    "messages",
    "error_codes",
    "handle",
    "outbox",
    "store",
    "replicas",
    "requests",
    "cleanup",
    "task",
    "log_cleaner",
    "scrub",
];

const SERVER: &[&str] = &[
    "support",
    "diagnostics",
    "telemetry",
    "quotas",
    "remote_tier",
    "cluster",
    "replication",
    "coordinator_runtime",
    "groups",
    "transactions",
    "share",
    "security",
    "registry",
    "context",
    "metrics",
    "inspection",
    "handlers",
    "remote_log_manager",
    "network",
    "startup_checks",
    "broker",
];

/// Reports each path in `file` that leads to a higher module.
pub(super) fn check(file: &File) -> Vec<Violation> {
    let within = |(source, layers)| Some((file.path.strip_prefix(source)?.strip_suffix(".rs")?, layers));
    let Some((path, layers)) = CRATES.into_iter().find_map(within) else { return Vec::new() };
    let top = path.split('/').next().unwrap_or(path);
    let (module, is_test) = top
        .strip_suffix("_test")
        .map_or((top, path.ends_with("_test") || path.ends_with("_prop")), |module| (module, true));
    if module == "lib" {
        return Vec::new();
    }
    let Some(layer) = layers.iter().position(|name| *name == module) else {
        return vec![Violation::new(
            &file.path,
            0,
            "has no layer: add it to xtask/src/tidy/server_layers.rs",
        )];
    };
    // A test file is a child module of the file that it tests.
    let depth = path.trim_end_matches("/mod").split('/').count() + usize::from(is_test);
    let roots = ["crate::".to_owned(), "super::".repeat(depth)];
    let mut violations = Vec::new();
    for (index, line) in
        file.text.lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with("//"))
    {
        for rest in roots.iter().flat_map(|root| line.split(root.as_str()).skip(1)) {
            let target = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
            let why = match layers.iter().position(|name| *name == target) {
                Some(other) if other <= layer => continue,
                Some(_) => format!("`{module}` imports `{target}`, which is a higher layer"),
                // A braced list or a re-export would hide the module from this check.
                None => "start each path from the crate root with a module name".to_owned(),
            };
            violations.push(Violation::new(&file.path, index + 1, why));
        }
    }
    violations
}

#[cfg(test)]
#[path = "server_layers_test.rs"]
mod tests;
