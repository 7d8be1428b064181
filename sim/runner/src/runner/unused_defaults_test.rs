//! Tests the lists of unused defaults, and compares that of the methods with the sources of both runtimes.

use super::*;
use std::path::Path;

const TRAITS: [&str; 6] = ["Disk", "File", "Listener", "Runtime", "Stream", "Task"];

/// The methods that the sources below `path` define in their implementations of the runtime traits.
fn implemented(path: &Path) -> BTreeSet<String> {
    if path.is_dir() {
        return path.read_dir().unwrap().flat_map(|entry| implemented(&entry.unwrap().path())).collect();
    }
    let (mut methods, mut current) = (BTreeSet::new(), None);
    for line in std::fs::read_to_string(path).unwrap().lines() {
        if line.starts_with("impl") || line == "}" {
            let header = line.split_once(" for ").map_or("", |(header, _)| header);
            current = header.split([' ', '<', ':']).find(|word| TRAITS.contains(word));
        } else if let Some(name) = current
            && let Some(rest) = line.strip_prefix("    fn ").or(line.strip_prefix("    async fn "))
        {
            methods.insert(format!("{name}::{}", rest.split(['(', '<']).next().unwrap()));
        }
    }
    methods
}

#[test]
fn list_has_the_methods_that_only_the_real_runtime_implements() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let [real, simulated] =
        ["broker/runtime-tokio/src", "sim/runtime/src"].map(|dir| implemented(&root.join(dir)));
    assert_eq!(Vec::from_iter(real.difference(&simulated).map(String::as_str)), RUNTIME_METHODS);
}

#[test]
fn setting_is_listed_until_a_cluster_run_has_its_default() {
    let mut overridden = OverriddenConfigs::default();
    for names in [&["listeners", "num.partitions"][..], &[], &["broker.rack", "listeners"]] {
        let mut run = Counts::default();
        names.iter().for_each(|name| run.add(Category::OverriddenConfigs, name, 1));
        overridden.add(&run);
    }
    assert_eq!(Vec::from_iter(overridden.names()), ["listeners"]);
}
