"""Checks the groups, lags, configs, offsets and batches of REST v3. The argument lists three nodes."""

from typing import Any
from urllib.parse import quote

from checks import DEADLINE_S, check, equal, main, topic, until
from confluent_kafka import Consumer, Producer
from rest_client import Node, fields, native_read, nodes


def names(node: Node, path: str, field: str = "name") -> list[Any]:
    return [one[field] for one in node.get(path)["data"]]


def await_stable(node: Node, path: str, consumer: Consumer) -> Any:
    until(lambda: consumer.poll(0.1), "a record")
    return until(lambda: group if (group := node.get(path))["state"] == "STABLE" else None, "a stable group")


@check
def group_links_to_its_consumers_assignments_and_lags(addresses: str) -> None:
    node = nodes(addresses)[0]
    cluster, name = node.cluster(), node.create("lagging", 3)
    node.produce(name, [{"value": n, "partition": n % 2} for n in range(10)]).json()
    for protocol, assignor in [("classic", "range"), ("consumer", "uniform")]:
        group = topic("a/b é")
        path = f"{cluster}/consumer-groups/{quote(group, safe='')}"
        node.commit(group, name, {0: 4, 1: 1})
        consumer = Consumer({"bootstrap.servers": addresses, "group.id": group, "group.protocol": protocol,
                             "client.id": "reader", "group.instance.id": "one", "enable.auto.commit": False})
        consumer.subscribe([name])
        described = await_stable(node, path, consumer)
        equal(fields(described, "kind consumer_group_id type partition_assignor is_simple is_mixed_consumer_group"),
              ["KafkaConsumerGroup", group, protocol.upper(), assignor, False, False], "the group")
        assert described in node.get(f"{cluster}/consumer-groups")["data"]
        equal(node.visit(described["coordinator"])["kind"], "KafkaBroker", "the coordinator")

        [member] = node.visit(described["consumers"])["data"]
        equal(fields(member, "kind client_id instance_id"), ["KafkaConsumer", "reader", "one"], "the consumer")
        assigned = node.visit(member["assignments"])["data"]
        equal([fields(one, "topic_name partition_id") for one in assigned], [[name, n] for n in range(3)], "assigned")
        equal(node.visit(assigned[2]["partition"])["partition_id"], 2, "an assigned partition")

        lags = node.get(f"{path}/lags")["data"]
        equal([fields(one, "partition_id current_offset log_end_offset lag consumer_id") for one in lags],
              [[1, 1, 5, 4, member["consumer_id"]], [0, 4, 5, 1, member["consumer_id"]]], "the lags")
        equal(node.visit(assigned[1]["lag"]), lags[0], "the lag of an assignment")
        summary = node.visit(described["lag_summary"])
        equal(fields(summary, "total_lag max_lag max_lag_topic_name max_lag_partition_id max_lag_client_id"),
              [5, 4, name, 1, "reader"], "the summary")
        equal(node.visit(summary["max_lag_consumer"]), member, "the consumer with the largest lag")
        for resource, suffix in [(described, ""), (member, f"/consumer={member['consumer_id']}"),
                                 (assigned[0], f"/assignment={name}/partition=0"),
                                 (lags[0], f"/lag={name}/partition=1"), (summary, "/lag-summary")]:
            equal(node.visit(resource["metadata"]), resource, "the resource at its own URL")
            assert resource["metadata"]["resource_name"].endswith(suffix or f"/consumer-group={group}")
        own = f"consumers/{quote(member['consumer_id'], safe='')}"
        for missing in ["consumers/other", "consumers/other/assignments", f"{own}/assignments/{name}/partitions/3",
                        f"lags/{name}/partitions/2", f"lags/{name}/partitions/x", "lags/other/partitions/0"]:
            equal(node.call("GET", f"{path}/{missing}").error(), (404, 404), missing)
        consumer.close()
    for suffix in ["", "/consumers", "/lags", "/lag-summary"]:
        equal(node.call("GET", f"{cluster}/consumer-groups/missing{suffix}").error(), (404, 404), suffix)


@check
def lag_ends_at_an_open_transaction_and_is_never_negative(addresses: str) -> None:
    node = nodes(addresses)[1]
    cluster, name, group = node.cluster(), node.create("open", 2), topic("group")
    node.produce(name, [{"value": 1, "partition": 0}] * 3).json()
    node.commit(group, name, {0: 1, 1: 7})
    producer = Producer({"bootstrap.servers": addresses, "transactional.id": topic("open")})
    producer.init_transactions(DEADLINE_S)
    producer.begin_transaction()
    producer.produce(name, b"1", partition=0)
    equal(producer.flush(DEADLINE_S), 0, "unsent records")
    path = f"{cluster}/consumer-groups/{group}"
    equal(fields(node.get(path), "state is_simple"), ["EMPTY", True], "a group that only has offsets")
    equal([fields(one, "log_end_offset lag consumer_id instance_id") for one in node.get(f"{path}/lags")["data"]],
          [[3, 2, "", None], [0, 0, "", None]], "the lags")
    partitions = f"{cluster}/topics/{name}/partitions"
    offsets = node.get(f"{partitions}/0/offset")
    equal(fields(offsets, "kind earliest_offset latest_offset"), ["KafkaPartitionWithOffsets", 0, 4], "the offsets")
    equal(node.visit(offsets["metadata"]), offsets, "the offsets at their own URL")
    for wrong, error in [(f"{partitions}/2/offset", (404, 40402)), (f"{partitions}/0/offset?offset_type=x", (400, 400)),
                         (f"{cluster}/topics/missing/partitions/0/offset", (404, 40403))]:
        equal(node.call("GET", wrong).error(), error, wrong)
    producer.abort_transaction(DEADLINE_S)


@check
def configs_of_a_broker_and_of_the_cluster_change(addresses: str) -> None:
    node, name = nodes(addresses)[0], "log.cleaner.delete.retention.ms"
    cluster = node.cluster()
    owners: list[tuple[str, dict[str, Any], str]] = [
        (f"{cluster}/brokers/3/configs", {"kind": "KafkaBrokerConfig", "broker_id": 3}, "DYNAMIC_BROKER_CONFIG"),
        (f"{cluster}/broker-configs", {"kind": "KafkaClusterConfig", "config_type": "BROKER"},
         "DYNAMIC_DEFAULT_BROKER_CONFIG"),
    ]
    for configs, owner, source in owners:
        path = f"{configs}/{name}"
        node.call("PUT", path, {"value": "1000"}).json(204)
        config = node.get(path)
        equal(config, {**config, **owner, "value": "1000", "source": source}, "the config")
        equal(node.visit(config["metadata"]), config, "the config at its own URL")
        assert config in node.get(configs)["data"]
        for value, validate_only in [("2000", False), ("3000", True)]:
            body = {"data": [{"name": name, "value": value}], "validate_only": validate_only}
            node.call("POST", f"{configs}:alter", body).json(204)
            equal(node.get(path)["value"], "2000", "the altered value")
        for invalid in [{"value": "x"}, {"value": None}]:
            equal(node.call("PUT", path, invalid).error(), (400, 40002), f"the body {invalid}")
        equal(node.call("PUT", f"{configs}/node.id", {"value": "9"}).error(), (400, 40002), "a read-only config")
        node.call("DELETE", path).json(204)
        assert source not in [one["source"] for one in node.get(configs)["data"] if one["name"] == name]
        for method in ["GET", "DELETE"]:
            equal(node.call(method, f"{configs}/missing").error(), (404, 404), method)
    unknown = {"data": [{"name": "missing", "value": "1"}]}
    equal(node.call("POST", f"{cluster}/brokers/3/configs:alter", unknown).error(), (400, 40002), "an unknown name")
    equal(node.call("PUT", f"{cluster}/brokers/9/configs/{name}", {"value": "1"}).error(), (404, 404), "a broker")
    listed = node.get(f"{cluster}/brokers/-/configs")["data"]
    equal([fields(one, "broker_id value") for one in listed if one["name"] == "node.id"],
          [[n, str(n)] for n in (1, 2, 3)], "all brokers")


@check
def configs_of_many_topics_are_listed_and_changed(addresses: str) -> None:
    node = nodes(addresses)[2]
    cluster = node.cluster()
    # A response repeats the name in each config, so these few topics exceed the size at which it is streamed.
    created = [node.create("m" * 220 + "any") for _ in range(30)]
    first, second = created[:2]

    def alter(values: list[tuple[str, str]], name: str = "retention.ms", **more: bool) -> Any:
        data = [{"topic_name": one, "configs": [{"name": name, "value": value}]} for one, value in values]
        return node.call("POST", f"{cluster}/topics/-/configs:alter", {"data": data, **more})

    alter([(first, "1000001"), (second, "1000002")]).json(204)
    [failure] = alter([(first, "x"), (second, "1000003")]).json(207)["failures"]
    equal(fields(failure, "topic_name error_code"), [first, 40002], "the failure")
    alter([(first, "1")], validate_only=True).json(204)
    equal(alter([(first, "1"), ("missing", "1")]).error(), (404, 40403), "a missing topic")
    equal(alter([(first, "1")], "missing").error(), (404, 404), "a missing config")
    equal(alter([(first, "1"), (first, "2")]).error(), (400, 400), "a repeated topic")

    reply = node.call("GET", f"{cluster}/topics/-/configs")
    assert len(reply.text) > 1 << 20
    listed = reply.json()["data"]
    values = {one["topic_name"]: one["value"] for one in listed if one["name"] == "retention.ms"}
    equal(list(values), names(node, f"{cluster}/topics", "topic_name"), "the topics")
    equal([values[first], values[second]], ["1000001", "1000003"], "the changed values")
    equal([one for one in listed if one["topic_name"] == first], node.get(f"{cluster}/topics/{first}/configs")["data"],
          "the configs of one topic")
    node.call("POST", f"{cluster}/topics", {"topic_name": "-"}).json(201)
    node.call("POST", f"{cluster}/topics/-/configs:alter", {"data": [{"name": "retention.ms", "value": "7"}]}).json(204)
    equal(set(names(node, f"{cluster}/topics/-/configs", "topic_name")), {"-"}, "the topic with the name -")
    equal(node.get(f"{cluster}/topics/-/configs/retention.ms")["value"], "7", "its changed config")


@check
def batch_reports_each_entry_and_an_invalid_batch_writes_nothing(addresses: str) -> None:
    node = nodes(addresses)[0]
    name = node.create("batched", 1, {"max.message.bytes": "2000"})
    path = f"{node.cluster()}/topics/{name}/records:batch"

    def entry(entry_id: str, data: str = "x", **more: Any) -> dict[str, Any]:
        return {"id": entry_id, "value": {"type": "STRING", "data": data}, **more}

    for entries in [[], [entry("a"), entry("a")], [entry("a"), entry("")]]:
        equal(node.call("POST", path, {"entries": entries}).error(), (422, 42208), f"the batch {entries}")
    avro = {"type": "AVRO", "schema": '"int"'}
    result = node.call("POST", path, {"entries": [
        entry("a", "first", key={**avro, "data": 1}), entry("b", partition_id=1), entry("c", key={**avro, "data": "x"}),
        entry("d", "x" * 3000), entry("e", "last")]}).json(207)
    equal([fields(one, "id topic_name partition_id offset") for one in result["successes"]],
          [["a", name, 0, 0], ["e", name, 0, 1]], "the successes")
    equal(result["successes"][0]["key"]["subject"], f"{name}-key", "the key's subject")
    equal([fields(one, "id error_code") for one in result["failures"]], [["b", 40402], ["c", 400], ["d", 413]],
          "the failures")
    equal([message.value() for message in native_read(addresses, name)], [b"first", b"last"], "the log")
    # The records exceed what one request may have unacknowledged.
    path = path.replace(name, node.create("batched"))
    result = node.call("POST", path, {"entries": [entry(str(n), "x" * 5000) for n in range(1000)]}).json(207)
    equal([fields(one, "id offset") for one in result["successes"]], [[str(n), n] for n in range(1000)], "a full batch")


@check
def acls_need_an_authorizer(addresses: str) -> None:
    node = nodes(addresses)[0]
    equal(node.call("GET", f"{node.cluster()}/acls").error(), (400, 40002), "the error")


if __name__ == "__main__":
    main()
