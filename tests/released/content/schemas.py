"""The schema registry: each schema type, a reference, a deleted subject, a compatibility level and a mode."""

import json
from typing import Any

from cluster.client import Client, NotReadyError, equal, retry

from content.manifest import Writer

ID = {"name": "id", "type": "long"}
NOTE = {"name": "note", "type": "string", "default": ""}


def avro(name: str, *fields: dict[str, str]) -> dict[str, Any]:
    """The request that registers an Avro record."""
    return {"schema": json.dumps({"type": "record", "name": name, "fields": fields})}


ORDER_REFERENCE = {"name": "Order", "subject": "orders", "version": 1}
# In the order of their ids.
SCHEMAS = [
    ("orders", avro("Order", ID)),
    ("orders", avro("Order", ID, NOTE)),
    ("invoices", avro("Invoice", {"name": "order", "type": "Order"}) | {"references": [ORDER_REFERENCE]}),
    ("json", {"schemaType": "JSON", "schema": '{"type":"object"}'}),
    ("protobuf", {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message Item { int64 id = 1; }'}),
    ("removed", avro("Removed", ID)),
]


def call(client: Client, method: str, path: str, body: object = None, status: int = 200) -> Any:
    """Sends a request to the registry, and repeats it while the registry is loading."""

    def attempt() -> Any:
        actual, text = client.http(client.bootstrap, method, path, None if body is None else json.dumps(body))
        equal(actual, status, f"{method} {path}: {text}", NotReadyError if actual >= 500 else AssertionError)
        return json.loads(text)

    return retry(attempt)


def write(writer: Writer) -> None:
    """Registers the schemas."""
    client = writer.client
    for number, (subject, schema) in enumerate(SCHEMAS, start=1):
        equal(call(client, "POST", f"/subjects/{subject}/versions", schema)["id"], number, f"id in {subject}")
    call(client, "DELETE", "/subjects/removed")
    call(client, "PUT", "/config/orders", {"compatibility": "FULL"})
    call(client, "PUT", "/mode/json", {"mode": "READONLY"})
    writer.manifest.other_topics.append("_schemas")


def describe(client: Client) -> dict[str, Any]:
    """The registry's content. It selects fields, because a later release may add some."""
    fields = ["subject", "version", "id", "guid", "schemaType", "schema", "references"]
    versions = call(client, "GET", "/schemas?deleted=true")
    return {
        "schemas": [{name: version.get(name) for name in fields} for version in versions],
        "subjects": call(client, "GET", "/subjects"),
        "compatibility level": call(client, "GET", "/config/orders")["compatibilityLevel"],
        "mode": call(client, "GET", "/mode/json")["mode"],
    }


def write_more(client: Client) -> None:
    """Checks that the stored compatibility level applies, and that a new schema gets the next id."""
    path = "/subjects/orders/versions"
    # The default level, BACKWARD, would allow the removal of a field.
    call(client, "POST", path, avro("Order", NOTE), status=409)
    registered = call(client, "POST", path, avro("Order", ID, NOTE, NOTE | {"name": "added"}))
    equal(registered["id"], len(SCHEMAS) + 1, "id of a new schema")
