"""The registry's topic, its ACLs, and schema validation in produce.

The checks of `_schemas` each need a new broker. `subjects_follow_topic_acls` needs the cluster of
tests/security/server.properties, whose addresses are in the environment.
"""

import base64
import json
import os
import socket
import struct
import urllib.error
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from typing import Any

from checks import DEADLINE_S, check, equal, main, topic, until
from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka import admin as rd
from confluent_kafka.cimpl import NewPartitions, NewTopic
from kafka.record.default_records import DefaultRecordBatchBuilder

Record = tuple[bytes | None, bytes | None, list[tuple[str, bytes]]]

STRATEGY = "io.confluent.kafka.serializers.subject."
CHECK_IDS = {"confluent.value.schema.validation": "true"}
INVALID_RECORD, REQUEST_TIMED_OUT, STALE_BROKER_EPOCH = 87, 7, 77
CODECS = range(5)


def http(address: str, method: str, path: str, body: Any = None, user: str = "") -> tuple[int, Any]:
    headers = {"Content-Type": "application/vnd.schemaregistry.v1+json"}
    if user:
        headers["Authorization"] = "Basic " + base64.b64encode(f"{user}:{user}-secret".encode()).decode()
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://{address}{path}", data, headers, method=method)
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=DEADLINE_S) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def avro(name: str) -> str:
    fields = [{"name": "count", "type": "int"}]
    return json.dumps({"type": "record", "name": name, "fields": fields}, separators=(",", ":"))


def register(address: str, subject: str, name: str, user: str = "") -> int:
    status, body = http(address, "POST", f"/subjects/{subject}/versions", {"schema": avro(name)}, user)
    equal(status, 200, f"registering: {body}")
    return int(body["id"])


def framed(schema_id: int, payload: bytes = b"\x02") -> bytes:
    return struct.pack(">bi", 0, schema_id) + payload


def values(*all_values: bytes | None) -> list[Record]:
    return [(None, value, []) for value in all_values]


def create(address: str, name: str, config: dict[str, str], partitions: int = 1) -> str:
    admin = rd.AdminClient({"bootstrap.servers": address})
    admin.create_topics([NewTopic(name, partitions, 1, config=config)])[name].result(DEADLINE_S)
    return name


def has_topic(address: str) -> bool:
    return "_schemas" in rd.AdminClient({"bootstrap.servers": address}).list_topics(timeout=DEADLINE_S).topics


def produce(address: str, name: str, records: list[Record], codec: int = 0) -> tuple[int, dict[int, str]]:
    """Sends one batch in Produce version 8. Returns the error code and the record errors."""
    builder = DefaultRecordBatchBuilder(2, codec, False, -1, -1, -1, 1 << 30)
    for offset, (key, value, headers) in enumerate(records):
        builder.append(offset, None, key, value, headers)
    batch = bytes(builder.build())
    request = struct.pack(">hhihhhiih", 0, 8, 1, -1, -1, -1, 30_000, 1, len(name)) + name.encode()
    request += struct.pack(">iii", 1, 0, len(batch)) + batch
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as connection, connection.makefile("rb") as response:
        connection.sendall(struct.pack(">i", len(request)) + request)
        response.read(22 + len(name))
        code, count = struct.unpack(">h24xi", response.read(30))
        errors = {}
        for _ in range(count):
            index, length = struct.unpack(">ih", response.read(6))
            errors[index] = response.read(length).decode()
        return code, errors


def read(address: str, name: str, count: int) -> list[bytes | None]:
    consumer = Consumer({"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(name, 0, 0)])
    found = [until(lambda: consumer.poll(0.1), name).value() for _ in range(count)]
    consumer.close()
    return found


def schema_record(subject: str, schema_id: int, name: str) -> Record:
    key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
    value = {"subject": subject, "version": 1, "id": schema_id, "schema": avro(name), "deleted": False}
    return json.dumps(key).encode(), json.dumps(value).encode(), []


@check
def only_a_valid_write_creates_the_topic(address: str) -> None:
    equal(http(address, "GET", "/subjects"), (200, []), "subjects")
    equal(http(address, "GET", "/schemas/ids/1")[0], 404, "a schema")
    equal(http(address, "POST", "/subjects/a/versions", {"schema": "{"})[0], 422, "an invalid schema")
    equal(http(address, "DELETE", "/subjects/a")[0], 404, "a delete")
    equal(produce(address, create(address, "checked", CHECK_IDS), values(framed(1)))[0], INVALID_RECORD, "a record")
    equal(has_topic(address), False, "the topic exists")
    equal(register(address, "a", "A"), 1, "the first id")
    admin, resource = rd.AdminClient({"bootstrap.servers": address}), rd.ConfigResource("topic", "_schemas")
    configs = admin.describe_configs([resource])[resource].result(DEADLINE_S)
    equal(configs["cleanup.policy"].value, "compact", "the policy")
    equal([name for name in configs if "schema" in name], [], "configs that Kafka does not list")


@check
def client_cannot_send_the_requests_of_brokers(address: str) -> None:
    register(address, "a", "A")
    query = b'{"Request":{"DeleteSubject":{"subject":"a","permanent":false}}}'
    data = struct.pack(">h", -33) + bytes(16) + query
    # An Envelope without a principal or an address.
    request = struct.pack(">hhihbb", 58, 0, 1, -1, 0, len(data) + 1) + data + b"\x00\x01\x00"
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as connection, connection.makefile("rb") as response:
        connection.sendall(struct.pack(">i", len(request)) + request)
        equal(struct.unpack(">10xh", response.read(12))[0], STALE_BROKER_EPOCH, "the error code")
    equal(http(address, "GET", "/subjects"), (200, ["a"]), "subjects")


@check
def records_of_clients_are_applied_and_their_ids_are_not_reused(address: str) -> None:
    create(address, "_schemas", {"cleanup.policy": "compact"})
    produce(address, "_schemas", [schema_record("theirs", 7, "Theirs"), (b"not JSON", b"", [])])
    equal(register(address, "ours", "Ours"), 8, "the id after an adopted one")
    # A client appends, with ids far apart, while the registry assigns ids.
    with ThreadPoolExecutor(4) as pool:
        ours = pool.map(lambda n: register(address, f"ours-{n}", f"Ours{n}"), range(40))
        for n in range(1, 6):
            produce(address, "_schemas", [schema_record(f"theirs-{n}", n * 1000, f"Theirs{n}")])
        equal(len(set(ours)), 40, "different ids")
    highest = 0
    for value in read(address, "_schemas", 48)[2:]:
        record = json.loads(value or b"")
        if record["subject"].startswith("ours") and highest:
            equal(record["id"], highest + 1, "an id, given all records before it")
        highest = max(highest, record["id"])
    equal(http(address, "GET", "/schemas/ids/7")[1]["schema"], avro("Theirs"), "the client's schema")
    equal(http(address, "DELETE", "/subjects/theirs")[0], 200, "a soft delete")
    equal(http(address, "GET", "/schemas/ids/7")[0], 200, "the soft-deleted schema")
    produce(address, "_schemas", [(schema_record("theirs", 7, "Theirs")[0], None, [])])
    until(lambda: http(address, "GET", "/schemas/ids/7")[0] == 404 or None, "the cache notices the tombstone")


@check
def no_client_deletes_or_replaces_a_schema(address: str) -> None:
    equal(register(address, "a", "A"), 1, "the first id")
    admin = rd.AdminClient({"bootstrap.servers": address})
    resource = rd.ConfigResource("topic", "_schemas", {"cleanup.policy": "delete"})
    # librdkafka's version of DeleteTopics has no error message.
    assert "INVALID_REQUEST" in str(admin.delete_topics(["_schemas"])["_schemas"].exception(DEADLINE_S))
    for change in (
        admin.create_partitions([NewPartitions("_schemas", 2)])["_schemas"],
        admin.alter_configs([resource])[resource],
    ):
        assert "tidemark.schema.registry.enable=false" in str(change.exception(DEADLINE_S)), change
    replacement = schema_record("a", 1, "Other")
    for codec in CODECS:
        records = [schema_record("b", 2, "B"), replacement, (replacement[0], None, [])]
        code, errors = produce(address, "_schemas", records, codec)
        equal((code, sorted(errors)), (INVALID_RECORD, [1, 2]), str(errors))
    equal(http(address, "GET", "/subjects"), (200, ["a"]), "subjects")
    equal(http(address, "GET", "/schemas/ids/1")[1]["schema"], avro("A"), "the schema")


@check
def unsuitable_topic_is_reported(address: str) -> None:
    admin = rd.AdminClient({"bootstrap.servers": address})
    for partitions, policy, wanted in [(2, "compact", "2 partitions"), (1, "delete", "cleanup.policy=compact")]:
        create(address, "_schemas", {"cleanup.policy": policy}, partitions)
        status, body = http(address, "POST", "/subjects/a/versions", {"schema": avro("A")})
        equal((status, wanted in body["message"]), (500, True), str(body))
        admin.delete_topics(["_schemas"])["_schemas"].result(DEADLINE_S)
    equal(register(address, "a", "A"), 1, "the first id")


@check
def console_reports_a_registry_that_does_not_work(address: str) -> None:
    create(address, "_schemas", {"cleanup.policy": "compact"}, 2)
    produce(address, create(address, "orders", {}), values(framed(1)))
    export = "/console/topics/orders/export?format=jsonl"
    for path, status, wanted in [
        ("/console", 200, "2 partitions"),
        (f"{export}&text=count", 503, "2 partitions"),
        (export, 503, "2 partitions"),
        (f"{export}&stored=on", 200, base64.b64encode(framed(1)).decode()),
    ]:
        connection = HTTPConnection(address, timeout=DEADLINE_S)
        connection.request("GET", path)
        response = connection.getresponse()
        equal((response.status, wanted in response.read().decode()), (status, True), path)
        connection.close()


@check
def disabled_registry_leaves_the_topic_alone_and_skips_no_validation(address: str) -> None:
    status, body = http(address, "POST", "/subjects/a/versions", {"schema": avro("A")})
    equal((status, "tidemark.schema.registry.enable" in body["message"]), (422, True), str(body))
    equal(has_topic(address), False, "the topic exists")
    equal(produce(address, create(address, "checked", CHECK_IDS), values(framed(1)))[0], REQUEST_TIMED_OUT, "a record")


@check
def order_is_kept_while_validation_cannot_complete(address: str) -> None:
    create(address, "_schemas", {"cleanup.policy": "delete"})
    produce(address, "_schemas", [schema_record("ordered-value", 1, "Ordered")])
    name, sent = create(address, "ordered", CHECK_IDS), [framed(1, bytes([n])) if n % 2 == 0 else None for n in range(40)]
    equal(produce(address, name, values(framed(1)))[0], REQUEST_TIMED_OUT, "a record")
    # The null values need no registry, but must stay behind the first record.
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "batch.num.messages": 1, "log_level": 0})
    for value in sent:
        producer.produce(name, value)
    equal(producer.flush(1.5), len(sent), "records that wait")
    admin = rd.AdminClient({"bootstrap.servers": address})
    resource = rd.ConfigResource("topic", "_schemas", {"cleanup.policy": "compact"})
    admin.alter_configs([resource])[resource].result(DEADLINE_S)
    equal(producer.flush(DEADLINE_S), 0, "records that wait")
    equal(read(address, name, len(sent)), sent, "the records")


@check
def id_must_be_in_the_subject(address: str) -> None:
    name = create(address, topic("ids"), CHECK_IDS)
    own, other = register(address, f"{name}-value", "Own"), register(address, f"{name}-other", "Other")
    for codec in CODECS:
        valid = values(framed(own, bytes(500)), None)
        equal(produce(address, name, valid, codec), (0, {}), "valid records")
        code, errors = produce(address, name, valid + values(framed(other), framed(9999), b"text"), codec)
        equal((code, list(errors)), (INVALID_RECORD, [2, 3, 4]), "invalid records")
        equal([f"{name}-value" in errors[2], "9999" in errors[3], "magic" in errors[4]], [True] * 3, str(errors))
    http(address, "PUT", f"/config/{name}-value", {"compatibility": "NONE"})
    equal(produce(address, name, values(framed(other)))[0], INVALID_RECORD, "a schema of another subject")
    equal(register(address, f"{name}-value", "Other"), other, "the same schema")
    equal(produce(address, name, values(framed(other))), (0, {}), "a schema that has joined the subject")
    http(address, "DELETE", f"/subjects/{name}-value/versions/2")
    equal(produce(address, name, values(framed(other)))[0], INVALID_RECORD, "a deleted version")


@check
def guid_header_and_strategies_select_the_schema(address: str) -> None:
    config = CHECK_IDS | {
        "confluent.key.schema.validation": "true",
        "confluent.key.subject.name.strategy": STRATEGY + "RecordNameStrategy",
        "confluent.value.subject.name.strategy": STRATEGY + "TopicRecordNameStrategy",
    }
    name = create(address, topic("strategies"), config)
    key, value = register(address, "Key", "Key"), register(address, f"{name}-Value", "Value")
    guid = uuid.UUID(http(address, "GET", f"/subjects/{name}-Value/versions/1")[1]["guid"])
    known, unknown = ([("__value_schema_id", b"\x01" + raw)] for raw in [guid.bytes, bytes(16)])
    records: list[Record] = [
        (framed(key), framed(value), []),
        (framed(key), b"\x02", known),
        (framed(value), framed(value), []),
        (None, framed(key), []),
        (None, framed(value), unknown),
    ]
    equal(list(produce(address, name, records)[1]), [2, 3, 4], "invalid records")
    equal(produce(address, name, records[:2]), (0, {}), "valid records")


@check
def payload_is_decoded_in_the_strict_mode(address: str) -> None:
    name = create(address, topic("strict"), {"tidemark.value.schema.validation": "payload", "compression.type": "lz4"})
    own = register(address, f"{name}-value", "Strict")
    code, errors = produce(address, name, values(framed(own), framed(own, b""), framed(own, b"\x02\x02")))
    equal((code, list(errors), "count" in errors[1]), (INVALID_RECORD, [1, 2], True), str(errors))
    equal(produce(address, name, values(framed(own))), (0, {}), "a valid record")
    # Above 4 MiB, the broker decompresses in another size class.
    equal(list(produce(address, name, values(framed(own), framed(own, bytes(5 << 20))), 4)[1]), [1], "a large batch")


@check
def transaction_with_an_invalid_record_is_aborted(address: str) -> None:
    name = create(address, topic("transactions"), CHECK_IDS)
    own = register(address, f"{name}-value", "InTransaction")
    config = {"bootstrap.servers": address, "transactional.id": name, "compression.type": "zstd"}
    codes = []
    for second in [b"text", framed(own, b"\x04")]:
        # After INVALID_RECORD, librdkafka keeps its epoch and skips the batch's sequence numbers.
        producer = Producer(config | {"log_level": 0})
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
        producer.produce(name, framed(own))
        producer.flush(DEADLINE_S)
        producer.produce(name, second, on_delivery=lambda error, _: codes.append(error and error.code()))
        try:
            producer.commit_transaction(DEADLINE_S)
        except KafkaException:
            producer.abort_transaction(DEADLINE_S)
    equal(codes, [KafkaError.INVALID_RECORD, None], "the results")
    equal(read(address, name, 2), [framed(own), framed(own, b"\x04")], "the committed records")


@check
def subjects_follow_topic_acls(_: str) -> None:
    nodes = os.environ["SASL_PLAINTEXT"].split(",")
    login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "admin", "sasl.password": "admin-secret"}
    secured = {"bootstrap.servers": os.environ["SASL_SSL"], "security.protocol": "SASL_SSL", "ssl.ca.location": "ca.crt"}
    admin = rd.AdminClient({**login, **secured})
    literal, allow = rd.ResourcePatternType.LITERAL, rd.AclPermissionType.ALLOW
    acls = [
        rd.AclBinding(rd.ResourceType.TOPIC, name, literal, "User:alice", "*", rd.AclOperation.WRITE, allow)
        for name in ["orders", "payments"]
    ]

    def on_all_nodes(method: str, path: str, body: Any = None) -> list[int]:
        return [http(node, method, path, body, "alice")[0] for node in nodes]

    equal(on_all_nodes("POST", "/subjects/orders-value/versions", {"schema": avro("A")}), [403] * 3, "without rights")
    equal("_schemas" in admin.list_topics(timeout=DEADLINE_S).topics, False, "a denied write creates the topic")
    for future in admin.create_acls(acls).values():
        future.result(DEADLINE_S)
    until(lambda: on_all_nodes("GET", "/subjects/payments-key/versions") == [404] * 3 or None, "the ACLs apply")
    equal({register(node, "orders-value", "Order", "alice") for node in nodes}, {1}, "the id")
    payment = register(nodes[0], "payments-key", "Payment", "alice")
    equal(on_all_nodes("GET", f"/schemas/ids/{payment}"), [200] * 3, "a schema by id")
    equal(on_all_nodes("POST", "/subjects/other-value/versions", {"schema": avro("A")}), [403] * 3, "another topic")
    equal(on_all_nodes("DELETE", "/subjects/orders-value"), [403] * 3, "a delete")
    equal(on_all_nodes("PUT", "/config/orders-value", {"compatibility": "NONE"}), [403] * 3, "a subject's config")
    equal(on_all_nodes("PUT", "/mode", {"mode": "READONLY"}), [403] * 3, "the global mode")
    revoked = rd.AclBindingFilter(rd.ResourceType.TOPIC, "payments", literal, "User:alice", "*", rd.AclOperation.ANY, allow)
    admin.delete_acls([revoked])[revoked].result(DEADLINE_S)
    until(lambda: 200 not in on_all_nodes("GET", f"/schemas/ids/{payment}") or None, "the caches apply the ACLs")
    equal([http(node, "GET", "/subjects", user="alice")[1] for node in nodes], [["orders-value"]] * 3, "the list")


if __name__ == "__main__":
    main()
