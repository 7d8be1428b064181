"""Records the interfaces of a release, or checks that a binary still has those of every recorded release.

    interfaces.py record RELEASE SOURCE_DIRECTORY TIDEMARK TIDEMARK_SIM
    interfaces.py check tidemark|tidemark-sim BINARY

A release is a directory beside this file, with a sorted listing for each kind of interface. The check lists
the binary's interfaces in the same way, and fails if a recorded line is missing. New lines pass.
"""

import argparse
import sys
import tempfile
from pathlib import Path

from listings import broker, client_commands, commands, http_routes, simulator
from listings.json_fields import without_implied
from listings.program import Program

HERE = Path(__file__).resolve().parent


def record(release: Path, source: Path, tidemark: Program, sim: Program) -> None:
    """Writes the listings of the binaries that were built from `source`."""
    found = broker.listings(tidemark, http_routes.candidates_in_source(source))
    client_commands.check_complete(
        found["json"], set(commands.listing(tidemark, "tidemark", lambda *_: set()))
    )
    found["commands"] = set(
        commands.listing(tidemark, "tidemark", commands.candidates_in_source(source / "broker"))
    )
    found["sim-commands"] = set(
        commands.listing(sim, "tidemark-sim", commands.candidates_in_source(source / "sim"))
    )
    release.mkdir(exist_ok=True)
    simulator.archive_scenarios(sim, source, release)
    found |= simulator.listings(sim.in_new_directory(), release)
    for name, lines in found.items():
        kept = without_implied(lines) if name.endswith("json") else lines
        (release / f"{name}.txt").write_text("".join(f"{line}\n" for line in sorted(kept)))
        print(f"{release.name}/{name}.txt: {len(kept)} lines")


def recorded(releases: list[Path], name: str) -> set[str]:
    """The lines of one listing in these releases."""
    return {line for release in releases for line in (release / f"{name}.txt").read_text().splitlines()}


def missing_lines(releases: list[Path], found: dict[str, set[str]]) -> list[str]:
    """The recorded lines that were not found, each with its file."""
    return [
        f"{release.name}/{name}.txt: {line}"
        for release in releases
        for name, lines in found.items()
        for line in sorted(recorded([release], name) - lines)
    ]


def check(name: str, program: Program) -> None:
    """Exits with a message if the binary lacks a recorded line."""
    releases = sorted(path.parent for path in HERE.glob("*/commands.txt"))
    assert releases, "no release is recorded"
    listing = "commands" if name == "tidemark" else "sim-commands"
    candidates = commands.candidates_in_listing(recorded(releases, listing))
    missing = missing_lines(releases, {listing: set(commands.listing(program, name, candidates))})
    # The other listings are made with these commands.
    if not missing and name == "tidemark":
        missing = missing_lines(releases, broker.listings(program, recorded(releases, "routes")))
    elif not missing:
        for release in releases:
            missing += missing_lines([release], simulator.listings(program.in_new_directory(), release))
    if missing:
        sys.exit("\n".join([f"{name} no longer has these lines of tests/released:", *missing]))


def main() -> None:
    """Runs one of the two commands."""
    parser = argparse.ArgumentParser(description=__doc__)
    actions = parser.add_subparsers(dest="action", required=True)
    recording, checking = actions.add_parser("record"), actions.add_parser("check")
    for name in ("release", "source", "tidemark", "sim"):
        recording.add_argument(name, type=Path)
    checking.add_argument("name", choices=["tidemark", "tidemark-sim"])
    checking.add_argument("binary", type=Path)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        if arguments.action == "check":
            check(arguments.name, Program(arguments.binary.resolve(), Path(directory)))
        else:
            tidemark, sim = (
                Program(path.resolve(), Path(directory)) for path in (arguments.tidemark, arguments.sim)
            )
            record(HERE / arguments.release, arguments.source, tidemark, sim)


if __name__ == "__main__":
    main()
