"""Runs all workloads on three secured nodes, with kills and moves. See `cargo xtask chaos soak`.

The run has its own network and process namespaces, so all its processes end when the driver does.
"""

# The nodes use SASL_SSL, SCRAM and ACLs. The Java client, Kafka Streams and confluent-kafka use transactions,
# all four types of group, validated schemas and compaction, at under 200 records per second. Retention is
# five minutes, and the journal and the tail cache are small, so that they fill early.
#
# About once a minute, node 2 or 3 is killed for up to 25 s. Node 1 keeps running, so that it can show a leak.
# Once it is the active controller, no controller fails over.
#
# Three features must make progress under those kills:
#
# - Log directories: Just before each kill, the soak starts to move four replicas of each node to its other
#   directory. Each node must complete a move in every five minutes.
# - Tiered storage: Three topics share a file:// store, and consumers read their records again after the local
#   retention. In the second half of the run, each node must copy and serve remote segments, and node 1 must
#   delete some.
# - The balancer: After each restart, the soak reassigns a tiered topic with two replicas to nodes 2 and 3.
#   The balancer must move a replica back to node 1 in every five minutes.

import argparse
import os
import random
import subprocess
import sys
import time
import traceback
from collections.abc import Iterable
from pathlib import Path

import sampler
import verdict
from events import (
    NEVER_KILLED,
    NODES,
    PARTITIONS,
    TRANSACTION_SIZE,
    Event,
    History,
    Plan,
    Recorder,
    read_events,
)
from moves import Moves
from record_rules import lost
from run_rules import unfinished
from secured_cluster import Cluster

SOURCES = Path(__file__).resolve().parent
UNSHARE = ["unshare", "--map-root-user", "--net", "--pid", "--kill-child", "--mount-proc"]
JVM_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m"]
SAMPLE_INTERVAL_S = 5
HEAP_INTERVAL_S = 20
# The time from a restart to the reassignment that gives the balancer work.
UNBALANCE_DELAY_S = 10
CATCH_UP_TIMEOUT_S = 240
# On a busy machine, retention first deletes a segment after about three minutes.
MINUTES_MIN = 4


class Driver:
    """Controls the nodes and the two client processes."""

    def __init__(self, directory: Path, plan: Plan, cluster: Cluster) -> None:
        self.directory, self.plan, self.cluster = directory, plan, cluster
        self.record = Recorder(directory / "driver.tsv")
        self.clients: dict[str, subprocess.Popen[bytes]] = {}
        self.moves = Moves(cluster, self.record, plan.seed)
        self.next_heap_sample = time.monotonic()

    def record_all(self, events: Iterable[Event]) -> None:
        for event in events:
            self.record(event)

    def start_clients(self, jars: Path) -> None:
        classes = self.directory / "classes"
        javac = ["javac", *(f"-J{option}" for option in JVM_OPTIONS), "-proc:none", "-cp", f"{jars}/*"]
        subprocess.run([*javac, "-d", classes, *SOURCES.glob("*.java")], check=True)
        java = ["java", *JVM_OPTIONS, f"-Dpartitions={PARTITIONS}", f"-Dtransaction.size={TRANSACTION_SIZE}"]
        for name, command in (
            ("java", [*java, "-cp", f"{classes}:{jars}/*", "soak.Clients"]),
            ("librdkafka", [sys.executable, "-B", str(SOURCES / "librdkafka_clients.py")]),
        ):
            with (self.directory / f"{name}.log").open("w") as log:
                self.clients[name] = subprocess.Popen(
                    command, cwd=self.directory, stdin=subprocess.PIPE, stdout=log, stderr=log
                )

    def start_balancer(self) -> None:
        """The node that is never killed must keep its roles, so the balancer may not move their leaders."""
        for topic in sampler.ROLE_TOPICS:
            self.cluster.exclude_from_balancing(topic)
        self.cluster.run("configs", "set", "--broker-defaults", "tidemark.balancer.enable=true")

    def sample_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            time.sleep(min(left, SAMPLE_INTERVAL_S))
            self.record_all(sampler.resources(self.cluster))
            if time.monotonic() >= self.next_heap_sample:
                self.next_heap_sample = time.monotonic() + HEAP_INTERVAL_S
                self.record_all(sampler.allocations(self.cluster))
            self.moves.record_directory_moves()
            for name, client in self.clients.items():
                if client.poll() is not None:
                    raise RuntimeError(f"the {name} clients exited; see {name}.log")

    def kill_nodes(self) -> None:
        """Kills a node about once a minute. It restarts before or after its session timeout."""
        rng, end = random.Random(self.plan.seed), time.monotonic() + self.plan.seconds
        nodes: list[int] = []
        while True:
            up, down = rng.uniform(35, 65), rng.choice([0, 3, 12, 25])
            if time.monotonic() + up + down > end:
                break
            self.sample_for(UNBALANCE_DELAY_S)
            self.moves.unbalance()
            self.sample_for(up - UNBALANCE_DELAY_S)
            self.moves.record_balancer_moves()
            self.record_all(sampler.roles(self.cluster))
            self.record_all(sampler.metrics(self.cluster))
            nodes = nodes or rng.sample([node for node in NODES if node != NEVER_KILLED], len(NODES) - 1)
            node = nodes.pop()
            # The node to kill comes last, so that its moves may still be running.
            for broker in (*(other for other in NODES if other != node), node):
                self.moves.start_directory_moves(broker)
            self.cluster.kill(node)
            self.record(Event("driver", "killed", number=node))
            print(f"{end - time.monotonic():5.0f} s left: killed node {node} for {down} s", flush=True)
            self.sample_for(down)
            self.cluster.start(node)
            self.record(Event("driver", "restarted", number=node))
        self.sample_for(end - time.monotonic())
        self.record_all(sampler.metrics(self.cluster))

    def catch_up(self) -> None:
        """Stops the producers, and waits for the readers. After a timeout, the verdict lists the losses."""
        for client in self.clients.values():
            assert client.stdin
            client.stdin.close()
        deadline, complete = time.monotonic() + CATCH_UP_TIMEOUT_S, False
        while not complete and time.monotonic() < deadline:
            self.sample_for(15)
            history = History(read_events(self.directory))
            complete = not any(unfinished(history)) and not any(lost(history))

    def run(self) -> None:
        self.record(Event("driver", "began"))
        try:
            self.kill_nodes()
            self.record(Event("driver", "ended"))
            self.catch_up()
            for client in self.clients.values():
                client.kill()
                client.wait()
            self.cluster.stop()
        except Exception as error:  # noqa: BLE001 (the stored history must have every failure)
            traceback.print_exc()
            self.record(Event("driver", "failed", detail=repr(error)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--jars", type=Path, required=True)
    parser.add_argument("--keep", type=Path, required=True)
    parser.add_argument("--minutes", type=float, required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if not arguments.minutes >= MINUTES_MIN:
        parser.error(f"--minutes must be at least {MINUTES_MIN}")
    if not arguments.in_namespace:
        os.execvp(UNSHARE[0], [*UNSHARE, sys.executable, "-B", *sys.argv, "--in-namespace"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    binary, directory = arguments.binary.resolve(), arguments.keep.resolve() / time.strftime("%Y%m%d-%H%M%S")
    version = subprocess.check_output([binary, "--version"], text=True).strip()
    plan = Plan(version, arguments.seed, arguments.minutes * 60)
    directory.mkdir(parents=True)
    plan.save(directory)
    print(f"{version}, seed {plan.seed}. To compute the verdict again:")
    print(f"    python3 -B {SOURCES / 'verdict.py'} {directory}", flush=True)
    cluster = Cluster(binary, directory, plan)
    cluster.prepare()
    driver = Driver(directory, plan, cluster)
    driver.start_clients(arguments.jars.resolve())
    driver.start_balancer()
    driver.run()
    return verdict.report(directory)


if __name__ == "__main__":
    sys.exit(main())
