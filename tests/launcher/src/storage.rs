//! Formats a node's data directory. Tidemark and `kafka.tools.StorageTool` take the same arguments.

use crate::Error;
use std::ffi::OsStr;
use std::path::Path;
use std::process::Command;

/// The ID of every cluster.
pub const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qk";

/// Formats the directory of the node whose `server.properties` is `config`.
pub fn format(tool: &mut Command, config: &Path, options: &[&str]) -> Result<(), Error> {
    let config = [OsStr::new("--config"), config.as_os_str()];
    format_with(tool, config.into_iter().chain(options.iter().map(OsStr::new)))
}

/// Formats the directory that the options name.
pub fn format_with(
    tool: &mut Command,
    options: impl IntoIterator<Item = impl AsRef<OsStr>>,
) -> Result<(), Error> {
    let cause = match tool.args(["format", "--cluster-id", CLUSTER_ID]).args(options).output() {
        Ok(output) if output.status.success() => return Ok(()),
        Ok(output) => {
            let printed = [output.stdout, output.stderr].concat();
            format!("{}\n{}", output.status, String::from_utf8_lossy(&printed))
        }
        Err(why) => why.to_string(),
    };
    Err(Error(format!("{} cannot format the data directory: {cause}", tool.get_program().display())))
}
