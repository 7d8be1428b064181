//! Runs a program in the background at the lowest priority, and prints its output when its own stage begins.

use crate::{Outcome, cargo};
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

/// A running background program.
pub(super) struct Aside {
    child: Child,
    /// The file that receives its output.
    said: PathBuf,
}

impl Aside {
    /// Starts a program. Only the program name and arguments of `command` are used.
    pub(super) fn begin(command: &Command) -> Result<Aside, String> {
        let said = cargo::target_dir().join("ci-aside.txt");
        let output = File::create(&said).and_then(|file| Ok((file.try_clone()?, file)));
        let (output, errors) = output.map_err(|why| format!("{}: {why}", said.display()))?;
        let mut nice = Command::new("nice");
        nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
        let child = nice.stdin(Stdio::null()).stdout(output).stderr(errors).spawn();
        Ok(Aside { child: child.map_err(|why| format!("nice: {why}"))?, said })
    }

    /// Waits for the program to exit and prints its output.
    pub(super) fn end(mut self) -> Outcome {
        let status = self.child.wait().map_err(|why| why.to_string())?;
        let said = std::fs::read(&self.said).map_err(|why| format!("{}: {why}", self.said.display()))?;
        print!("{}", String::from_utf8_lossy(&said));
        if status.success() { Ok(()) } else { Err(format!("it ended with {status}")) }
    }
}

#[cfg(test)]
#[path = "aside_test.rs"]
mod tests;
