"""Samples the nodes' resources, metrics and roles."""

import json
import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import heap
from events import NEVER_KILLED, NODES, NUMBERS, Event
from run_rules import ROLES, TIERING_COUNTERS
from secured_cluster import Cluster

# A node has one of ROLES if it leads a partition of that role's topic that has records.
ROLE_TOPICS = (NUMBERS, "__consumer_offsets", "__transaction_state", "__share_group_state")


def disk_use(directories: list[Path]) -> Counter[str]:
    """The allocated bytes of each topic and each other directory of a running node."""
    sizes: Counter[str] = Counter()
    for directory in directories:
        for parent, _, names in os.walk(directory):
            topic = re.sub(r"-\d+(\..*)?$", "", os.path.basename(parent))
            for name in names:
                with suppress(FileNotFoundError):
                    sizes[topic] += os.stat(f"{parent}/{name}").st_blocks * 512
    return sizes


def resources(cluster: Cluster) -> Iterator[Event]:
    """One sample of each resource of each running node."""
    cluster.check_running()
    for node, server in cluster.running.items():
        name, proc = f"node-{node}", Path(f"/proc/{server.process.pid}")
        status = dict(line.split(":", 1) for line in (proc / "status").read_text().splitlines())
        kib = sum(int(status[field].split()[0]) for field in ("RssAnon", "VmSwap"))
        yield Event(name, "memory", number=kib * 1024)
        yield Event(name, "threads", number=int(status["Threads"]))
        yield Event(name, "descriptors", number=len(os.listdir(proc / "fd")))
        sizes = disk_use(cluster.log_dirs(node))
        yield Event(name, "disk", number=sizes.total(), detail=json.dumps(sizes, sort_keys=True))


def allocations(cluster: Cluster) -> Iterator[Event]:
    """The heap of the node that is never killed. The detail has the bytes of each block size."""
    if sizes := heap.allocated(cluster.running[NEVER_KILLED].process.pid):
        detail = json.dumps(sizes, sort_keys=True)
        yield Event(f"node-{NEVER_KILLED}", "heap", number=sizes.total(), detail=detail)


def metrics(cluster: Cluster) -> Iterator[Event]:
    """Each node's metrics, summed over all labels except that of a memory pool."""
    for node in cluster.running:
        totals: dict[str, float] = defaultdict(float)
        page = cluster.get(node, "/metrics")
        for name, value in re.findall(r'^(tidemark_\w+(?:{pool="\w+"})?).* (\S+)$', page, re.MULTILINE):
            totals[name] += float(value)
        yield Event(f"node-{node}", "metrics", detail=json.dumps(totals))
        yield from (Event(f"node-{node}", name, number=int(totals[name])) for name in TIERING_COUNTERS)


def roles(cluster: Cluster) -> Iterator[Event]:
    """For how many partitions each node has each role."""
    topics = cluster.topics()
    for role, topic in zip(ROLES, ROLE_TOPICS, strict=True):
        partitions = topics[topic].partitions.values() if topic in topics else []
        leaders = [p.leader for p in partitions if has_records(cluster, p.leader, f"{topic}-{p.id}")]
        for node in NODES:
            yield Event(f"node-{node}", role, number=leaders.count(node))


def has_records(cluster: Cluster, node: int, partition: str) -> bool:
    for directory in cluster.log_dirs(node):
        for segment in directory.glob(f"{partition}/*.log"):
            with suppress(FileNotFoundError):
                if segment.stat().st_size:
                    return True
    return False
