"""Checks Confluent's REST v2 and v3. The argument lists the addresses of three nodes."""

import json
from typing import Any

from checks import check, equal, main, topic, until
from kafka.partitioner.default import murmur2
from rest_client import V2, Instance, native_read, nodes

AVRO = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"}, {"name": "note", "type": ["null", "string"]}]})
SCHEMAS = {
    "avro": (AVRO, {"id": 1, "note": {"string": "a"}}),
    "protobuf": ('syntax = "proto3"; message Order { int32 id = 1; string note = 2; }', {"id": 1, "note": "a"}),
    "jsonschema": ('{"type": "object", "properties": {"id": {"type": "integer"}}}', {"id": 1, "note": "a"}),
}


def values(records: list[Any]) -> list[Any]:
    return [record["value"] for record in records]


@check
def v2_describes_topics(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("described", 2, {"retention.ms": "1234567"})
    equal(node.get("/brokers"), {"brokers": [1, 2, 3]}, "brokers")
    assert name in node.get("/topics")
    described = node.get(f"/topics/{name}")
    equal(described["configs"]["retention.ms"], "1234567", "config")
    equal(node.get(f"/topics/{name}/partitions"), described["partitions"], "partitions")
    equal(sorted(one["leader"] for one in described["partitions"][1]["replicas"]), [False, False, True], "leaders")
    node.produce(name, [{"value": 1, "partition": 1}] * 3).json()
    equal(node.get(f"/topics/{name}/partitions/1/offsets"), {"beginning_offset": 0, "end_offset": 3}, "offsets")
    for path, code in [("missing", 40401), (f"{name}/partitions/2", 40402), (f"{name}/partitions/x", 404)]:
        equal(node.call("GET", f"/topics/{path}").error(), (404, code), path)
    equal(node.produce(name, [{"value": 1}, {"partition": 2}]).error(), (404, 40402), "a missing partition")


@check
def v2_partitions_keys_as_the_java_client(addresses: str) -> None:
    node = nodes(addresses)[0]
    name, keys = node.create("keyed", 5), [{"k": f"é{n}"} for n in range(50)]
    stored = [json.dumps(key, separators=(",", ":"), ensure_ascii=False).encode() for key in keys]
    offsets = node.produce(name, [{"key": key} for key in keys]).json()["offsets"]
    equal([one["partition"] for one in offsets], [(murmur2(key) & 0x7FFFFFFF) % 5 for key in stored], "partitions")
    found = [(message.key(), message.value()) for message in native_read(addresses, name)]
    equal(found, [(key, None) for key, one in zip(stored, offsets) if one["partition"] == 0], "partition 0")


@check
def v2_reports_a_rejected_record_with_an_error_status(addresses: str) -> None:
    node = nodes(addresses)[1]
    name = node.create("small", 1, {"max.message.bytes": "2000"})
    records = [{"value": "a" * 500}] * 10 + [{"value": "a" * 3000}, {"value": "last"}]
    offsets = node.produce(name, records).json(422)["offsets"]
    equal([one["error_code"] for one in offsets], [None] * 10 + [50002, None], "error codes")
    equal([one["offset"] for one in offsets], [*range(10), None, 10], "offsets")
    equal(len(native_read(addresses, name)), 11, "records in the log")


@check
def v2_round_trips_every_format(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    formats: dict[str, tuple[str | None, Any]] = {"binary": (None, "AP8="), "json": (None, [1.5, "x"]), **SCHEMAS}
    for embedded, (schema, value) in formats.items():
        name = topic(embedded)
        schema_id = first.produce(name, [{"value": value}], embedded, value_schema=schema).json()["value_schema_id"]
        second.produce(name, [{"value": value}], embedded, value_schema_id=schema_id).json()
        if schema:
            equal(native_read(addresses, name)[0].value()[:5], b"\0" + schema_id.to_bytes(4, "big"), "the prefix")
            bad = first.produce(name, [{"value": value}, {"value": {"id": "x"}}], embedded, value_schema_id=schema_id)
            equal(bad.error(), (400, 400), "a value that does not fit")
        instance = Instance(second, topic("group"), embedded)
        instance.post("/assignments", {"partitions": [{"topic": name, "partition": 0}]})
        expected = [{"topic": name, "key": None, "value": value, "partition": 0, "offset": at} for at in (0, 1)]
        equal(instance.read(2), expected, embedded)
        instance.close()


@check
def v2_commits_only_delivered_records_and_seeks(addresses: str) -> None:
    node = nodes(addresses)[2]
    name, instance = node.create("positions"), Instance(node, topic("group"), auto_commit=False)
    at = {"topic": name, "partition": 0}
    node.produce(name, [{"value": n} for n in range(10)]).json()
    node.produce(name, [{"value": "eyE="}, {"value": "MTE="}], "binary").json()
    instance.post("/subscription", {"topics": [name]})
    equal(values(until(lambda: instance.poll("max_bytes=3").json() or None, "records")), [0, 1, 2], "max_bytes")

    def committed() -> Any:
        return node.call("GET", f"{instance.path}/offsets", {"partitions": [at]}, V2).json()["offsets"]

    equal(committed(), [], "before a commit")
    instance.post("/offsets", b"", 200)
    equal(committed(), [{**at, "offset": 3, "metadata": ""}], "the position")
    instance.post("/offsets", {"offsets": [{**at, "offset": 6, "metadata": "m"}]}, 200)
    equal(committed(), [{**at, "offset": 7, "metadata": "m"}], "an explicit offset")
    equal(values(instance.read(7)), list(range(3, 10)), "the records before one that is not JSON")
    equal(instance.poll().error(), (408, 40801), "the record that is not JSON")
    instance.post("/positions", {"offsets": [{**at, "offset": 11}]})
    equal(values(instance.read(1)), [11], "after a seek")
    instance.post("/positions/beginning", {"partitions": [at]})
    equal(values(instance.read(10))[0], 0, "at the beginning")
    instance.post("/positions/end", {"partitions": [at]})
    node.produce(name, [{"value": "new"}]).json()
    equal(values(instance.read(1)), ["new"], "at the end")


@check
def v2_instances_share_a_group_and_follow_a_pattern(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    stem, group = topic("pattern"), topic("group")
    name, a, b = first.create(stem, 2), Instance(first, group), Instance(second, group)
    first.produce(name, [{"value": n, "partition": n % 2} for n in range(4)]).json()
    a.post("/subscription", {"topic_pattern": f"{stem}.*"})
    equal(sorted(values(a.read(4))), [0, 1, 2, 3], "the only member")
    b.post("/subscription", {"topics": [name]})

    def is_balanced() -> bool | None:
        equal(a.poll().json() + b.poll().json(), [], "auto-committed records")
        return all(len(one.node.get(f"{one.path}/assignments")["partitions"]) == 1 for one in (a, b)) or None

    until(is_balanced, "one partition each")
    first.produce(name, [{"value": n, "partition": n % 2} for n in (4, 5)]).json()
    equal(sorted(values(a.read(1) + b.read(1))), [4, 5], "two members")
    b.close()
    first.produce(first.create(stem), [{"value": "later"}]).json()
    equal(values(a.read(1)), ["later"], "a topic that was created later")
    equal(len(first.get(f"{a.path}/subscription")["topics"]), 2, "the matching topics")


@check
def v3_administers_a_topic(addresses: str) -> None:
    node = nodes(addresses)[1]
    cluster, name = node.cluster(), node.create("administered")
    path = f"{cluster}/topics/{name}"
    brokers = node.get(f"{cluster}/brokers")["data"]
    equal(",".join(f"{broker['host']}:{broker['port']}" for broker in brokers), addresses, "brokers")
    equal(node.get(f"{cluster}/brokers/3/configs")["data"][0]["broker_id"], 3, "another broker's configs")
    equal(node.call("POST", f"{cluster}/topics", {"topic_name": name}).error(), (400, 40002), "an existing topic")
    node.produce(name, [{"value": 1}]).json()
    equal(node.call("PATCH", path, {"partitions_count": 3}).json()["partitions_count"], 3, "partitions")
    node.produce(name, [{"value": 1, "partition": 2}]).json()
    leader = node.get(node.get(f"{path}/partitions/2")["leader"]["related"].removeprefix(f"http://{node.address}"))
    equal((leader["kind"], leader["is_leader"]), ("KafkaReplica", True), "the leader")
    assert leader["metadata"]["resource_name"].endswith(f"/topic={name}/partition=2/replica={leader['broker_id']}")
    config = f"{path}/configs/retention.ms"
    node.call("PUT", config, {"value": "7654321"}).json(204)
    until(lambda: node.get(config)["value"] == "7654321" or None, "the new value")
    node.call("POST", f"{path}/configs:alter", {"data": [{"name": "retention.ms", "operation": "DELETE"}]}).json(204)
    until(lambda: node.get(config)["is_default"] or None, "the default")
    equal(node.call("PUT", config, {"value": "x"}).error(), (400, 40002), "an invalid value")
    equal(node.call("GET", "/v3/clusters/other/topics").error(), (404, 404), "another cluster")
    node.call("DELETE", path).json(204)
    equal(node.call("DELETE", path).error(), (404, 40403), "a deleted topic")


@check
def v3_produces_one_record_or_a_stream(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("streamed")
    path = f"{node.cluster()}/topics/{name}/records"
    record = {"key": {"type": "STRING", "data": "k"}, "value": {"type": "AVRO", "schema": '"int"', "data": 1},
              "headers": [{"name": "h", "value": "dg=="}], "timestamp": "2025-01-31T12:00:00.250Z"}
    report = node.call("POST", path, record).json()
    equal((report["error_code"], report["offset"], report["timestamp"]), (200, 0, record["timestamp"]), "the report")
    equal((report["key"], report["value"]["subject"]), ({"type": "STRING", "size": 1}, f"{name}-value"), "its data")
    message = native_read(addresses, name)[0]
    equal((message.headers(), message.timestamp()[1]), ([("h", b"v")], 1738324800250), "the record")
    equal(node.call("POST", path, {"value": {"data": "x"}}).error(), (400, 400), "a value that does not fit")
    many = node.call("POST", path, b'{"value": {"data": 2}}' * 2000)
    equal([json.loads(line)["offset"] for line in many.text.splitlines()], list(range(1, 2001)), "many records")

    connection = node.connect()
    connection.putrequest("POST", path)
    connection.putheader("Transfer-Encoding", "chunked")
    connection.endheaders()
    stream = connection.getresponse()
    for data, code in [(b"3", 200), (b'"x"', 400), (b"4", 200)]:
        for piece in (b'{"value": {"da', b'ta": %s}}' % data):
            connection.send(b"%x\r\n%s\r\n" % (len(piece), piece))
        equal(json.loads(stream.readline())["error_code"], code, "a line before the request ends")
    connection.send(b"0\r\n\r\n")
    equal(stream.read(), b"", "the end of the stream")


if __name__ == "__main__":
    main()
