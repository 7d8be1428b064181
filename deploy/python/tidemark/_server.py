"""Starts and stops `tidemark-sim serve`."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from importlib import metadata
from pathlib import Path

from .cluster import TIMEOUT_SECONDS, Cluster, SimulatorError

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


class Server:
    """A simulator process. It stops at the end of its stdin, and so also if this process is killed."""

    def __init__(self, options: Sequence[str], log: Path) -> None:
        command = [find_simulator(), "serve", "--json", "--until-stdin-closes", "--record", *options]
        self._log = log
        # A full pipe would block the simulator.
        with log.open("wb") as output:
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=output)
        try:
            self.cluster = self._wait_until_ready()
        except BaseException:
            self._kill()
            raise

    def stop(self) -> int:
        """Stops the simulator, and returns its exit code."""
        # Closing stdin is not enough: a process that the test has forked also holds the pipe.
        self._process.terminate()
        try:
            return self._process.wait(TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            raise SimulatorError(f"{PROGRAM} did not stop in {TIMEOUT_SECONDS} s:\n{self.output()}") from None
        finally:
            self._kill()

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
                    return Cluster(
                        ready["bootstrap_servers"], ready["schema_registry_url"], ready["control_url"], ready["seed"]
                    )
            if time.monotonic() > deadline:
                raise SimulatorError(f"{PROGRAM} was not ready in {TIMEOUT_SECONDS} s:\n{self.output()}")
            time.sleep(POLL_SECONDS)
        raise SimulatorError(f"{PROGRAM} exited with {self._process.returncode}:\n{self.output()}")

    def _kill(self) -> None:
        self._process.kill()
        self._process.communicate()
