"""Checks that REST has the rights of its user. The argument is a SASL_PLAINTEXT listener of a secured cluster,
on which alice may use only the topics and groups whose names begin with `alice-`."""

import base64

from checks import check, equal, main, topic, until
from rest_client import Instance, Node


def alice(address: str) -> Node:
    return Node(address, {"Authorization": "Basic " + base64.b64encode(b"alice:alice-secret").decode()})


@check
def allowed_topic_is_usable_on_all_leaders(address: str) -> None:
    node = alice(address)
    name = node.create("alice-rest", 3)
    node.produce(name, [{"value": n, "partition": n} for n in range(3)]).json()
    equal(node.get(f"/topics/{name}/records?metadata=none"), [0, 1, 2], "the range")
    allowed, denied = Instance(node, topic("alice-group")), Instance(node, "bob-group")
    for instance in (allowed, denied):
        instance.post("/subscription", {"topics": [name]})
    equal(len(allowed.read(3)), 3, "records")
    reply = until(lambda: reply if (reply := denied.poll()).status != 200 else None, "a denial")
    equal(reply.error(), (403, 40301), "a denied group")


@check
def denied_topic_is_denied_on_every_route(address: str) -> None:
    node = alice(address)
    instance = Instance(node, topic("alice-group"))
    instance.post("/assignments", {"partitions": [{"topic": "bob", "partition": 0}]})
    replies = [
        node.produce("bob", [{"value": 1}]),
        node.produce("bob", [{"value": 1}], "avro", value_schema='"int"'),
        node.call("POST", "/topics/bob/records", [1]),
        node.call("GET", "/topics/bob/records"),
        node.call("GET", "/topics/bob/records?format=sse"),
        node.call("GET", "/topics/bob"),
        node.call("POST", f"{node.cluster()}/topics", {"topic_name": "bob"}),
        node.call("POST", f"{node.cluster()}/topics/bob/records", {}),
        instance.poll("timeout=5000"),
    ]
    equal([reply.error() for reply in replies], [(403, 40301)] * len(replies), "the errors")
    equal(Node(address).call("GET", "/topics").status, 401, "without a login")


if __name__ == "__main__":
    main()
