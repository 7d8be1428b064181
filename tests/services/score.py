#!/usr/bin/env python3
"""Runs the simulator on each service with its bug and with --fixed, and prints one line for each result.

With `--variant settings`, it runs each fixed service with each of the `settings` in its case.json, one at a time.
Exits with 1 if a service with a bug passes or a fixed service fails.
Options after `--` go to the simulator's `app` command.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
BUILD = HERE.parent.parent / "target" / "services"
VENV = BUILD / "venv"


def load(name: str) -> dict[str, Any]:
    return json.loads((HERE / name / "case.json").read_text())


def run_build(*command: str | Path) -> None:
    if subprocess.run(command, cwd=HERE, stdout=sys.stderr, check=False).returncode != 0:
        sys.exit(f"the build failed: {' '.join(map(str, command))}")


def install(manifest: Path, directory: Path, *commands: list[str | Path]) -> None:
    """Runs the commands unless they have already installed this version of the manifest into the directory."""
    installed = directory / f"installed-{manifest.name}"
    if not installed.exists() or installed.read_bytes() != manifest.read_bytes():
        for command in commands:
            run_build(*command)
        shutil.copyfile(manifest, installed)


def build(names: list[str]) -> None:
    requirements = HERE / "requirements.txt"
    pip: list[str | Path] = [VENV / "bin" / "python", "-m", "pip", "install", "-q", "-r", requirements]
    install(requirements, VENV, [sys.executable, "-m", "venv", VENV], pip)
    for name in names:
        if any((HERE / name).glob("*.go")):
            run_build("go", "build", "-buildvcs=false", "-o", BUILD / "bin" / name, f"./{name}")
    services = [load(name)["service"] for name in names]
    if any(re.search(r"\bnode\b", service) for service in services):
        install(HERE / "package-lock.json", HERE / "node_modules", ["npm", "ci", "--no-audit", "--no-fund"])
    if any(re.search(r"\bjava\b|/jvm\b", service) for service in services):
        run_build("mvn", "-q", "-B", "-f", HERE / "jvm" / "pom.xml", "package", f"-Dbuild.dir={BUILD / 'jvm'}")


def score(simulator: str, name: str, variant: str, out: Path, options: list[str]) -> tuple[bool, str]:
    """Runs one variant of one case: `bug`, `fixed`, or a setting that gives the fixed service a bug.

    Returns whether the result is the expected one, and the line to print.
    """
    case = load(name)
    command = [simulator, "app"]
    for topic in case["topics"]:
        command += ["--topic", topic]
    command += ["--out", str(out / f"{name}-{variant}")]
    command += ["--service", case["service"] + ("" if variant == "bug" else " --fixed"), "--check", case["check"]]
    for key in ("setup", "ready"):
        if case.get(key):
            command += [f"--{key}", case[key]]
    command += [*options, "--", "sh", "-c", case["command"]]
    path = f"{VENV / 'bin'}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "BUILD": str(BUILD), "PYTHONPATH": str(HERE), "PATH": path}
    if "=" in variant:
        environment["CHANGED_SETTING"] = variant
    log = out / f"{name}-{variant}.txt"
    start = time.monotonic()
    with log.open("wb") as output:
        code = subprocess.run(
            command, cwd=HERE / name, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
            check=False,
        ).returncode
    fields = [f"{name:<28} {variant:<5} exit {code} {time.monotonic() - start:6.1f} s"]
    text = log.read_text(errors="replace")
    fields += re.findall(r"^FAILED.*", text, re.MULTILINE)[:1]
    for kind in ("finding", "hint"):
        if found := dict.fromkeys(re.findall(rf"^  {kind} ([^\s:]+):", text, re.MULTILINE)):
            fields.append(f"{kind}s: {', '.join(found)}")
    return (code == 0) == (variant == "fixed"), "  ".join(fields)


def main() -> int:
    own = sys.argv[1:]
    options: list[str] = []
    if "--" in own:
        own, options = own[: own.index("--")], own[own.index("--") + 1 :]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--simulator", required=True, metavar="PATH", help="the tidemark-sim program")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="how many simulators run at once")
    parser.add_argument("--variant", choices=["bug", "fixed", "both", "settings"], default="both")
    parser.add_argument("--out", type=Path, default=BUILD / "out", metavar="DIR", help="where the output goes")
    parser.add_argument("--no-build", action="store_true", help="use what an earlier run built")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the cases to run (default: all)")
    arguments = parser.parse_intermixed_args(own)
    known = sorted(path.parent.name for path in HERE.glob("*/case.json"))
    names = list(dict.fromkeys(arguments.names)) or known
    if unknown := [name for name in names if name not in known]:
        parser.error(f"no case is named {', '.join(unknown)}; the cases are {', '.join(known)}")
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    program = shutil.which(arguments.simulator)
    if program is None:
        parser.error(f"{arguments.simulator} is not an executable file")
    if not arguments.no_build:
        build(names)
    out = arguments.out.resolve()
    out.mkdir(parents=True, exist_ok=True)
    variants = ["bug", "fixed"] if arguments.variant == "both" else [arguments.variant]
    cases = [(name, variant) for name in names for variant in variants]
    if arguments.variant == "settings":
        cases = [(name, setting) for name in names for setting in load(name).get("settings", [])]
    all_expected = True
    pool = ThreadPoolExecutor(arguments.jobs)
    try:
        simulator = os.path.abspath(program)
        runs = [pool.submit(score, simulator, name, variant, out, options) for name, variant in cases]
        for run in as_completed(runs):
            expected, line = run.result()
            all_expected &= expected
            print(line, flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
    return 0 if all_expected else 1


if __name__ == "__main__":
    sys.exit(main())
