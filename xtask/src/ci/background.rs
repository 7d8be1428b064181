//! Runs a program in the background at the lowest priority, and prints its output when its own stage begins.

use crate::{Outcome, cargo};
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// A running background program.
pub(super) struct BackgroundJob {
    child: Child,
    /// The file that receives its output.
    output_path: PathBuf,
}

impl BackgroundJob {
    /// Starts a program. Only the program name and arguments of `command` are used.
    pub(super) fn start(command: &Command) -> Result<BackgroundJob, String> {
        let output_path = cargo::target_dir().join("ci-aside.txt");
        let output = File::create(&output_path).and_then(|file| Ok((file.try_clone()?, file)));
        let (output, errors) = output.map_err(|why| format!("{}: {why}", output_path.display()))?;
        let mut nice = Command::new("nice");
        nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
        let child = nice.stdin(Stdio::null()).stdout(output).stderr(errors).spawn();
        Ok(BackgroundJob { child: child.map_err(|why| format!("nice: {why}"))?, output_path })
    }

    /// Waits for the program to exit and prints its output.
    pub(super) fn wait(mut self) -> Outcome {
        let status = self.child.wait().map_err(|why| why.to_string())?;
        let output = std::fs::read(&self.output_path)
            .map_err(|why| format!("{}: {why}", self.output_path.display()))?;
        print!("{}", String::from_utf8_lossy(&output));
        if status.success() { Ok(()) } else { Err(format!("exited with {status}")) }
    }
}

#[cfg(test)]
#[path = "background_test.rs"]
mod tests;
