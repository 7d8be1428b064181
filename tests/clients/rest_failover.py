"""Produces and consumes through nodes 1 and 2 while the test kills node 3, which leads one partition. Then
checks what only a dead broker shows: a reassignment that stays in progress, and a partition without a leader."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from checks import equal, topic, until
from kafka import KafkaAdminClient, TopicPartition
from rest_client import Instance, Node, fields, native_read, next_event, nodes

BATCH = 30


def create_on_nodes_1_and_3(node: Node) -> str:
    """A topic with one replica of each partition, and a group with the same name that has read it."""
    name = topic("unreplicated")
    body = {"topic_name": name, "replicas_assignments": {"0": [1], "1": [3]}}
    node.call("POST", f"{node.cluster()}/topics", body).json(201)
    node.commit(name, name, {0: 1, 1: 1})
    return name


def check_without_node_3(node: Node, name: str) -> None:
    cluster = node.cluster()
    partitions, group = f"{cluster}/topics/{name}/partitions", f"{cluster}/consumer-groups/{name}"
    until(lambda: len(node.get(f"{cluster}/brokers")["data"]) == 2 or None, "a fenced broker")
    equal(node.get(f"{group}/lags/{name}/partitions/0")["lag"], 0, "the lag on a live broker")
    for path in [f"{group}/lag-summary", f"{group}/lags", f"{partitions}/1/offset"]:
        equal(node.call("GET", path).error(), (500, 50003), path)

    admin, moved = KafkaAdminClient(bootstrap_servers=node.address), TopicPartition(name, 0)
    equal(admin.alter_partition_reassignments({moved: [3]}), {moved: None}, "the start of the reassignment")
    admin.close()
    every = node.get(cluster)["partition_reassignments"]
    [found] = until(lambda: node.visit(every)["data"] or None, "the reassignment")
    equal(fields(found, "kind topic_name partition_id adding_replicas removing_replicas"),
          ["KafkaReassignment", name, 0, [3], [1]], "the reassignment")
    equal(node.visit(found["metadata"]), found, "the reassignment at its own URL")
    equal(node.get(f"{partitions}/-/reassignment")["data"], [found], "the topic's reassignments")
    equal(node.get(f"{cluster}/topics/other/partitions/-/reassignment")["data"], [], "another topic")
    equal(node.call("GET", f"{partitions}/1/reassignment").error(), (404, 404), "another partition")


def main(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    name, unreplicated = first.create("failover", 3), create_on_nodes_1_and_3(first)
    assert 3 in [partition["leader"] for partition in first.get(f"/topics/{name}/partitions")]
    instance, events = Instance(second, topic("group")), first.follow(f"/topics/{name}/records")
    instance.post("/subscription", {"topics": [name]})
    next_event(events)
    killed = Event()

    def produce() -> int:
        """Record n must get offset n // 3 of partition n % 3, so a duplicate or a reordering fails."""
        count = after_kill = 0
        while after_kill < 5:
            after_kill += killed.is_set()
            numbers = range(count, count + BATCH)
            offsets = first.produce(name, [{"value": n, "partition": n % 3} for n in numbers]).json()["offsets"]
            equal([one["offset"] for one in offsets], [n // 3 for n in numbers], "offsets")
            count += BATCH
        return count

    with ThreadPoolExecutor() as pool:
        producing = pool.submit(produce)
        try:
            consumed = instance.read(BATCH)
            print("kill node 3", flush=True)
            sys.stdin.readline()
        finally:
            killed.set()
        count = producing.result()
    consumed += instance.read(count - len(consumed))
    followed = [json.loads(next_event(events)["data"]) for _ in range(count)]
    ranged = second.get(f"/topics/{name}/records")
    for partition in range(3):
        expected = list(range(partition, count, 3))
        equal([int(one.value()) for one in native_read(addresses, name, partition)], expected, "librdkafka")
        for what, records in [("the instance", consumed), ("the events", followed), ("the range", ranged)]:
            equal([one["value"] for one in records if one["partition"] == partition], expected, what)
    instance.post("/offsets", b"", 200)
    check_without_node_3(first, unreplicated)
    print(f"{count} records")


if __name__ == "__main__":
    main(sys.argv[1])
