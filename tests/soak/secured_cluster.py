"""Runs three secured nodes with two log directories each, and creates the clients' user and topics."""

import json
import secrets
import ssl
import subprocess
import sys
import time
from base64 import b64encode
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any, TypeVar

from confluent_kafka.admin import AdminClient, TopicMetadata
from events import (
    AVRO,
    BALANCED,
    COMPACTED,
    FORBIDDEN,
    NODES,
    PARTITIONS,
    TIERED,
    WITH_RETENTION,
    Plan,
)
from record_rules import SHARE
from run_rules import MIB

sys.path.append(str(Path(__file__).resolve().parents[1] / "clients"))
import launcher

T = TypeVar("T")
USER = "soak"
TIMEOUT_S = 120
FIRST_PORT = 9092


def settings(plan: Plan) -> dict[str, int]:
    """Limits with which every log and cache reaches its full size early in the run."""
    retention = int(plan.retention * 1000)
    return {
        "min.insync.replicas": 2,
        "num.partitions": PARTITIONS,
        "offsets.topic.num.partitions": len(NODES),
        "transaction.state.log.num.partitions": len(NODES),
        "share.coordinator.state.topic.num.partitions": len(NODES),
        "share.coordinator.state.topic.prune.interval.ms": retention // 10,
        "group.share.delivery.count.limit": 10,
        "leader.imbalance.check.interval.seconds": 15,
        "log.retention.ms": retention,
        "log.roll.ms": retention // 10,
        "log.retention.check.interval.ms": 5000,
        "log.segment.delete.delay.ms": 5000,
        "log.cleaner.backoff.ms": 5000,
        "log.cleaner.delete.retention.ms": retention // 3,
        "metadata.log.segment.ms": retention // 5,
        "metadata.log.max.snapshot.interval.ms": retention // 5,
        "metadata.max.retention.ms": retention,
        "producer.id.expiration.ms": retention * 2,
        "producer.id.expiration.check.interval.ms": retention // 5,
        "transactional.id.expiration.ms": retention * 2,
        "transaction.remove.expired.transaction.cleanup.interval.ms": retention // 5,
        "tidemark.journal.bytes": 16 * MIB,
        "tidemark.tail.cache.bytes": 2 * MIB,
        "tidemark.disk.reserve.bytes": 8 * MIB,
        "rlmm.config.remote.log.metadata.topic.num.partitions": len(NODES),
        "remote.log.manager.task.interval.ms": 5000,
        "tidemark.remote.cache.bytes": 16 * MIB,
        "tidemark.balancer.interval.ms": 5000,
        "tidemark.balancer.join.delay.ms": 5000,
        # BALANCED has only a small part of a node's replicas.
        "tidemark.balancer.tolerance.percent": 2,
        # Other files on the host's disk must not stop the balancer.
        "tidemark.balancer.disk.limit.percent": 100,
    }


def read_properties(path: Path) -> dict[str, Any]:
    return dict(line.split("=", 1) for line in path.read_text().splitlines() if not line.startswith("#"))


def write_properties(path: Path, properties: dict[str, Any]) -> None:
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))


def retry(call: Callable[[], T]) -> T:
    """Repeats a call until it succeeds. After the timeout, it raises the last error."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return call()
        except (OSError, RuntimeError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


class Cluster:
    """Three nodes on the default ports, so it needs its own network namespace."""

    def __init__(self, binary: Path, directory: Path, plan: Plan) -> None:
        self.binary, self.directory, self.data, self.plan = binary, directory, directory / "cluster", plan
        self.security = self.data / "security"
        self.running: dict[int, launcher.Node] = {}
        self.format()
        self.start(*NODES)

    def log_dirs(self, node: int) -> list[Path]:
        return [self.data / f"node-{node}", self.data / f"second-{node}"]

    def config(self, node: int) -> Path:
        return self.data / f"node-{node}.properties"

    def format(self) -> None:
        """Creates the cluster with `tidemark local --secure`, and adds a log directory to each node."""
        store = self.directory / "store"
        store.mkdir()
        common = {**settings(self.plan), "tidemark.remote.storage.url": f"file://{store}"}
        overrides = launcher.arguments(f"{key}={value}" for key, value in common.items())
        local = self.spawn("local", "local", "--secure", f"--data={self.data}", *overrides)
        for node, pid in retry(self.local_pids).items():
            arguments = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
            properties = dict(argument.split("=", 1) for argument in arguments[1:] if "=" in argument)
            properties["log.dirs"] = ",".join(map(str, self.log_dirs(node)))
            write_properties(self.config(node), properties)
        local.terminate()
        for node in NODES:
            self.run("format", "--ignore-formatted", f"--config={self.config(node)}")

    def spawn(self, log_name: str, *arguments: str) -> launcher.Node:
        node = launcher.Node(self.binary, self.directory / f"{log_name}.log", environment={"TIDEMARK_LOG": "info"})
        node.launch(*arguments)
        return node

    def run(self, *arguments: str, stdin: str = "") -> str:
        """Runs a command of `tidemark` as the super user."""
        done = subprocess.run(
            [self.binary, *arguments],
            env={"TIDEMARK_COMMAND_CONFIG": str(self.security / "admin.properties")},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
        if done.returncode:
            raise RuntimeError(f"tidemark {' '.join(arguments)}: {done.stderr}")
        return done.stdout

    def local_pids(self) -> dict[int, int]:
        nodes = json.loads(self.run("local", "status", "--output=json", f"--data={self.data}"))
        pids = {node["node"]: node["pid"] for node in nodes if node["state"] == "running"}
        if len(pids) < len(NODES) or not (self.security / "admin.kcat.conf").exists():
            raise RuntimeError("the cluster did not start; see local.log")
        return pids

    def prepare(self) -> None:
        """Creates the topics, and a user with ACLs for the prefix `soak-`. Writes that user's properties."""
        password = secrets.token_hex(16)
        self.run("users", "create", USER, "--password-stdin", stdin=password)
        # The local segments are deleted before the late readers fetch their records.
        tiering = f"remote.storage.enable=true local.retention.ms={int(self.plan.retention * 1000 / 20)}"
        for command in (
            f"acls add {USER} --prefixed --producer --topic soak- --transactional-id soak-",
            f"acls add {USER} --prefixed --consumer --topic soak- --group soak-",
            f"acls add {USER} --prefixed --operation delete --operation describe-configs --topic soak-streams-",
            f"topics create {FORBIDDEN} {' '.join(topic for topic in WITH_RETENTION if topic != BALANCED)}",
            f"topics create {BALANCED} --replication-factor 2 --set min.insync.replicas=1",
            f"configs set --topic {AVRO} tidemark.value.schema.validation=payload",
            f"topics create {COMPACTED} --set cleanup.policy=compact --set min.cleanable.dirty.ratio=0.1",
            f"configs set --group {SHARE} share.auto.offset.reset=earliest",
            *(f"configs set --topic {topic} {tiering}" for topic in TIERED),
        ):
            self.run(*command.split())
        # This topic has no retention, so with the short log.roll.ms its segments would add up.
        retry(lambda: self.run("configs", "set", "--topic=__remote_log_metadata", "segment.ms=604800000"))
        module = "org.apache.kafka.common.security.scram.ScramLoginModule"
        for suffix, login in (
            (
                "properties",
                {"sasl.jaas.config": f'{module} required username="{USER}" password="{password}";'},
            ),
            ("kcat.conf", {"sasl.username": USER, "sasl.password": password}),
        ):
            properties = read_properties(self.security / f"admin.{suffix}") | login
            write_properties(self.directory / f"client.{suffix}", properties)

    def exclude_from_balancing(self, topic: str) -> None:
        """Waits until the topic exists, because the clients' first requests create the internal topics."""
        retry(lambda: self.run("configs", "set", f"--topic={topic}", "tidemark.balancer.exclude=true"))

    def check_running(self) -> None:
        for node in self.running.values():
            node.assert_running()

    def kill(self, node: int) -> None:
        self.check_running()
        self.running.pop(node).kill()

    def start(self, *nodes: int) -> None:
        for node in nodes:
            self.running[node] = self.spawn(f"node-{node}", f"--config={self.config(node)}")
        retry(lambda: [self.get(node, "/ready") for node in nodes])

    def stop(self) -> None:
        self.check_running()
        launcher.stop(*self.running.values())

    def get(self, node: int, path: str) -> str:
        """Sends an HTTP request as the super user."""
        self.check_running()
        admin = read_properties(self.security / "admin.kcat.conf")
        login = b64encode(f"{admin['sasl.username']}:{admin['sasl.password']}".encode()).decode()
        port, tls = FIRST_PORT + NODES.index(node), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations(admin["ssl.ca.location"])
        with closing(HTTPSConnection("127.0.0.1", port, timeout=TIMEOUT_S, context=tls)) as connection:
            connection.request("GET", path, headers={"Authorization": f"Basic {login}"})
            response = connection.getresponse()
            body = response.read().decode()
        if response.status != 200:
            raise RuntimeError(f"node {node} responded to {path} with {response.status}: {body}")
        return body

    def topics(self) -> dict[str, TopicMetadata]:
        admin = AdminClient(read_properties(self.security / "admin.kcat.conf"))
        return admin.list_topics(timeout=TIMEOUT_S).topics
