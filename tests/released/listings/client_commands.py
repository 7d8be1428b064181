"""Runs every command that prints JSON on a populated cluster, and lists its fields and its exit code."""

import json
import re
from functools import partial
from typing import Any

from cluster.client import NotReadyError, equal, retry
from content import groups, schemas
from content.manifest import Writer, batch_of

from listings.json_fields import documents, empty_arrays, fields
from listings.program import NODE, Program

# Arrays that may stay empty, so that their elements are not listed. Every other array must have an element in
# some run.
MAY_BE_EMPTY = (
    "lagging_controllers",
    "not_open",
    "other_replicas",
    "partitions[].transactions",
    "tasks.standby",
    "warmup_tasks",
)
# The commands that take no broker's address.
WITHOUT_CLUSTER = ("local", "log", "profiles")


class Runs:
    """Runs commands against node 1, and collects the lines of both listings."""

    def __init__(self, program: Program, writer: Writer) -> None:
        self.program, self.writer, self.client = program, writer, writer.client
        self.fields: set[str] = set()
        self.exit_codes: set[str] = set()

    def run(self, command: str, arguments: str = "", case: str = "", stdin: str = "") -> list[Any]:
        """Runs a command and returns its documents. `case` names a variant that is listed separately."""
        options = "" if command.startswith(WITHOUT_CLUSTER) else f"-b {self.client.addresses[1]}"
        options += "" if "--format" in arguments else " --output json"
        result = self.program.run(f"{command} {arguments} {options}", stdin, TIDEMARK_CONFIG_DIR="config")
        source = f"tidemark {command} ({case})" if case else f"tidemark {command}"
        if result.returncode != 0 and not case:
            print(f"{source} {arguments}: {result.stderr}")
        self.exit_codes.add(f"{source}: {result.returncode}")
        printed = list(documents(result.stdout))
        self.fields.update(line for document in printed for line in fields(source, document))
        return printed

    def change(self, command: str, arguments: str = "", case: str = "", stdin: str = "") -> None:
        """Like `run`, and then waits until every node has applied the command's metadata changes."""
        self.run(command, arguments, case, stdin)
        self.wait_for_metadata()

    def wait_for_metadata(self) -> None:
        """Changes a quota and waits until every node reports it. Nodes apply the metadata log in order."""
        value = self.writer.manifest.quotas.get("counter", {}).get("producer_byte_rate", 0) + 1
        self.writer.set_quota("counter", "producer_byte_rate", value)
        components = [{"entity_type": "client-id", "match_type": 0, "match": "counter"}]

        def attempt(node: int) -> None:
            entries = self.client.call(node, "DescribeClientQuotas", 0, components=components).entries
            equal([entry.values[0].value for entry in entries], [value], "the quota", NotReadyError)

        for node in self.client.nodes:
            retry(partial(attempt, node))


def records(runs: Runs) -> None:
    """`produce`, `consume` and `perf`."""
    runs.run("produce", "plain -p 0", stdin="value\n")
    runs.run("produce", "plain -p 0", "record too large", "x" * 300_000 + "\n")
    runs.run("consume", "plain -p 1 --from-beginning -e")
    runs.run(
        "consume",
        "plain -p 1 --from-beginning -e --format json --no-schema --print-key --print-offset",
        "--format",
    )
    runs.change("topics create", "perf --partitions 1")
    runs.run("perf produce", "perf -n 10")
    runs.run("perf consume", "perf")
    runs.run("perf latency", "perf -n 10")


def topics_and_configs(runs: Runs) -> None:
    """`topics` and `configs`."""
    runs.run("topics")
    runs.run("topics list")
    runs.run("topics create", "perf --if-not-exists", "exists")
    runs.run("topics describe", "plain")
    runs.run("topics describe", "missing", "unknown topic")
    runs.run("topics offsets", "plain --time 2024-01-01")
    runs.run("topics delete-records", "perf --all --execute")
    runs.change("topics add-partitions", "perf --total 2")
    runs.run("configs describe", "--topic plain")
    for action, value in [
        ("set", "=delete"),
        ("append", "=compact"),
        ("subtract", "=compact"),
        ("delete", ""),
    ]:
        runs.run(f"configs {action}", f"--topic perf cleanup.policy{value}")
    runs.change("topics delete", "perf")
    runs.run("topics delete", "perf --if-exists", "unknown topic")


def groups_of_each_type(runs: Runs) -> None:
    """`groups`."""
    runs.run("groups")
    runs.run("groups list")
    for group in runs.writer.manifest.members:
        runs.run("groups describe", group, group)
    groups.heartbeat(runs.client, "share", runs.writer.manifest.members["share"][0], -1)
    for case, group, topic in [("classic", "committed", "plain"), ("share", "share", groups.QUEUE)]:
        runs.run("groups reset", f"{group} --to-earliest --execute", case)
        runs.run("groups delete-offsets", f"{group} --topic {topic}", case)
    runs.run("groups delete", "aborted")


def transactions(runs: Runs) -> None:
    """`transactions`. Without partition verification, Produce version 9 leaves a hanging transaction."""
    runs.run("transactions")
    runs.run("transactions list", "--all")
    runs.run("transactions describe", "open-to-abort")
    runs.run("transactions abort", "open-to-abort --execute")
    runs.writer.create_other_topic("hanging", 1)
    runs.wait_for_metadata()
    batch = batch_of(["value"], (runs.client.new_producer_id(), 0))
    data = [{"name": "hanging", "partition_data": [{"index": 0, "records": batch.hex()}]}]
    request = {"transactional_id": "unknown", "acks": -1, "timeout_ms": 30_000, "topic_data": data}
    retry(lambda: runs.client.call_flexible(1, "Produce", 9, **request))
    runs.run("transactions find-hanging", "hanging")
    runs.run("transactions abort", "--topic hanging --partition 0 --start-offset 0 --execute", "hanging")


def security_and_quotas(runs: Runs) -> None:
    """`users`, `acls` and `quotas`."""
    for action in ("create", "update", "delete"):
        runs.change(f"users {action}", "carol")
    runs.run("users delete", "carol --if-exists", "unknown user")
    for action in ("add", "remove"):
        runs.change(f"acls {action}", "carol --producer --topic plain")
    runs.change("quotas set", "--user alice --client-id app producer_byte_rate=1000 request_percentage=50")
    runs.change("quotas set", "--ip 192.0.2.1 connection_creation_rate=10")
    for command in ("users", "acls", "quotas"):
        runs.run(command)
        runs.run(f"{command} list")
    runs.run("quotas delete", "--user alice --client-id app request_percentage")


def registry(runs: Runs) -> None:
    """`schemas`."""
    schema = schemas.avro("Other", schemas.ID)["schema"]
    runs.run("schemas register", "other -", stdin=schema)
    runs.run("schemas check", "other -", stdin=schema)
    runs.run("schemas check", "orders -", "incompatible", schema)
    runs.run("schemas list")
    runs.run("schemas list", "orders", "versions")
    runs.run("schemas show", "invoices")
    runs.run("schemas references", "invoices")
    runs.run("schemas references", "orders --version 1")
    runs.run("schemas config", "orders")
    runs.run("schemas mode", "json")
    runs.run("schemas delete", "other --version 1")


def plan(replicas: list[int]) -> str:
    """A reassignment plan for `hanging-0`, whose first replicas are 1, 2 and 3."""
    return json.dumps(
        {"version": 1, "partitions": [{"topic": "hanging", "partition": 0, "replicas": replicas}]}
    )


def healthy_cluster(runs: Runs) -> None:
    """`status`, `cluster`, and a reassignment that completes."""
    status = f"status -b {runs.client.addresses[1]}"
    retry(lambda: equal(runs.program.run(status).returncode, 0, "exit code of status", NotReadyError))
    for command in (
        "status",
        "local status",
        "cluster",
        "cluster brokers",
        "cluster health",
        "cluster quorum",
        "cluster features",
    ):
        runs.run(command)
    runs.run("cluster log-dirs", "--topic plain")
    runs.run("cluster set-feature", "transaction.version 2")
    runs.change("reassign start", "-", stdin=plan([2, 1]))
    runs.run("reassign wait", "-", stdin=plan([2, 1]))
    runs.run("reassign plan", "--drain-broker 1 --topic hanging")
    runs.change("cluster elect-leaders", "--topic hanging")


def stopped_node(runs: Runs) -> None:
    """The commands that need a stopped node. A reassignment to that node stays in progress."""
    runs.program.run("local stop 3").check_returncode()
    runs.client.nodes, runs.client.bootstrap = [1, 2], 1
    runs.client.wait_for_isr([1, 2])
    runs.wait_for_metadata()
    runs.run("status", case="unhealthy")
    runs.run("cluster health", case="unhealthy")
    runs.change("reassign start", "- --no-wait", "no wait", plan([2, 3]))
    runs.run("reassign list")
    runs.run("reassign throttle", "1MB")
    runs.run("reassign cancel", "--all")
    runs.run("cluster unregister", "3 --force")
    runs.change("cluster set-feature", "metadata.version 33")
    runs.run("cluster unregister-controller", "3 --force")


def profiles(runs: Runs) -> None:
    """`profiles`."""
    runs.run("profiles create", "dev -b 127.0.0.1:1")
    for action in ("use", "show"):
        runs.run(f"profiles {action}", "dev")
    runs.run("profiles list")
    runs.run("profiles delete", "dev")


def stored_files(runs: Runs) -> None:
    """`log`, on the directory of a stopped single node, before and after a bit changes in a batch."""
    program = runs.program.in_new_directory()
    with program.start(NODE) as node:
        brokers = f"-b {program.node_address()}"
        program.run(f"topics create stored --partitions 1 {brokers}").check_returncode()
        for value in ("first", "second", "third"):
            program.run(f"produce stored {brokers}", f"{value}\n").check_returncode()
        node.terminate()
        node.wait()
    data = program.directory / "data"
    segment = data / "stored-0" / f"{0:020}.log"
    runs.run("log dump", f"{segment} --records")
    runs.run("log verify", str(data))
    segment.write_bytes(segment.read_bytes().replace(b"second", b"Second"))
    runs.run("log verify", str(data), "corrupt")
    runs.run("log salvage", str(segment.parent), "preview")
    runs.run("log salvage", f"{segment.parent} --execute")


def run_all(program: Program, writer: Writer) -> Runs:
    """Runs all commands, and leaves node 3 stopped."""
    runs = Runs(program, writer)
    for step in (
        records,
        topics_and_configs,
        groups_of_each_type,
        transactions,
        security_and_quotas,
        registry,
        healthy_cluster,
        stopped_node,
        profiles,
        stored_files,
    ):
        step(runs)
    # Whether the stopped node is already reported as lagging differs between runs.
    runs.fields = {line for line in runs.fields if "lagging_controllers[]" not in line}
    return runs


def check_complete(lines: set[str], visible_commands: set[str]) -> None:
    """Checks that the runs cover each command with `--output json`, and an element of each of its arrays."""
    lines = {re.sub(r" \(.*?\):", ":", line) for line in lines}
    commands = {line.partition(":")[0] for line in visible_commands if line.endswith(": --output=json")}
    missing = {c for c in commands if f"{c}: $" not in lines and f"{c}: help" not in visible_commands}
    equal(missing, set(), "commands that client_commands.py does not run")
    empty = {array for array in empty_arrays(lines) if not array.endswith(MAY_BE_EMPTY)}
    equal(empty, set(), "arrays that are empty in every run")
