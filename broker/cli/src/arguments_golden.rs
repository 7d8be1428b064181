//! Generates `docs/reference/cli.md` from the definition of the command line, and tests that it is current.

use clap::{Arg, Command};

const INTRODUCTION: &str = "\
# Command reference

<!-- Generated from broker/cli/src/arguments.rs by `cargo xtask docs`. -->

This page lists every command and option, as `--help` does, and also the names that other tools give an
option. An option that a command shares with its subcommands is listed once, with the command.
[Command line](../use/command-line.md) and
[Administration](../operate/administration.md) have examples. See also [Exit codes](exit-codes.md).
";

/// Appends the sections of a command and its subcommands. `inherited` has the table rows of its parents.
fn write_command(page: &mut String, command: &Command, inherited: &[String]) {
    let name = command.get_bin_name().unwrap_or(command.get_name());
    let heading = "#".repeat(name.split(' ').count().max(2));
    let about = command.get_long_about().or(command.get_about()).map(ToString::to_string).unwrap_or_default();
    page.push_str(&format!("\n{heading} {name}\n\n{}\n\n", sentence(&about)));
    for usage in command.clone().render_usage().to_string().lines() {
        page.push_str(&format!("    {}\n", usage.trim_start_matches("Usage:").trim()));
    }
    let mut shared = inherited.to_vec();
    let mut rows = String::new();
    for argument in command.get_arguments().filter(|it| !it.is_hide_set() && it.get_id() != "help") {
        let row = row(argument);
        if !inherited.contains(&row) {
            rows.push_str(&row);
        }
        if argument.is_global_set() || argument.get_id() == super::PROPERTY {
            shared.push(row);
        }
    }
    if !rows.is_empty() {
        page.push_str(&format!("\n| argument | meaning |\n|---|---|\n{rows}"));
    }
    for subcommand in command.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help") {
        write_command(page, subcommand, &shared);
    }
}

fn row(argument: &Arg) -> String {
    // An option without a long name displays its short name.
    let short =
        argument.get_short().filter(|_| argument.get_long().is_some()).map(|letter| format!("-{letter}"));
    let aliases = argument.get_all_aliases().into_iter().flatten().map(|alias| format!("--{alias}"));
    let names = code_list(short.into_iter().chain([argument.to_string()]).chain(aliases));
    let help = argument.get_long_help().or(argument.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut meaning = sentence(&help.split_whitespace().collect::<Vec<_>>().join(" "));
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values = code_list(values.iter().filter(|it| !it.is_hide_set()).map(|it| it.get_name()));
        let defaults = argument.get_default_values().iter().filter(|_| !argument.is_hide_default_value_set());
        let defaults = code_list(defaults.map(|value| value.to_string_lossy().replace('\t', "\\t")));
        for (label, list) in [("Values", values), ("Default", defaults)] {
            if !list.is_empty() {
                meaning.push_str(&format!(" {label}: {list}."));
            }
        }
    }
    format!("| {} | {} |\n", names.replace('|', "\\|"), meaning.replace('|', "\\|"))
}

fn code_list(items: impl Iterator<Item: std::fmt::Display>) -> String {
    items.map(|item| format!("`{item}`")).collect::<Vec<_>>().join(", ")
}

/// A help text as Markdown, with the final period that clap removes.
fn sentence(help: &str) -> String {
    let mut parts: Vec<String> = help.trim_end_matches('.').split('`').map(str::to_owned).collect();
    for outside_code in parts.iter_mut().step_by(2) {
        *outside_code = outside_code.replace('\\', "\\\\").replace('*', "\\*").replace('<', "\\<");
    }
    parts.join("`") + "."
}

#[test]
fn generated_page_of_commands_is_current() {
    let mut root = super::command_line();
    root.build();
    let mut page = INTRODUCTION.to_owned();
    write_command(&mut page, &root, &[]);
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/cli.md");
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        std::fs::write(path, &page).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == page,
        "docs/reference/cli.md is stale: run `cargo xtask docs`"
    );
}
