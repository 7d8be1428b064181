"""The scenario files that `tidemark-sim` parses, its JSON output and its exit codes."""

import json
import re
import shutil
import tarfile
from pathlib import Path

from content.archive import write_archive

from listings.json_fields import documents, fields
from listings.program import Program

ARCHIVE = "scenarios.tar.gz"
SWARM_SEEDS = 20
# A regression that runs quickly.
SHORT_RUN = "regressions/torn_indexes_believed.json"
# The keys of these objects name what happened in one run, which changes with the broker's timing.
COUNTED_NAME = re.compile(r"(\$\.counts\.\w+|\$\.observed\.occurrences)\.[^\s\[]+")


def archive_scenarios(program: Program, source: Path, release: Path) -> None:
    """Stores a release's scenario files, and the concrete scenarios that it draws from them."""
    files = program.in_new_directory().directory
    shutil.copytree(source / "scenarios/regressions", files / "regressions")
    shutil.copytree(source / "scenarios/swarm", files / "swarm")
    (files / "drawn").mkdir()
    draws = [("swarm", seed) for seed in range(SWARM_SEEDS)]
    for path in (source / "scenarios").glob("*.toml"):
        shutil.copy(path, files)
        draws.append((path.stem, 0))
    for name, seed in draws:
        scenario = json.loads(program.run(f"print {name} --seed {seed}").stdout)
        (files / f"drawn/{name}-{seed}.json").write_text(json.dumps(scenario))
    write_archive(files, release / ARCHIVE)


def argument_for(path: Path) -> str:
    """The argument with which the simulator reads a scenario file outside of its `scenarios` directory."""
    if path.suffix == ".json":
        return str(path)
    # A name may be an absolute path without the extension, if the file has the same name inside.
    name = str(path.with_suffix(""))
    path.write_text(
        re.sub(r"(?m)^name = .*", lambda _: f"name = {json.dumps(name)}", path.read_text(), count=1)
    )
    return name


def listings(program: Program, release: Path) -> dict[str, set[str]]:
    """Runs the simulator on a release's scenario files, and returns the listings by name."""
    files = program.directory
    with tarfile.open(release / ARCHIVE) as archive:
        archive.extractall(files)
    paths = [*files.glob("*.toml"), *files.glob("*/*.json")]
    arguments = {f"file {path.relative_to(files)}": argument_for(path) for path in paths}
    arguments |= {f"name {path.stem}": path.stem for path in files.glob("*.toml")}
    parsed, output = set(), set[str]()
    for line, argument in arguments.items():
        result = program.run(["print", argument, "--seed", "0"])
        # An unknown config causes only a warning.
        if result.returncode != 0 or result.stderr:
            print(f"{line}: {result.stderr}")
            continue
        parsed.add(line)
        if argument.endswith(".json"):
            output.update(fields("tidemark-sim print", json.loads(result.stdout)))

    scenario = json.dumps(json.loads(program.run(f"print {SHORT_RUN}").stdout))
    for document in documents(program.run("worker", scenario + "\n").stdout):
        output.update(COUNTED_NAME.sub(r"\1.*", line) for line in fields("tidemark-sim worker", document))
    codes = {
        f"tidemark-sim {words}: {program.run(words).returncode}"
        for words in ("--help", "--unknown", "run missing", f"trace {SHORT_RUN} --out trace.jsonl")
    }
    for line in (files / "trace.jsonl").read_text().splitlines():
        output.update(fields("tidemark-sim trace", json.loads(line)))
    return {"sim-scenarios": parsed, "sim-json": output, "sim-exit-codes": codes}
