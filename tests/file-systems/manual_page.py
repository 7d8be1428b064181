"""Reads the commands and the numbered steps of a page of the manual, and records which of them a test has used."""

import re
from pathlib import Path
from typing import NamedTuple

MANUAL = Path(__file__).resolve().parents[2] / "docs" / "operate"
CODE_LINE = re.compile(r"^ {4,}(\S.*)", re.MULTILINE)
EXAMPLE = re.compile(r"^ {4,}\$ (.*)((?:\n {4,}[^\s$].*)*)", re.MULTILINE)
EXAMPLE_CLUSTER_ID = "XkTvy2sTQqezYQSQB-s5Gg"
# The parts of an output that depend on the run, each with the pattern that stands for it.
VARYING = {"…": ".*", EXAMPLE_CLUSTER_ID: r"\S+", r"/\S+/tidemark": r"\S+", r"\d+": r"\d+", r"\s+": r"\s+"}


def line_pattern(line: str) -> str:
    pieces = re.split(f"({'|'.join(VARYING)})", line)
    return "".join(next((VARYING[part] for part in VARYING if re.fullmatch(part, piece)), re.escape(piece)) for piece in pieces)


class Example(NamedTuple):
    """A command that is printed after `$`, and the lines below it."""

    command: str
    output: list[str]

    def assert_printed(self, printed: str) -> None:
        """The example's lines must be among the printed ones, in their order."""
        remaining = (line.strip() for line in printed.splitlines())
        for line in self.output:
            pattern = line_pattern(line)
            assert any(re.fullmatch(pattern, one) for one in remaining), f'`{self.command}` lacks "{line}":\n{printed[:3000]}'


class Section:
    """The text from one heading to the next. Outside examples, a code line is a command, an output or a line of the log."""

    def __init__(self, title: str, text: str) -> None:
        assert not re.search(r"^ *(```|~~~)", text, re.MULTILINE), f'"{title}" has a fenced block, which the test cannot run'
        self.title = title
        self.text = " ".join(text.split())
        self.examples = ["\n".join(line.strip() for line in found[0].splitlines()) for found in EXAMPLE.finditer(text)]
        blocks = CODE_LINE.findall(EXAMPLE.sub("", text))
        self.log_lines = [line for line in blocks if line.startswith(("ERROR ", "WARN "))]
        self.commands = [line for line in blocks if line not in self.log_lines]
        prose = " ".join(CODE_LINE.sub("", text).split())
        self.commands += sorted(set(re.findall(r"`((?:tidemark |kafka-)[^`]+)`", prose)))
        self.steps = [" ".join(step.split()) for step in re.findall(r"^\d+\. .*(?:\n {3}\S.*)*", text, re.MULTILINE)]
        self.unused = {*self.examples, *self.commands, *self.steps, *self.log_lines}

    def _use(self, items: list[str], part: str) -> str:
        found = [item for item in items if part in item]
        assert len(found) == 1, f'"{self.title}" must have "{part}" in exactly one of {items}'
        self.unused.discard(found[0])
        return found[0]

    def command(self, part: str) -> str:
        return self._use(self.commands, part)

    def example(self, part: str) -> Example:
        """The example that has this part in its command or in its output."""
        command, *output = self._use(self.examples, part).splitlines()
        return Example(command.removeprefix("$ "), output)

    def output_pattern(self, part: str) -> str:
        """A regular expression for a line that a command prints, with any numbers."""
        return re.sub(r"\d+", r"\\d+", re.escape(self._use(self.commands, part)))

    def step(self, number: int, words: str) -> None:
        """Records that the test now follows this step, which must have these words."""
        self._use([step for step in self.steps if step.startswith(f"{number}. ")], words)

    def log_pattern(self, part: str) -> str:
        """A regular expression for a printed log line, in which `[...]` is any text."""
        level, message = self._use(self.log_lines, part).split(" ", 1)
        return ".*".join(re.escape(piece.strip()) for piece in [level, *message.split("[...]")])

    def quoted(self, code: str) -> str:
        """Returns an option, a name or a message that the section must have in backticks."""
        assert f"`{code}`" in self.text, f'"{self.title}" does not have `{code}`'
        return code


def read_page(name: str) -> dict[str, Section]:
    _, *parts = re.split(r"^#+ (.*)\n", (MANUAL / name).read_text(), flags=re.MULTILINE)
    titles, texts = parts[::2], parts[1::2]
    assert len(set(titles)) == len(titles), f"{name} repeats a heading"
    return {title: Section(title, text) for title, text in zip(titles, texts, strict=True)}
