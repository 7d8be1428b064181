//! Parses a command's arguments with clap, and keeps xtask's exit code of 1 for invalid ones.

use clap::Parser;

/// Parses the arguments after the command name. For `--help`, prints the help and exits with code 0.
pub(crate) fn parse<T: Parser>(args: &[String]) -> Result<T, String> {
    let program = std::iter::once("xtask");
    T::try_parse_from(program.chain(args.iter().map(String::as_str))).map_err(|error| {
        if !error.use_stderr() {
            error.exit();
        }
        error.to_string().trim_end().to_string()
    })
}
