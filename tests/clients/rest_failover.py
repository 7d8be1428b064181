"""Produces and consumes through nodes 1 and 2 while the test kills node 3, which leads one partition."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from checks import equal, topic
from rest_client import Instance, native_read, next_event, nodes

BATCH = 30


def main(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    name = first.create("failover", 3)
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
    print(f"{count} records")


if __name__ == "__main__":
    main(sys.argv[1])
