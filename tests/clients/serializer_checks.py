"""The serializers of confluent-kafka, through the loss of the registry's leader.

Usage: serializer_checks.py BOOTSTRAP SCHEMAS. `tests/src/registry.rs` describes the steps.
"""

import json
import sys
import time
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from checks import DEADLINE_S, equal
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import (
    descriptor_pb2,
    descriptor_pool,
    json_format,
    message_factory,
    timestamp_pb2,
)

BOOTSTRAP = sys.argv[1]
SCHEMAS = json.loads(Path(sys.argv[2]).read_text())
RECORDS_PER_VERSION = 10

Person = dict[str, Any]


def registry() -> SchemaRegistryClient:
    """A client that has cached nothing. With retries, it would wait seconds for the killed node each time."""
    urls = ",".join(f"http://{node}" for node in BOOTSTRAP.split(","))
    return SchemaRegistryClient({"url": urls, "max.retries": 0})


def people(version: str) -> list[Person]:
    """The values that are produced with a version."""
    age = {"age": 36} if version == "second" else {}
    return [{"name": f"{version} {n}", "address": {"city": "Zürich"}, **age} for n in range(RECORDS_PER_VERSION)]


def person_class(version: str) -> Any:
    """The class that protoc would generate from the version's text in the schemas file."""

    def field(number: int, name: str, kind: str, label: str = "LABEL_OPTIONAL") -> dict[str, Any]:
        kinds = {"type": "TYPE_MESSAGE", "typeName": kind} if "." in kind else {"type": f"TYPE_{kind.upper()}"}
        return {"name": name, "number": number, "label": label, **kinds}

    entry = [field(1, "key", "string"), field(2, "value", "int32")]
    person = {
        "name": "Person",
        "field": [
            field(1, "name", "int32" if version == "incompatible" else "string"),
            field(2, "address", ".shop.Address"),
            field(3, "born", ".google.protobuf.Timestamp"),
            field(4, "scores", ".shop.Person.ScoresEntry", "LABEL_REPEATED"),
            *([field(5, "age", "int32")] if version == "second" else []),
        ],
        "nestedType": [{"name": "ScoresEntry", "field": entry, "options": {"mapEntry": True}}],
    }
    files: list[dict[str, Any]] = [
        {"name": "address.proto", "messageType": [{"name": "Address", "field": [field(1, "city", "string")]}]},
        {
            "name": "person.proto",
            "dependency": ["address.proto", "google/protobuf/timestamp.proto"],
            "messageType": [{"name": "Unused"}, person],
        },
    ]
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    for file in files:
        whole = {"syntax": "proto3", "package": "shop", **file}
        pool.AddSerializedFile(json_format.ParseDict(whole, descriptor_pb2.FileDescriptorProto()).SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Person"))


class Format:
    """The topic and the checks of one schema format."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.topic = f"people-{name.lower()}"
        self.subject = f"{self.topic}-value"
        self.context = SerializationContext(self.topic, MessageField.VALUE)
        self.reference = SCHEMAS[name]["reference"]

    def schema(self, version: str) -> Schema:
        declared = SCHEMAS[self.name][version]
        references = [] if version == "address" else [SchemaReference(self.reference, self.reference, 1)]
        return Schema(declared if isinstance(declared, str) else json.dumps(declared), self.name, references)

    def serializer(self, version: str) -> Callable[[Person], Any]:
        """A serializer that registers its schema when it is first used."""
        if self.name == "PROTOBUF":
            message = person_class(version)
            protobuf = ProtobufSerializer(message, registry())
            return lambda person: protobuf(json_format.ParseDict(person, message()), self.context)
        registry().register_schema(self.reference, self.schema("address"))
        kind: Any = AvroSerializer if self.name == "AVRO" else JSONSerializer
        return partial(kind(schema_registry_client=registry(), schema_str=self.schema(version)), ctx=self.context)

    def deserializer(self) -> Callable[[Any], Any]:
        if self.name == "PROTOBUF":
            protobuf = ProtobufDeserializer(person_class("second"), schema_registry_client=registry())
            return lambda data: json_format.MessageToDict(protobuf(data, self.context))
        kind: Any = AvroDeserializer if self.name == "AVRO" else JSONDeserializer
        return partial(kind(schema_registry_client=registry(), schema_str=None), ctx=self.context)

    def produce(self, producer: Producer, version: str) -> None:
        serialize = self.serializer(version)
        errors: list[KafkaError | None] = []
        for person in people(version):
            producer.produce(self.topic, serialize(person), on_delivery=lambda error, _: errors.append(error))
        producer.flush(DEADLINE_S)
        equal(errors, [None] * RECORDS_PER_VERSION, "delivery reports")

    def rejects_an_incompatible_version(self) -> None:
        try:
            self.serializer("incompatible")({"name": 1, "address": {"city": "Bern"}})
        except SchemaRegistryError as error:
            equal((error.http_status_code, "name" in error.error_message), (409, True), str(error))
        else:
            raise AssertionError("the registry accepted the schema")
        equal(registry().get_versions(self.subject), [1, 2], "versions")

    def consumes_both_versions(self) -> None:
        consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": self.topic, "log_level": 0,
                             "enable.auto.commit": False, "fetch.wait.max.ms": 50})
        consumer.assign([TopicPartition(self.topic, 0, OFFSET_BEGINNING)])
        expected = people("first") + people("second")
        values: list[Any] = []
        deadline = time.monotonic() + DEADLINE_S
        while len(values) < len(expected) and time.monotonic() < deadline:
            record = consumer.poll(0.1)
            if record is not None and record.error() is None:
                values.append(record.value())
        consumer.close()
        equal(list(map(self.deserializer(), values)), expected, "values")
        # The Protobuf serializer registered descriptors, and these are the texts.
        ids = [registry().lookup_schema(self.subject, self.schema(v)).schema_id for v in ("first", "second")]
        equal([int.from_bytes(value[1:5], "big") for value in values[::RECORDS_PER_VERSION]], ids, "schema ids")


def passes(name: str, check: Callable[[], None]) -> bool:
    try:
        check()
    except Exception:  # noqa: BLE001 - a failed check must not stop the others
        print(f"FAIL {name}: {traceback.format_exc()}", flush=True)
        return False
    print(f"ok   {name}", flush=True)
    return True


def main() -> None:
    formats = [Format(name) for name in SCHEMAS]
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
    topics = [NewTopic(f.topic, 1, 3, config={"tidemark.value.schema.validation": "payload"}) for f in formats]
    for created in admin.create_topics(topics).values():
        created.result()
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True, "log_level": 0})
    results = [passes(f"{f.name}: first version", partial(f.produce, producer, "first")) for f in formats]
    print("kill", flush=True)
    sys.stdin.readline()
    for f in formats:
        results.append(passes(f"{f.name}: second version", partial(f.produce, producer, "second")))
        results.append(passes(f"{f.name}: incompatible version", f.rejects_an_incompatible_version))
        results.append(passes(f"{f.name}: consuming", f.consumes_both_versions))
    print(f"{results.count(True)} passed, {results.count(False)} failed", flush=True)
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
