"""Runs nodes of Tidemark as child processes, for all Python suites. tests/launcher does that for Rust."""

import contextlib
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Self

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"
HOST = "127.0.0.1"
QUOTED_LINES = 40
# ApiVersions (18) version 0, correlation id 1, no client id.
API_VERSIONS = bytes.fromhex("0000000a 0012 0000 00000001 ffff")


def member(node: int, listener: str | None, controllers: Mapping[int, str], is_dynamic: bool = False) -> list[str]:
    """The settings of a node of a cluster. It is a broker if it has a `listener`, and a controller if it is in `controllers`."""
    listeners = {"broker": listener} if listener else {}
    if node in controllers:
        listeners["controller"] = f"CONTROLLER://{controllers[node]}"
    voters = ",".join(f"{one}@{address}" for one, address in controllers.items())
    return [
        f"node.id={node}",
        f"process.roles={','.join(listeners)}",
        f"listeners={','.join(listeners.values())}",
        "controller.listener.names=CONTROLLER",
        f"controller.quorum.bootstrap.servers={','.join(controllers.values())}" if is_dynamic else f"controller.quorum.voters={voters}",
    ]


def single(port: int, data: Path | str) -> list[str]:
    """The settings of a node that is a cluster by itself."""
    return [f"listeners=PLAINTEXT://{HOST}:{port}", f"log.dirs={data}"]


def arguments(settings: Iterable[str]) -> list[str]:
    """A later setting overrides an earlier one."""
    return [word for setting in settings for word in ("--set", setting)]


class Node:
    """The successive processes of a node. The end of a `with` block kills the last, and quotes `output` after a failure."""

    process: subprocess.Popen[bytes]
    # Whether the node was started, and has not been stopped or killed since.
    is_running = False
    # Long, because it should detect hangs, not slowness.
    timeout_seconds: float = 120

    def __init__(
        self, binary: Path | str, output: Path, directory: Path | None = None, environment: dict[str, str] | None = None
    ) -> None:
        """The processes append their stdout and stderr to `output`. They inherit a `directory` or an `environment` of None."""
        self.binary, self.output, self.directory, self.environment = Path(binary), output, directory, environment

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        if self.is_running:
            self.kill()
        if failure and self.output.exists():
            lines = [line[:500] for line in self.output.read_text(errors="replace").splitlines()[-QUOTED_LINES:]]
            print(f"── the end of {self.output} ──", *lines, sep="\n", file=sys.stderr)

    def format(self, *options: str, cluster_id: str = CLUSTER_ID) -> None:
        command = [str(self.binary), "format", f"--cluster-id={cluster_id}", *options]
        done = subprocess.run(command, cwd=self.directory, env=self.environment, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"

    def launch(self, *words: str, wrapper: Iterable[str] = (), prepare: Callable[[], None] | None = None) -> None:
        """Starts a process, and does not wait for it. The `wrapper` must exec it. Only a script with one thread may `prepare` it."""
        with self.output.open("ab") as output:
            self.process = subprocess.Popen(
                [*wrapper, str(self.binary), *words],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                cwd=self.directory,
                env=self.environment,
                preexec_fn=prepare,  # noqa: PLW1509
            )
        self.is_running = True

    def wait_until_serving(self, port: int) -> None:
        """A node binds its port early, and responds only when its start is complete."""
        deadline = time.monotonic() + self.timeout_seconds
        while True:
            with contextlib.suppress(ConnectionError), socket.create_connection((HOST, port), self.timeout_seconds) as connection:
                connection.sendall(API_VERSIONS)
                if connection.recv(4096):
                    return
            self.assert_running()
            assert time.monotonic() < deadline, "the node does not respond after its start"
            time.sleep(0.01)

    def assert_running(self) -> None:
        assert self.process.poll() is None, f"the node exited with code {self.process.returncode}; see {self.output}"

    def wait(self) -> int:
        """Returns the exit code."""
        code = self.process.wait(self.timeout_seconds)
        self.is_running = False
        return code

    def kill(self) -> None:
        self.process.kill()
        self.wait()

    def terminate(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        self.process.terminate()
        return self.wait()


def stop(*nodes: Node) -> None:
    """Sends SIGTERM to all nodes at once. Each must exit with 0."""
    for node in nodes:
        node.process.terminate()
    for node in nodes:
        assert node.wait() == 0, f"the node exited with code {node.process.returncode}; see {node.output}"
