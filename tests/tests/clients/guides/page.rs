//! Reads the commands of a Markdown page, with their marks and their printed output.
//!
//! Anything that might be a command and would not be run is an error.

use std::process::Stdio;

/// The indentation that makes a line code.
const CODE_INDENT: usize = 4;

/// What the reader does next.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    Run(Command),
    /// Presses Ctrl-C in the terminal of the running command that contains this text.
    Interrupt {
        command: String,
        prints: Option<String>,
    },
}

/// A command, and what it must do.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Command {
    pub text: String,
    /// Patterns for whole lines of its output, in their order.
    pub output: Vec<String>,
    pub exit_code: i32,
    /// It runs until Ctrl-C.
    pub keeps_running: bool,
    /// It is run again until it has the expected result.
    pub is_repeated: bool,
    /// It saves a file of the page or needs the network, so it runs before the test gives up the network.
    pub is_preparation: bool,
}

/// The steps of a page, each with its line number.
pub fn parse(page: &str) -> Result<Vec<(usize, Step)>, String> {
    let (mut steps, mut marks) = (Vec::new(), Vec::new());
    // The indentation of the text of the current list item.
    let (mut margin, mut follows_blank) = (0, true);
    let mut lines = (1..).zip(page.lines()).peekable();
    while let Some((number, line)) = lines.next() {
        let fail = |why: &str| Err(format!("line {number}: {why}"));
        let text = line.trim();
        let starts_block = std::mem::replace(&mut follows_blank, text.is_empty());
        if text.is_empty() {
            continue;
        }
        if starts_block && indent(line) < margin {
            margin = 0;
        }
        if starts_block && indent(line) >= margin + CODE_INDENT {
            let width = margin + CODE_INDENT;
            let mut block = vec![(number, line)];
            while let Some(next) = lines.next_if(|(_, it)| it.trim().is_empty() || indent(it) >= width) {
                block.push(next);
            }
            follows_blank = block.last().is_some_and(|(_, line)| line.trim().is_empty());
            let mut commands =
                commands(block.iter().map(|(at, line)| (*at, line.get(width..).unwrap_or(""))))?;
            for (at, mark) in marks.drain(..) {
                apply(mark, &mut commands).map_err(|why| format!("line {at}: {why}"))?;
            }
            steps.extend(commands.into_iter().map(|(at, command)| (at, Step::Run(command))));
        } else if let Some(mark) = text.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->")) {
            follows_blank = true;
            match mark.strip_prefix("Ctrl-C: ").map(split_prints) {
                Some((command, prints)) => {
                    steps.push((number, Step::Interrupt { command: command.to_owned(), prints }))
                }
                None => marks.push((number, mark)),
            }
        } else if let [(_, mark)] = marks[..]
            && let Some(name) = mark.strip_prefix("file: ").filter(|_| text.starts_with("```"))
        {
            let content = lines.by_ref().map(|(_, line)| line).take_while(|line| *line != "```");
            steps.push((number, Step::Run(save(name, &content.collect::<Vec<_>>().join("\n")))));
            marks.clear();
            follows_blank = true;
        } else if !marks.is_empty() {
            return fail("an indented block must follow a mark");
        } else if let Some(language) = text.strip_prefix("```") {
            let mut content = lines.by_ref().map(|(_, line)| line.trim()).take_while(|line| *line != "```");
            if ["", "sh", "bash", "shell", "console"].contains(&language) || content.any(looks_like_command) {
                return fail("a fenced block is not run: indent commands, and give other text a language");
            }
            follows_blank = true;
        } else if let Some(width) = list_marker(text) {
            margin = indent(line) + width;
        } else if indent(line) > margin || starts_block && looks_like_command(text) {
            return fail("code needs a blank line before it, and four spaces more than the text around it");
        }
    }
    marks.first().map_or(Ok(steps), |(at, _)| Err(format!("line {at}: an indented block must follow a mark")))
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn looks_like_command(line: &str) -> bool {
    ["$ ", "tidemark ", "curl "].iter().any(|start| line.starts_with(start))
}

/// The width of the marker, if the text starts a list item.
fn list_marker(text: &str) -> Option<usize> {
    let (marker, _) = text.split_once(' ')?;
    let is_number = marker.strip_suffix('.').is_some_and(|digits| digits.parse::<u8>().is_ok());
    (is_number || marker == "-" || marker == "*").then_some(marker.len() + 1)
}

/// Splits a block into commands. The lines between a command after `$ ` and the next `$ ` are its output.
fn commands<'a>(mut lines: impl Iterator<Item = (usize, &'a str)>) -> Result<Vec<(usize, Command)>, String> {
    let (mut commands, mut has_prompt) = (Vec::<(usize, Command)>::new(), false);
    while let Some((number, line)) = lines.find(|(_, line)| !line.trim().is_empty()) {
        match (line.strip_prefix("$ "), commands.last_mut()) {
            (None, Some((_, command))) if has_prompt => command.output.push(line.to_owned()),
            (after_prompt, _) => {
                has_prompt = after_prompt.is_some();
                let mut text = after_prompt.unwrap_or(line).to_owned();
                while !is_complete(&text) {
                    let (_, more) = lines.next().ok_or(format!("line {number}: not a complete command"))?;
                    text = format!("{text}\n{more}");
                }
                commands.push((number, Command { text, ..Command::default() }));
            }
        }
    }
    Ok(commands)
}

/// Whether a shell would run the text without asking for another line. Bash only warns of an open
/// here-document.
fn is_complete(text: &str) -> bool {
    let parsed =
        std::process::Command::new("bash").args(["-n", "-c", text]).env_clear().stdin(Stdio::null()).output();
    let parsed = parsed.expect("running bash");
    parsed.status.success() && parsed.stderr.is_empty() && !text.ends_with('\\')
}

/// The command that saves a fenced block as a file.
fn save(name: &str, content: &str) -> Command {
    let text = format!("mkdir -p $(dirname {name}); cat > {name} <<'END_OF_FILE'\n{content}\nEND_OF_FILE");
    Command { text, is_preparation: true, ..Command::default() }
}

fn apply(mark: &str, block: &mut [(usize, Command)]) -> Result<(), String> {
    if mark == "needs the network" {
        block.iter_mut().for_each(|(_, command)| command.is_preparation = true);
        return Ok(());
    }
    let (_, command) = block.last_mut().expect("the block has a line");
    let (mark, prints) = split_prints(mark);
    command.output.extend(prints);
    if let Some(text) = mark.strip_prefix("repeat until it prints: ") {
        command.is_repeated = true;
        if !command.output.iter().any(|printed| printed.contains(text)) {
            command.output.push(format!("…{text}…"));
        }
    } else if let Some(code) = mark.strip_prefix("exits with ").and_then(|code| code.parse().ok()) {
        command.exit_code = code;
    } else if mark == "runs until Ctrl-C" {
        command.keeps_running = true;
    } else {
        return Err(format!("unknown mark: {mark}"));
    }
    Ok(())
}

/// Splits `; prints: TEXT` off a mark, as the pattern for a line that contains the text.
fn split_prints(mark: &str) -> (&str, Option<String>) {
    mark.split_once("; prints: ").map_or((mark, None), |(mark, text)| (mark, Some(format!("…{text}…"))))
}

/// The first pattern that no line of the output matches after the lines of the earlier patterns. `…` matches
/// any text, and all runs of white space are equal.
pub fn first_missing<'a>(patterns: &'a [String], output: &str) -> Option<&'a String> {
    let squeeze = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut lines = output.lines().map(squeeze);
    patterns.iter().find(|pattern| !lines.any(|line| matches(&squeeze(pattern), &line)))
}

fn matches(pattern: &str, line: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('…') else { return pattern == line };
    let (middle, last) = rest.rsplit_once('…').unwrap_or(("", rest));
    let inner = line.strip_prefix(first).and_then(|line| line.strip_suffix(last));
    inner
        .and_then(|inner| middle.split('…').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

#[cfg(test)]
#[path = "page_test.rs"]
mod tests;
