//! Executes one run of a hunt in a new worker, and saves it for `--save-runs`.

use super::sources::Drawn;
use crate::runner::one::CountedResult;
use crate::runner::worker::{SEED_MAX, Worker};
use sim_scenario::scenario::Scenario;
use std::path::Path;

/// A completed run.
pub(super) struct Run {
    pub(super) counted: CountedResult,
    /// What the hunt keeps and shrinks. A run without it is replayed by its name and seed.
    pub(super) scenario: Option<Scenario>,
}

impl Run {
    /// If there is a `directory`, the worker runs in it, and it gets `input.json` and `result.json`.
    pub(super) fn execute((input, features): Drawn, directory: Option<&Path>) -> Result<Run, String> {
        let save = |name: &str, text: &dyn Fn() -> String| {
            let Some(directory) = directory else { return Ok(()) };
            std::fs::create_dir_all(directory)
                .and_then(|()| std::fs::write(directory.join(name), text()))
                .map_err(|error| format!("{}: {error}", directory.display()))
        };
        save("input.json", &|| input.to_line())?;
        let mut worker = directory.map_or_else(Worker::fresh, Worker::fresh_in);
        let counted = CountedResult { features, ..worker.run_counted(&input, SEED_MAX)? };
        save("result.json", &|| serde_json::to_string(&counted.result).expect("a result is plain data"))?;
        Ok(Run { counted, scenario: input.scenario().cloned() })
    }
}
