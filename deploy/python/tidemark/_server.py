"""Starts and stops `tidemark-sim serve`."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from importlib import metadata
from pathlib import Path

from .cluster import TIMEOUT_SECONDS, Cluster, Finding, SimulatorError

PROGRAM = "tidemark-sim"
POLL_SECONDS = 0.01


def find_simulator() -> str:
    """The wheel's simulator, which is not on PATH unless the virtual environment is activated."""
    with suppress(metadata.PackageNotFoundError):
        for file in metadata.files("tidemark") or []:
            if file.name == PROGRAM and os.path.isfile(path := str(file.locate())):
                return path
    if found := shutil.which(PROGRAM):
        return found
    raise SimulatorError(f"{PROGRAM} is neither installed with this package nor on PATH")


@dataclass
class Result:
    """How a simulator's run has ended."""

    failure: str | None
    #: What the simulator has printed.
    output: str
    findings: list[Finding] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    hints: list[str] = field(default_factory=list)
    report: str | None = None
    #: False if the simulator has crashed or hung.
    is_complete: bool = True
    #: Whether a client has connected. None if the simulator has not said so.
    has_connected: bool | None = None

    def details(self) -> str:
        """The output without the lines that only repeat the seed and `failure`."""
        repeated = re.compile(rf"FAILED seed \d+: {re.escape(str(self.failure))}|the run failed")
        return "\n".join(line for line in self.output.split("\n") if not repeated.fullmatch(line))


class Server:
    """A simulator process. It stops at the end of its stdin, and so also if this process is killed."""

    def __init__(self, options: Sequence[str], directory: Path) -> None:
        command = [find_simulator(), "serve", "--json", "--until-stdin-closes", "--record", *options]
        self._log, self._result = directory / "output.txt", directory / "result.json"
        # A full pipe would block the simulator.
        with self._log.open("wb") as output:
            command.append(f"--result={self._result}")
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=output)
        try:
            self.cluster = self._wait_until_ready()
        except BaseException:
            self._kill()
            raise

    def stop(self) -> Result:
        # Closing stdin is not enough: a process that the test has forked also holds the pipe.
        self._process.terminate()
        try:
            return self._read_result(self._process.wait(TIMEOUT_SECONDS))
        except subprocess.TimeoutExpired:
            return Result(f"{PROGRAM} did not stop in {TIMEOUT_SECONDS} s", self.output(), is_complete=False)
        finally:
            self._kill()

    def close(self) -> None:
        if self._process.poll() is None:
            self.stop()

    def _read_result(self, code: int) -> Result:
        exited = f"{PROGRAM} exited with {code}"
        try:
            written = json.loads(self._result.read_bytes())
        except (OSError, ValueError):
            return Result(f"{exited} and wrote no result", self.output(), is_complete=False)
        failure = written["failure"] or (exited if code != 0 else None)
        fields = {key: written[key] for key in ["findings", "faults", "warnings", "report"]}
        fields["hints"] = [f"hint {it['name']}: {it['what']} Remedy: {it['remedy']}" for it in written.get("hints", [])]
        return Result(failure, self.output(), has_connected=written.get("has_connected"), **fields)

    def output(self) -> str:
        """What the simulator has printed, except for its addresses."""
        return "".join(line for line in self._lines() if not line.startswith("{")).strip()

    def _lines(self) -> list[str]:
        return self._log.read_text(encoding="utf-8", errors="replace").splitlines(keepends=True)

    def _wait_until_ready(self) -> Cluster:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while self._process.poll() is None:
            for line in self._lines():
                if line.startswith("{") and line.endswith("\n"):
                    ready = json.loads(line)
                    keys = ["bootstrap_servers", "schema_registry_url", "control_url", "seed", "environment"]
                    return Cluster(*(ready[key] for key in keys))
            if time.monotonic() > deadline:
                raise SimulatorError(f"{PROGRAM} was not ready in {TIMEOUT_SECONDS} s:\n{self.output()}")
            time.sleep(POLL_SECONDS)
        raise SimulatorError(f"{PROGRAM} exited with {self._process.returncode}:\n{self.output()}")

    def _kill(self) -> None:
        self._process.kill()
        self._process.communicate()
