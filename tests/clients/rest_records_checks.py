"""Checks /topics/T/records. The argument lists the addresses of three nodes."""

import gzip
import json

from checks import DEADLINE_S, check, equal, main, topic
from confluent_kafka import Producer
from rest_client import native_read, next_event, nodes

LINES = "application/x-ndjson"
ORDER = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"}, {"name": "item", "type": ["null", "string"]}]})


@check
def csv_is_converted_to_the_schema_and_back(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    name = first.create("orders")
    path = f"/topics/{name}/records"
    schema_id = first.call("POST", f"/subjects/{name}-value/versions", {"schema": ORDER}).json()["id"]
    bad = first.call("POST", path, b"id,item\n1,tea\nx,rice\n", "text/csv")
    assert bad.status == 422 and "line 3, column 1" in bad.text, bad
    report = second.call("POST", f"{path}?key=id", b'\xef\xbb\xbfid;item\r\n1;"a;b"\r\n2;\r\n', "text/csv").json()
    equal(report["partitions"], [{"partition": 0, "records": 2, "first_offset": 0, "last_offset": 1}], "the report")
    equal(native_read(addresses, name)[0].value(), b"\0" + schema_id.to_bytes(4, "big") + b"\2\2\6a;b", "Avro")
    expected = [{"key": "1", "value": {"id": 1, "item": "a;b"}}, {"key": "2", "value": {"id": 2, "item": None}}]
    equal(first.get(f"{path}?metadata=key"), expected, "JSON")
    exported = first.call("GET", path, None, "text/csv").text
    first.call("POST", path, exported.encode(), "text/csv").json()
    equal(first.get(f"{path}?metadata=none&offset=2"), [one["value"] for one in expected], "the exported CSV")


@check
def id_is_looked_up_with_the_subject_of_the_topic(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("contexts")
    node.call("POST", f"/subjects/{name}-other/versions", {"schema": '"string"'}).json()
    for side, context, schema in [("key", ".keys", '"long"'), ("value", ".values", ORDER)]:
        registered = node.call("POST", f"/subjects/:{context}:{name}-{side}/versions", {"schema": schema}).json()
        equal(registered["id"], 1, "the first id of a context")
    order = {"id": 7, "item": "tea"}
    node.call("POST", f"/topics/{name}/records?key=id", order).json()
    for path in (f"/topics/{name}/records", f"/console/topics/{name}/export?format=json"):
        equal([(one["key"], one["value"]) for one in node.get(path)], [(7, order)], path)


@check
def console_exports_the_columns_of_all_partitions(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("columns", 2)
    for partition, value in enumerate([{"a": 1}, {"a": 2, "b": 3}]):
        node.call("POST", f"/topics/{name}/records?partition={partition}", value).json()
    lines = node.call("GET", f"/console/topics/{name}/export?format=csv").text.splitlines()
    equal([line.split(",")[-2:] for line in lines], [["a", "b"], ["1", ""], ["2", "3"]], str(lines))


@check
def exported_csv_keeps_its_keys_with_a_key_schema(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("keyed")
    path = f"/topics/{name}/records"
    node.call("POST", f"/subjects/{name}-key/versions", {"schema": '"int"'}).json()
    node.call("POST", f"{path}?key=id", {"id": 7}).json()
    node.call("POST", path, node.call("GET", f"{path}?metadata=key", None, "text/csv").text.encode(), "text/csv").json()
    original, copy = native_read(addresses, name)
    equal(copy.key(), original.key(), "the key of the copy")


@check
def compressed_tsv_is_read_in_its_charset_and_decided_by_all_rows(addresses: str) -> None:
    node = nodes(addresses)[0]
    path = f"/topics/{node.create('saved')}/records"
    body = gzip.compress(("code\tcity, country\n" + "12\tBonn\n" * 3000 + "A7\tŁódź\n").encode("cp1250"))
    node.headers["Content-Encoding"] = "gzip"
    report = node.call("POST", path, body, "text/tab-separated-values; charset=windows-1250").json()
    del node.headers["Content-Encoding"]
    equal(report["notices"], ['column "code" has numbers, but is text because of line 3002'], "the notices")
    equal(report["header"], {"line": 1, "names": ["code", "city, country"]}, "the header")
    equal(node.get(f"{path}?metadata=none&limit=1"), [{"code": "12", "city, country": "Bonn"}], "the first record")
    equal(node.get(f"{path}?metadata=none&offset=3000"), [{"code": "A7", "city, country": "Łódź"}], "the last record")


@check
def record_that_the_broker_would_reject_stops_the_whole_file(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("checked", 1, {"max.message.bytes": "1000", "cleanup.policy": "compact"})
    path = f"/topics/{name}/records"
    equal(node.call("POST", f"{path}?key=k", [{"k": 1}, {"k": 2, "v": "a" * 1000}]).status, 413, "a large record")
    equal(node.call("POST", f"{path}?envelope", [{"key": "a", "value": 1}, {"value": 2}]).status, 422, "no key")
    equal(node.get(path), [], "the topic")


@check
def ranges_select_records_and_large_ones_are_complete(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    path = f"/topics/{first.create('ranges', 3)}/records"
    lines = [json.dumps({"n": n, "pad": "x" * 1000}, separators=(",", ":")) for n in range(6000)]
    for partition in (0, 2):
        body = "\n".join(lines[partition * 1500:][:3000]).encode()
        equal(first.call("POST", f"{path}?partition={partition}", body, LINES).json()["records"], 3000, "written")
    assert second.call("GET", f"{path}?metadata=none", None, LINES).text.splitlines() == lines
    for query, expected in [
        ("offset=-1", [2999, 5999]),
        ("partition=2&offset=5&end-offset=7", [3005, 3006]),
        ("offset=2999&limit=1", [2999]),
        ("since=2100-01-01T00:00:00Z", []),
        ("until=1000", []),
    ]:
        equal([record["value"]["n"] for record in first.get(f"{path}?{query}")], expected, query)
    equal(first.call("GET", f"{path}?partition=3").error(), (404, 40402), "a missing partition")
    equal(first.call("GET", f"/topics/{topic('missing')}/records").error(), (404, 40401), "a missing topic")


@check
def aborted_and_open_transactions_are_hidden_by_default(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("transactions")
    producer = Producer({"bootstrap.servers": addresses, "transactional.id": topic("id")})
    producer.init_transactions(DEADLINE_S)
    for value, end in [(b"1", producer.commit_transaction), (b"2", producer.abort_transaction), (b"3", producer.flush)]:
        producer.begin_transaction()
        producer.produce(name, value)
        producer.flush(DEADLINE_S)
        end(DEADLINE_S)
    equal(node.get(f"/topics/{name}/records?metadata=none"), [1], "read_committed")
    equal(node.get(f"/topics/{name}/records?metadata=none&isolation=read_uncommitted"), [1, 2, 3], "read_uncommitted")


@check
def events_resume_on_another_node(addresses: str) -> None:
    first, second, _ = nodes(addresses)
    name = first.create("followed", 2)
    path = f"/topics/{name}/records"
    first.produce(name, [{"value": "old", "partition": 0}]).json()
    stream = first.follow(path)
    equal(next_event(stream), {"id": "0:1,1:0"}, "the start")
    first.produce(name, [{"value": "a\nb", "partition": 1}]).json()
    event = next_event(stream)
    equal((event["id"], json.loads(event["data"])["value"]), ("0:1,1:1", "a\nb"), "the first event")
    stream.close()
    first.produce(name, [{"value": "missed", "partition": 0}]).json()
    equal(next_event(stream := second.follow(f"{path}?metadata=none&limit=1", event["id"])), {"id": event["id"]}, "id")
    equal(next_event(stream), {"id": "0:2,1:1", "data": '"missed"'}, "the resumed stream")
    equal(stream.read(), b"", "the end at the limit")
    equal(second.follow(path, "0:9,1:0").status, 416, "an offset outside the log")


if __name__ == "__main__":
    main()
