"""Runs the binary whose interfaces are listed."""

import json
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.client import TIMEOUT_S, NotReadyError, equal, retry

# The arguments of a node on a free port, with its data in `data` in the working directory.
NODE = "--set listeners=PLAINTEXT://127.0.0.1:0 --set log.dirs=data"


@dataclass
class Program:
    """A binary and its working directory. Its processes inherit no environment variables."""

    binary: Path
    directory: Path

    def in_new_directory(self) -> "Program":
        """The same binary with an empty working directory."""
        return Program(self.binary, Path(tempfile.mkdtemp(dir=self.directory)))

    def run(
        self, words: str | list[str], stdin: str = "", **variables: str
    ) -> subprocess.CompletedProcess[str]:
        """Runs a command to its end. A string of arguments is split at its spaces."""
        command = [str(self.binary), *(words.split() if isinstance(words, str) else words)]
        return subprocess.run(
            command,
            input=stdin,
            cwd=self.directory,
            env=variables,
            capture_output=True,
            text=True,
            timeout=4 * TIMEOUT_S,
            check=False,
        )

    @contextmanager
    def start(self, words: str, **variables: str) -> Iterator[subprocess.Popen[str]]:
        """Runs a command in the background, and kills it at the end of the block."""
        with (self.directory / "log").open("w") as log:
            command = [str(self.binary), *words.split()]
            # Python ignores SIGXFSZ. The process inherits that, so a write above its file size limit fails.
            process = subprocess.Popen(
                command,
                cwd=self.directory,
                env=variables,
                stdout=log,
                stderr=log,
                text=True,
                restore_signals=False,
            )
        try:
            yield process
        except Exception as error:
            error.add_note(f"the output of `{words}` ends with:\n{self.log()[-4000:]}")
            raise
        finally:
            process.kill()
            process.wait()

    def log(self) -> str:
        """The output of the command in the background."""
        return (self.directory / "log").read_text()

    def node_address(self) -> str:
        """Waits until the node in the background serves requests, and returns its address."""
        retry(lambda: equal(", storing in " in self.log(), True, "the node has started", NotReadyError))
        return self.log().partition(", storing in ")[0].split()[-1]

    def local_nodes(self) -> Any:
        """The status of each node of `tidemark local`. Raises NotReadyError until the cluster is ready."""
        status = self.run("local status --output json")
        equal(status.returncode, 0, status.stderr, NotReadyError)
        return json.loads(status.stdout)

    @contextmanager
    def local_cluster(self, options: str) -> Iterator[list[str]]:
        """Runs `tidemark local` on free ports, and yields the addresses of its nodes."""
        with self.start(f"local --port 0 {options}"):
            nodes = retry(self.local_nodes)
            try:
                yield [node["address"] for node in nodes]
            finally:
                for node in nodes:
                    self.run(f"local kill {node['node']}")
