"""Commands, flags and the values of flags, as `COMMAND: ENTRY`.

An entry is a subcommand, `--flag`, `--flag=VALUE` if it takes a value, or for example `--flag=json`.
`--help` omits hidden entries and most aliases, so the caller names candidates, and the binary decides.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

from listings.program import Program

# From a command and the entries in its help to the other entries that it may have.
Candidates = Callable[[str, set[str]], set[str]]


def entries_in_help(text: str) -> set[str]:
    """Parses the output of `-h`."""
    entries = set(re.findall(r"(?m)^  (\S+)", text.partition("\nCommands:\n")[2].partition("\n\n")[0]))
    for option in re.findall(r"(?m)^ {2,6}(-.*(?:\n {8,}.*)*)", text):
        usage = re.split(r"\s\s", option)[0]
        flags = re.findall(r"(?<!\S)--?\w[\w.-]*", usage)
        entries |= {f"{flag}=VALUE" if "<" in usage else flag for flag in flags}
        entries |= {f"{flags[-1]}={value}" for value in possible_values(option)}
    return entries | set(possible_values(text.partition("\nArguments:\n")[2].partition("\n\n")[0]))


def possible_values(text: str) -> list[str]:
    """The values that a part of the help lists."""
    return [
        value for values in re.findall(r"\[possible values: (.*?)\]", text) for value in values.split(", ")
    ]


def is_accepted(program: Program, path: list[str], entry: str) -> bool:
    """Whether the parser accepts an entry. No command runs, even if a flag takes one `-h` as its value."""
    result = program.run([*path, entry, "-h", "-h"])
    if entry.endswith("=VALUE"):
        return result.returncode == 0 or "invalid value 'VALUE' for '-" in result.stderr
    return result.returncode == 0


def listing(program: Program, command: str, candidates: Candidates) -> Iterator[str]:
    """The entries of a command, such as `tidemark topics`, and of all its subcommands."""
    path = command.split()[1:]
    entries = entries_in_help(program.run([*path, "-h"]).stdout)
    has_subcommands = "help" in entries
    for entry in candidates(command, entries) - entries:
        # A command without subcommands would take any word as an argument.
        if (has_subcommands or entry.startswith("-")) and is_accepted(program, path, entry):
            entries.add(entry)
    for entry in entries:
        yield f"{command}: {entry}"
        if has_subcommands and entry != "help" and not entry.startswith("-"):
            yield from listing(program, f"{command} {entry}", candidates)


def candidates_in_listing(lines: set[str]) -> Candidates:
    """The entries that earlier releases had."""
    return lambda command, _: {line.partition(": ")[2] for line in lines if line.startswith(f"{command}: ")}


def candidates_in_source(directory: Path) -> Candidates:
    """Each name that the source code hides or declares as an alias: as a subcommand, a flag and a value."""
    names = set()
    for path in directory.rglob("*.rs"):
        if "clap" in (text := path.read_text()):
            for aliases in re.findall(r'alias(?:es)?(?: = |\()(\[[^]]*\]|"[^"]*")', text):
                names |= set(re.findall(r'"([^"]*)"', aliases))
            hidden = re.findall(r"(?s)hide = true.*?\)\]\s*(?:pub\S* )?(\w+)", text)
            hidden += re.findall(r"(\w+)(?:\.clone\(\))?\.hide\(true\)", text)
            names |= {re.sub("_|(?<=[a-z])(?=[A-Z])", "-", name).lower() for name in hidden}

    def candidates(_: str, entries: set[str]) -> set[str]:
        enums = {entry.partition("=")[0] for entry in entries if re.search("=(?!VALUE)", entry)}
        forms = ["{}", "--{}", "--{}=VALUE", *(flag + "={}" for flag in enums)]
        return {form.format(name) for form in forms for name in names}

    return candidates
