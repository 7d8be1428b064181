//! `tidemark completions` and `tidemark man`: files that are generated from the command line's definition.

use super::bootstrap;
use crate::arguments::command_line;
use crate::exit::Exit;
use clap::{Args, ValueHint};
use clap_complete::Shell;
use std::io;
use std::path::{Path, PathBuf};

/// Shown at the end of `tidemark completions --help`.
const EXAMPLES: &str = "\
Examples:
  mkdir -p ~/.local/share/bash-completion/completions ~/.config/fish/completions
  tidemark completions bash > ~/.local/share/bash-completion/completions/tidemark
  tidemark completions zsh > \"${fpath[1]}/_tidemark\"
  tidemark completions fish > ~/.config/fish/completions/tidemark.fish";

/// Options of `tidemark completions`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct Completions {
    /// The shell that will read the script.
    pub shell: Shell,
}

/// Options of `tidemark man`.
#[derive(Debug, Args)]
pub struct Man {
    /// The directory for tidemark.1, tidemark-produce.1 and so on. It is created if necessary.
    #[arg(value_hint = ValueHint::DirPath)]
    pub dir: PathBuf,
}

/// Prints the completion script.
pub fn completions(options: &Completions) -> Result<(), Exit> {
    // The generator panics if a write fails, so it writes to memory.
    let mut script = Vec::new();
    clap_complete::generate(options.shell, &mut command_line(), "tidemark", &mut script);
    bootstrap::print(&String::from_utf8_lossy(&script))
}

/// Writes one man page for each command.
pub fn man(options: &Man) -> Result<(), Exit> {
    let mut root = command_line().disable_help_subcommand(true);
    root.build();
    let written = std::fs::create_dir_all(&options.dir).and_then(|()| write_pages(&root, &options.dir));
    written.map_err(|why| Exit::Client(format!("cannot write to {}: {why}", options.dir.display())))
}

fn write_pages(command: &clap::Command, dir: &Path) -> io::Result<()> {
    let source = concat!("tidemark ", env!("CARGO_PKG_VERSION"));
    clap_mangen::Man::new(command.clone()).source(source).manual("Tidemark Manual").generate_to(dir)?;
    let mut listed = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    listed.try_for_each(|subcommand| write_pages(subcommand, dir))
}
