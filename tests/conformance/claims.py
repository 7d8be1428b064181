"""claims.py CLIENT BOOTSTRAP: the claims of checks.mjs, of one of python_clients.py."""

import os
import random
import sys
import threading
import traceback

from python_clients import CLIENTS, Record

DEADLINE_S = 120


def fresh(stem):
    return f"{stem}-{os.getpid()}-{random.getrandbits(32):08x}"


class Topic:
    """A new topic, whose records are told by their numbers."""

    def __init__(self, client, stem, partitions):
        self.client, self.name, self.partitions = client, fresh(stem), partitions
        client.create(self.name, partitions)

    def record(self, n):
        return Record(n % self.partitions, b"k%d" % n, b"v%d" % n, [("n", b"%d" % n)])

    def producer(self, codec=None):
        send = self.client.producer(self.name, codec)
        return lambda numbers: [send(self.record(n)) for n in numbers]

    def gives(self, group, numbers, what):
        """A new member of the group gets just these: whole, once, and those of a partition in their order."""
        got = sorted(self.client.read(self.name, group, len(numbers)), key=lambda record: record.partition)
        wanted = sorted(map(self.record, numbers), key=lambda record: record.partition)
        assert got == wanted, f"{what}: got {len(got)}, {str(got)[:300]}, wanted {len(wanted)}, {str(wanted)[:300]}"


def records_come_back_as_they_were_sent(client):
    topic = Topic(client, "whole", 3)
    topic.producer()(range(45))
    topic.producer("gzip")(range(45, 90))
    topic.gives(fresh("g"), range(90), "records")


def a_group_goes_on_where_it_committed(client):
    topic, group = Topic(client, "resumed", 1), fresh("g")
    send = topic.producer()
    send(range(50))
    topic.gives(group, range(50), "the first member")
    send(range(50, 80))
    topic.gives(group, range(50, 80), "the second member")


def what_is_acknowledged_is_there_after_restarts(client):
    topic, group = Topic(client, "restarted", 2), fresh("g")
    send = topic.producer()
    send(range(20))
    topic.gives(group, range(20), "before")
    print("restart", flush=True)
    restart = threading.Thread(target=sys.stdin.readline)
    restart.start()
    sent = 20
    while restart.is_alive() or sent < 60:
        send([sent])
        sent += 1
    topic.gives(group, range(20, sent), "after")


def give_up(*_):
    # A client that waits in C lets no exception through.
    print(f"FAILED: a claim takes more than {DEADLINE_S} s", flush=True)
    os._exit(1)


def main(client):
    passed = failed = 0
    for claim in [
        records_come_back_as_they_were_sent,
        a_group_goes_on_where_it_committed,
        what_is_acknowledged_is_there_after_restarts,
    ]:
        deadline = threading.Timer(DEADLINE_S, give_up)
        deadline.start()
        try:
            claim(client)
            passed += 1
            print(f"ok {claim.__name__}", flush=True)
        except Exception:
            failed += 1
            print(f"FAILED {claim.__name__}: {traceback.format_exc()!r}"[:1500], flush=True)
        deadline.cancel()
    print(f"{passed} passed, {failed} failed", flush=True)
    # A thread may still wait for standard input.
    os._exit(1 if failed else 0)


main(CLIENTS[sys.argv[1]](sys.argv[2]))
