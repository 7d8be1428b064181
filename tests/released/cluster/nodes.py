"""Runs the nodes of a released binary, for generate.py and rolling_upgrade.py."""

import signal
import subprocess
from pathlib import Path
from typing import Self

from cluster.client import TIMEOUT_S, equal

CLUSTER_ID = "dGlkZW1hcmstZm9ybWF0MQ"

# These ports are below the ephemeral range.
CLIENT_PORT, CONTROLLER_PORT = 21090, 21190


class Nodes:
    """The processes of a cluster on the loopback address `host`. The end of a `with` block kills them."""

    def __init__(self, binary: Path, directory: Path, count: int, host: str, properties: Path) -> None:
        self.binary = binary
        self.host = host
        self.properties = properties
        self.environment = {"TIDEMARK_LOG": "warn"}
        self.directory = directory
        self.ids = list(range(1, count + 1))
        self.running: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.running.values():
            process.kill()
            process.wait()

    def addresses(self) -> list[str]:
        """The addresses for clients."""
        return [f"{self.host}:{CLIENT_PORT + node}" for node in self.ids]

    def start(self, node: int) -> None:
        """Starts a node on a relative data directory, so that it cannot store an absolute path."""
        listeners = f"PLAINTEXT://{self.host}:{CLIENT_PORT + node}"
        settings = {"log.dirs": f"node-{node}", "tidemark.cluster.id": CLUSTER_ID, "listeners": listeners}
        if len(self.ids) > 1:
            settings |= {
                "node.id": str(node),
                "listeners": f"{listeners},CONTROLLER://{self.host}:{CONTROLLER_PORT + node}",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(
                    f"{n}@{self.host}:{CONTROLLER_PORT + n}" for n in self.ids
                ),
            }
        command = [str(self.binary), "--config", str(self.properties)]
        command += [f"--set={key}={value}" for key, value in settings.items()]
        self.running[node] = subprocess.Popen(command, cwd=self.directory, env=self.environment)

    def end(self, nodes: list[int], how: signal.Signals) -> None:
        """Sends the signal to all of `nodes` and waits until they have exited."""
        for node in nodes:
            self.running[node].send_signal(how)
        for node in nodes:
            status = self.running[node].wait(TIMEOUT_S * 2)
            del self.running[node]
            equal(status, 0 if how == signal.SIGTERM else -how, f"exit status of node {node}")
