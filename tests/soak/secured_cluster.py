"""Runs `tidemark local --secure`, creates the clients' user and topics, and samples the nodes."""

import json
import os
import secrets
import subprocess
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from confluent_kafka.admin import AdminClient
from events import (
    AVRO,
    COMPACTED,
    FORBIDDEN,
    NODES,
    NUMBERS,
    PARTITIONS,
    WITH_RETENTION,
    Event,
    Plan,
)
from record_rules import SHARE
from run_rules import MIB, ROLES

USER = "soak"
TIMEOUT_S = 120
# A node has one of ROLES if it leads a partition of that role's topic that has records.
ROLE_TOPICS = (NUMBERS, "__consumer_offsets", "__transaction_state", "__share_group_state")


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
    }


def read_properties(path: Path) -> dict[str, Any]:
    return dict(line.split("=", 1) for line in path.read_text().splitlines() if not line.startswith("#"))


def disk_use(data: Path) -> Counter[str]:
    """The allocated bytes of each topic and each other directory of a running node."""
    sizes: Counter[str] = Counter()
    for parent, _, names in os.walk(data):
        for name in names:
            with suppress(FileNotFoundError):
                sizes[os.path.basename(parent).rsplit("-", 1)[0]] += (
                    os.stat(f"{parent}/{name}").st_blocks * 512
                )
    return sizes


class Cluster:
    """Three nodes on the default ports, so it needs its own network namespace."""

    def __init__(self, binary: Path, directory: Path, plan: Plan) -> None:
        self.binary, self.directory, self.data = binary, directory, directory / "cluster"
        self.security = self.data / "security"
        command = [str(binary), "local", "--secure", f"--data={self.data}"]
        command += [f"--set={key}={value}" for key, value in settings(plan).items()]
        with (directory / "nodes.log").open("w") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env={"TIDEMARK_LOG": "info"})
        self.pids: dict[int, int] = {}
        deadline = time.monotonic() + TIMEOUT_S
        while len(self.pids) < len(NODES):
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"the cluster did not start; see {log.name}")
            time.sleep(1)
            with suppress(RuntimeError):
                self.pids = self.running()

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

    def running(self) -> dict[int, int]:
        nodes = json.loads(self.run("local", "status", "--output=json", f"--data={self.data}"))
        return {node["node"]: node["pid"] for node in nodes if node["state"] == "running"}

    def prepare(self) -> None:
        """Creates the topics, and a user with ACLs for the prefix `soak-`. Writes that user's properties."""
        password = secrets.token_hex(16)
        self.run("users", "create", USER, "--password-stdin", stdin=password)
        for command in (
            f"acls add {USER} --prefixed --producer --topic soak- --transactional-id soak-",
            f"acls add {USER} --prefixed --consumer --topic soak- --group soak-",
            f"acls add {USER} --prefixed --operation delete --operation describe-configs --topic soak-streams-",
            f"topics create {FORBIDDEN} {' '.join(topic for topic in WITH_RETENTION if topic != AVRO)}",
            f"topics create {AVRO} --set tidemark.value.schema.validation=payload",
            f"topics create {COMPACTED} --set cleanup.policy=compact --set min.cleanable.dirty.ratio=0.1",
            f"configs set --group {SHARE} share.auto.offset.reset=earliest",
        ):
            self.run(*command.split())
        module = "org.apache.kafka.common.security.scram.ScramLoginModule"
        for suffix, login in (
            (
                "properties",
                {"sasl.jaas.config": f'{module} required username="{USER}" password="{password}";'},
            ),
            ("kcat.conf", {"sasl.username": USER, "sasl.password": password}),
        ):
            properties = read_properties(self.security / f"admin.{suffix}") | login
            lines = [f"{key}={value}\n" for key, value in properties.items()]
            (self.directory / f"client.{suffix}").write_text("".join(lines))

    def check_running(self) -> None:
        if exited := self.pids.items() - self.running().items():
            raise RuntimeError(f"node {min(exited)[0]} exited by itself")

    def kill(self, node: int) -> None:
        self.check_running()
        self.run("local", "kill", str(node), f"--data={self.data}")
        del self.pids[node]

    def start(self, node: int) -> None:
        self.run("local", "start", str(node), f"--data={self.data}")
        self.pids[node] = self.running()[node]

    def stop(self) -> None:
        self.check_running()
        self.process.terminate()
        if code := self.process.wait(TIMEOUT_S):
            raise RuntimeError(f"tidemark local exited with code {code}")

    def resources(self) -> Iterator[Event]:
        """One sample of each resource of each running node."""
        self.check_running()
        for node, pid in self.pids.items():
            name = f"node-{node}"
            status = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
            kib = sum(int(status[field].split()[0]) for field in ("RssAnon", "VmSwap"))
            yield Event(name, "memory", number=kib * 1024)
            yield Event(name, "threads", number=int(status["Threads"]))
            yield Event(name, "descriptors", number=len(os.listdir(f"/proc/{pid}/fd")))
            sizes = disk_use(self.data / name)
            yield Event(name, "disk", number=sizes.total(), detail=json.dumps(sizes, sort_keys=True))

    def roles(self) -> Iterator[Event]:
        """For how many partitions each node has each role."""
        admin = AdminClient(read_properties(self.security / "admin.kcat.conf"))
        topics = admin.list_topics(timeout=TIMEOUT_S).topics
        for role, topic in zip(ROLES, ROLE_TOPICS, strict=True):
            partitions = topics[topic].partitions.values() if topic in topics else []
            leaders = [p.leader for p in partitions if self.has_records(p.leader, f"{topic}-{p.id}")]
            for node in NODES:
                yield Event(f"node-{node}", role, number=leaders.count(node))

    def has_records(self, node: int, partition: str) -> bool:
        for segment in self.data.glob(f"node-{node}/{partition}/*.log"):
            with suppress(FileNotFoundError):
                if segment.stat().st_size:
                    return True
        return False
