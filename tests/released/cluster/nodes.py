"""Runs the nodes of a released binary, for generate.py and rolling_upgrade.py."""

import contextlib
import signal
import sys
import tempfile
from pathlib import Path

from cluster.client import equal

sys.path.append(str(Path(__file__).resolve().parents[2] / "clients"))
import launcher

CLUSTER_ID = "dGlkZW1hcmstZm9ybWF0MQ"

# These ports are below the ephemeral range.
CLIENT_PORT, CONTROLLER_PORT = 21090, 21190


class Nodes(contextlib.ExitStack):
    """The processes of a cluster on the loopback address `host`. The end of a `with` block kills them."""

    def __init__(self, binary: Path, directory: Path, count: int, host: str, properties: Path) -> None:
        super().__init__()
        self.binary = binary
        self.host = host
        self.properties = properties
        self.environment = {"TIDEMARK_LOG": "warn"}
        self.directory = directory
        self.ids = list(range(1, count + 1))
        # `directory` must have only the data directories.
        logs = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.nodes = {n: self.enter_context(launcher.Node(binary, logs / f"{n}.log", directory)) for n in self.ids}

    def addresses(self) -> list[str]:
        """The addresses for clients."""
        return [f"{self.host}:{CLIENT_PORT + node}" for node in self.ids]

    def start(self, node: int) -> None:
        """Starts a node on a relative data directory, so that it cannot store an absolute path."""
        listener = f"PLAINTEXT://{self.host}:{CLIENT_PORT + node}"
        controllers = {n: f"{self.host}:{CONTROLLER_PORT + n}" for n in self.ids}
        settings = launcher.member(node, listener, controllers) if len(self.ids) > 1 else [f"listeners={listener}"]
        settings += [f"log.dirs=node-{node}", f"tidemark.cluster.id={CLUSTER_ID}"]
        self.nodes[node].binary, self.nodes[node].environment = self.binary, self.environment
        self.nodes[node].launch("--config", str(self.properties), *launcher.arguments(settings))

    def end(self, nodes: list[int], how: signal.Signals) -> None:
        """Sends the signal to all of `nodes` and waits until they have exited."""
        for node in nodes:
            self.nodes[node].process.send_signal(how)
        for node in nodes:
            equal(self.nodes[node].wait(), 0 if how == signal.SIGTERM else -how, f"exit status of node {node}")
