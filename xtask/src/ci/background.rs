//! Runs a program in the background at the lowest priority, and keeps its output until its own stage begins.

use crate::{Outcome, cargo};
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// A running background program. Dropping it kills the program.
pub(super) struct BackgroundJob {
    child: Child,
    /// The file that receives its output.
    output_path: PathBuf,
}

impl BackgroundJob {
    /// Starts the program of `command` with its arguments and environment. `name` names the output file.
    pub(super) fn start(name: &str, command: &Command) -> Result<BackgroundJob, String> {
        let output_path = cargo::target_dir().join(format!("ci-{name}.txt"));
        let output = File::create(&output_path).and_then(|file| Ok((file.try_clone()?, file)));
        let (output, errors) = output.map_err(|why| format!("{}: {why}", output_path.display()))?;
        let mut nice = Command::new("nice");
        nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
        nice.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let child = nice.stdin(Stdio::null()).stdout(output).stderr(errors).spawn();
        Ok(BackgroundJob { child: child.map_err(|why| format!("nice: {why}"))?, output_path })
    }

    /// Waits for the program to exit, and passes each line of its output to `on_line`.
    pub(super) fn wait(mut self, on_line: impl FnMut(&str)) -> Outcome {
        let status = self.child.wait().map_err(|why| why.to_string())?;
        let output = std::fs::read(&self.output_path)
            .map_err(|why| format!("{}: {why}", self.output_path.display()))?;
        String::from_utf8_lossy(&output).lines().for_each(on_line);
        if status.success() { Ok(()) } else { Err(format!("exited with {status}")) }
    }
}

impl Drop for BackgroundJob {
    fn drop(&mut self) {
        // Both calls do nothing if the program has been waited for.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
#[path = "background_test.rs"]
mod tests;
