//! Finds what a real broker uses by default, and no cluster run has used.

use sim_harness::counts::{Category, Counts};
use std::collections::BTreeSet;

/// The methods that `broker/runtime-tokio` implements, and for which `sim/runtime` has the trait's default.
pub(super) const RUNTIME_METHODS: &[&str] = &[
    "Disk::file_system",
    "Disk::prefetch",
    "Disk::release_preallocated",
    "Disk::write_many",
    "Runtime::compute",
    "Runtime::disk_metrics",
    "Runtime::inline",
    "Runtime::latencies",
    "Runtime::loggers",
    "Runtime::open_store_dir",
    "Runtime::read_file",
    "Stream::drop_without_fin",
    "Stream::load_range",
    "Stream::read_range",
    "Stream::set_buffer_sizes",
    "Stream::set_reset_on_close",
];

/// The broker settings that every cluster run has overridden. It is `None` before the first such run.
#[derive(Debug, Default)]
pub(super) struct OverriddenConfigs(Option<BTreeSet<String>>);

impl OverriddenConfigs {
    pub(super) fn add(&mut self, run: &Counts) {
        let names = BTreeSet::from_iter(run.of(Category::OverriddenConfigs).map(|(name, _)| name.to_owned()));
        // A cluster run overrides at least its listeners. A core or a run that panics has no such count.
        if !names.is_empty() {
            self.0.get_or_insert_with(|| names.clone()).retain(|name| names.contains(name));
        }
    }

    pub(super) fn names(&self) -> BTreeSet<String> {
        self.0.clone().unwrap_or_default()
    }
}

#[cfg(test)]
#[path = "unused_defaults_test.rs"]
mod tests;
